/** Tests one region of a deployed environment with a temporary account. */

import { checkDiscovery, checkLinkPage, checkSignInPage } from '../../app/probe/checks/browser.ts';
import { type Check, createChecklist } from '../../app/probe/checks/checklist.ts';
import { connectToStorage } from '../../app/probe/checks/storage.ts';
import { clientOf, FIREFOX_SYNC, readSyncKeyId } from '../../app/probe/checks/tokens.ts';
import type { Environment } from '../../regions/schema.ts';
import { type SmokeTarget, withTarget } from './access.ts';
import { acceptInvitation, checkAccountPage, checkCertificate, checkProfile, invite } from './account.ts';
import { registerDevice } from './devices.ts';
import { checkDesktop, checkPhone } from './firefox.ts';
import { checkFirstSync, checkSyncRecord, checkSyncUploads } from './records.ts';
import { bearerSession, hawkSession } from './schemes.ts';
import { checkSyncToken } from './sync-token.ts';

export const SMOKE_CHECKS = [
  'accounts heartbeat',
  'token server heartbeat',
  'discovery',
  'sign-in page',
  'create account',
  'invitation link',
  'sign in',
  'keys',
  'certificate',
  'OAuth token',
  'profile',
  'devices',
  'account page',
  'desktop with Hawk',
  'desktop with Bearer tokens',
  'phone',
  'Sync token',
  'first sync',
  'Sync record',
  'Sync uploads',
  'delete account',
] as const;

export type SmokeCheck = Check<(typeof SMOKE_CHECKS)[number]>;

export interface SmokeResult {
  /** The release of the one webhead that responded. */
  readonly release: string | undefined;
  /** In the order of `SMOKE_CHECKS`. */
  readonly checks: readonly SmokeCheck[];
}

/**
 * Makes one attempt, in which every request has a timeout. Never throws. The account's rate limits allow 25 runs in 15
 * minutes.
 */
export function runSmokeTest(environment: Environment, region: string): Promise<SmokeResult> {
  return withTarget(environment, { region, accountName: `smoke-${region}` }, runSmokeChecks);
}

export async function runSmokeChecks(target: SmokeTarget): Promise<SmokeResult> {
  const { email, fetch, operator } = target;
  const client = clientOf(target);
  const { check, checks } = createChecklist<SmokeCheck['name']>();
  const release = fetch(`${target.accountsUrl}/__version__`)
    .then(async (response) => ((await response.json()) as Partial<SmokeResult>).release)
    .catch(() => undefined);
  await check('accounts heartbeat', () => fetch(`${target.accountsUrl}/__heartbeat__`));
  await check('token server heartbeat', () => fetch(`${target.tokensUrl}/__heartbeat__`));
  await check('discovery', () => checkDiscovery(target));
  await check('sign-in page', () => checkSignInPage(target));
  let leftoverUid: string | undefined;
  const account = await check('create account', async () => {
    const { uid, link } = await invite(target);
    leftoverUid = uid;
    const { password } = await acceptInvitation(client, { email, link });
    return { link, user: { email, password } };
  });
  await check('invitation link', () => checkLinkPage(target, account().link, 'reset'));
  const session = await check('sign in', () => client.login({ ...account().user, keys: true }));
  const keys = await check('keys', () => client.fetchKeys({ keyFetchToken: '', ...session() }));
  await check('certificate', () => checkCertificate(client, session()));
  const oauth = await check('OAuth token', () => client.accessToken(session().sessionToken, FIREFOX_SYNC));
  await check('profile', () => checkProfile(target, client, session()));
  const accountWithDevice = await check('devices', async () => {
    const { sessionToken } = session();
    const { id } = await registerDevice(hawkSession(target, sessionToken), 'desktop');
    return { password: account().user.password, peer: { id, sessionToken } };
  });
  await check('account page', () => checkAccountPage(client, session()));
  await check('desktop with Hawk', () => checkDesktop(target, accountWithDevice(), hawkSession));
  await check('desktop with Bearer tokens', () => checkDesktop(target, accountWithDevice(), bearerSession));
  await check('phone', () => checkPhone(target, accountWithDevice()));
  const syncToken = await check('Sync token', async () => {
    const accessToken = oauth().access_token;
    const keyId = await readSyncKeyId(client, session(), keys().kB);
    return checkSyncToken(target, session().uid, { accessToken, keyId });
  });
  const storage = () => connectToStorage(target, syncToken());
  await check('first sync', () => checkFirstSync(storage()));
  await check('Sync record', async () => {
    await checkSyncRecord(storage());
    // The account page asks for the usage. That fails while a deploy is still creating the node, so it is skipped then.
    await client.syncData(session().sessionToken, { details: true });
  });
  await check('Sync uploads', () => checkSyncUploads(storage()));
  await check('delete account', async () => {
    await client.destroyAccount(account().user);
    leftoverUid = undefined;
  });
  // If this fails too, the next run deletes the account.
  if (leftoverUid !== undefined) await operator.operatorDelete({ account: leftoverUid }).catch(() => undefined);
  return { release: await release, checks };
}
