/** Load test scenarios for the requests of today's Firefox. Each scenario sends one request, under its own name. */

import { randomInt } from 'node:crypto';
import type { Account, Accounts } from './accounts.ts';
import { type Device, signInDevice } from './firefox-device.ts';
import type { Http } from './http.ts';
import type { Scenario, Timed } from './open-loop.ts';
import type { FIREFOX_SCENARIOS, Plan } from './plan.ts';
import { check } from './responses.ts';

/**
 * The devices of one generator process, which sign in before the load starts. They renew their tokens at the rates of
 * the mix, so each token is used as often as a real one, and a cache of tokens gains no more than it would in service.
 */
const DEVICES_MAX = 100;
const SIGN_IN_CONCURRENCY = 10;

type Actions = Partial<Record<(typeof FIREFOX_SCENARIOS)[number], (device: Device) => Promise<unknown>>>;

/** Omits the storage scenarios unless every device's storage node may receive load. */
export async function createFirefoxScenarios(
  { accountsUrl, tokensUrl, storageHosts, devicesMax = DEVICES_MAX }: Plan & { tokensUrl: string },
  { accounts, http, prepare }: { readonly accounts: Accounts; readonly http: Http; readonly prepare: Timed },
): Promise<Record<string, Scenario>> {
  const { client, pickAccount } = accounts;
  const profileUrl = `${accountsUrl}/profile/v1/profile`;
  let hasStorage = true;
  const signIn = async (account: Account) => {
    const device = await signInDevice(account, accounts, http, tokensUrl);
    await device.register();
    await device.fetchProfile(profileUrl);
    const { api_endpoint: storageUrl } = await device.syncToken.get();
    if (!storageHosts.includes(new URL(storageUrl).hostname)) hasStorage = false;
    if (hasStorage) for (const collection of ['clients', 'tabs', 'history'] as const) await device.upload(collection);
    return device;
  };
  const byUid = new Map(Array.from({ length: devicesMax }, pickAccount).map((account) => [account.uid, account]));
  const devices: Device[] = [];
  for (const waiting = [...byUid.values()]; waiting.length > 0;) {
    const batch = waiting.splice(0, SIGN_IN_CONCURRENCY);
    devices.push(...(await Promise.all(batch.map((account) => prepare('device sign-in', () => signIn(account))))));
  }

  const accountActions: Actions = {
    profile: (device) => device.fetchProfile(profileUrl),
    'access-token': (device) => (randomInt(2) === 0 ? device.profileAccess : device.syncAccess).renew(),
    'sync-token': (device) => device.syncToken.renew(),
    devices: (device) => device.listDevices(),
    'device-update': (device) => device.register(),
    // These two draw from all accounts, so that sessions are read from the database and their access times are written.
    'device-commands': async () => {
      const { messages } = await client.deviceCommands(pickAccount().sessionToken);
      check(Array.isArray(messages) && messages.length === 0, 'the device has commands that were never sent');
    },
    'attached-clients': async () => {
      const clients = await client.attachedClients(pickAccount().sessionToken);
      check(clients.filter(({ isCurrentSession }) => isCurrentSession).length === 1, 'the list lacks this session');
    },
  };
  const storageActions: Actions = {
    collections: async (device) => {
      const { modified } = device.latestUpload('tabs');
      check(Object(await device.readStorage('/info/collections')).tabs >= modified, 'the latest upload is not listed');
    },
    configuration: async (device) =>
      check(Object(await device.readStorage('/info/configuration')).max_post_records > 0, 'the limits are missing'),
    'clients-read': (device) => device.download('clients'),
    'tabs-write': (device) => device.upload('tabs'),
    'tabs-read': (device) => device.download('tabs'),
    'history-write': (device) => device.upload('history'),
    'history-read': (device) => device.download('history'),
  };
  // Devices take turns, because a real device does not send several uploads at once.
  let turn = 0;
  const nextDevice = () => devices[turn++ % devices.length] as Device;
  const actions = Object.entries({ ...accountActions, ...(hasStorage ? storageActions : {}) });
  return Object.fromEntries(
    actions.map(([name, act]) => [name, (timed: Timed) => timed(name, () => act(nextDevice()))]),
  );
}
