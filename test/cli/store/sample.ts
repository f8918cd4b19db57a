/** Fills a store with live and revoked data of every kind, and reads it back as the services would. */

import { SYNC_SERVICE as SYNC } from '../../../app/domain/assignments/services.ts';
import { DAY_MS } from '../../../app/platform/durations.ts';
import { liveCredential, liveOneTimeToken } from '../../../app/storage/live-tokens.ts';
import { minuteOf } from '../../../app/storage/mail-ports.ts';
import type { Store } from '../../../app/storage/open.ts';
import { accountOf, deviceOf, eventOf, REQUESTER, sessionOf, tokenOf } from '../../app/storage/records.ts';
import { assignUser, deleteAccount, findUser, setPassword } from '../../support/stores.ts';

export const NOW = Date.now();
const RECENT = { createdAt: NOW, lastAccessAt: NOW };
export const NODE = 'https://a.example';
const REVOKED_NODE = 'https://b.example';
const REMOVED_NODE = 'https://c.example';

export const OWNER = accountOf(1, { verified: true, normalizedEmail: 'josé@bücher.example', locale: null });
const CHANGED = accountOf(2, { normalizedEmail: 'jose@bücher.example' });
const DELETED = accountOf(3);
const ACCOUNTS = [OWNER, CHANGED, DELETED];
const OAUTH = { clientId: '5882386c6d801776', scope: 'profile', lineage: 'a b', origin: 'c', syncedAt: NOW };
const SESSIONS = [OWNER, OWNER, OWNER, OWNER, CHANGED, DELETED].map((account, index) =>
  sessionOf(index, account, { ...RECENT, ...(index === 1 && OAUTH) }),
);
export const DEVICES = SESSIONS.map((session, index) => deviceOf(index, session, { name: `📱 '?\\ ${index}` }));
const TOKENS = [
  ...(['passwordChangeToken', 'passwordChangeToken', 'keyFetchToken', 'keyFetchToken'] as const).map((kind, index) =>
    tokenOf(kind, index, OWNER, { createdAt: NOW }),
  ),
  ...ACCOUNTS.map((account, index) => tokenOf('passwordForgotToken', 4 + index, account, { createdAt: NOW })),
];
const MAILS = ['a', 'a', 'b', 'c'].map((kind, id) => ({
  id: `0${id}`,
  uid: OWNER.uid,
  kind,
  sealed: 'x',
  takenAt: NOW,
}));
const USERS = ['rekeyed', 'retired', 'unassigned', 'purged', 'revoked', 'removed'];
export const LIMIT = { hits: 3, windowStartedAt: NOW, blockedUntil: NOW + 1, expiresAt: NOW + DAY_MS };
export const MESSAGE = { uid: OWNER.uid, command: 'tab', payload: '{}', sender: 'ab', createdAt: NOW };

/** The live records in the sample. */
export const COUNTS = {
  nodes: 2,
  accounts: 2,
  sessions: 3,
  devices: 3,
  tokens: 3,
  messages: 3,
  mails: 2,
  limits: 1,
  users: 6,
  events: 7,
};

const keyOf = ({ uid }: { uid: string }) => ACCOUNTS.find((account) => account.uid === uid) ?? OWNER;
const leftData = (store: Store) => store.leftData(SYNC, { leftBefore: NOW + DAY_MS, rowsMax: 100 });

export async function fill(store: Store): Promise<void> {
  for (const account of ACCOUNTS) await store.createAccount(account, { replacesUid: undefined, events: [] });
  await store.rememberSpelling(OWNER, { generation: OWNER.generation, spelling: 'José@Bücher.example' });
  await store.lockAccount(OWNER, { lockedAt: NOW, sealedUnlockCode: 'code' });
  await store.setSecurity(OWNER, { seen: undefined, sealedSecurity: 'a.00.1', events: [] });
  for (const session of SESSIONS)
    await store.createSession(session, { ...keyOf(session), events: [eventOf('login', session, NOW)] });
  for (const device of DEVICES) await store.registerDevice(device);
  for (const device of DEVICES.slice(0, 3)) {
    const index = await store.addDeviceCommand({ ...MESSAGE, deviceId: device.id });
    if (device === DEVICES[1])
      await store.acknowledgeDeviceCommands(device, { given: [Number(index)], seen: [], givenAt: NOW });
  }
  await store.killSession(String(SESSIONS[3]?.storedId), { deadAt: NOW });
  for (const token of TOKENS) await store.createOneTimeToken(token, keyOf(token));
  await store.takeOneTimeToken('keyFetchToken', String(TOKENS[2]?.storedId), { deadAt: NOW });
  await store.spendTry(String(TOKENS[4]?.storedId));
  await setPassword(store, CHANGED, { generation: NOW });
  await deleteAccount(store, DELETED);
  for (const mail of MAILS) {
    await store.addMail(mail, { waitingMax: 10 });
    if (mail.kind === 'b') await store.failMail(mail, { failedAt: NOW, isLast: false });
    if (mail.kind === 'c') await store.endMail(mail);
  }
  await store.changeLimit('key', { now: NOW, change: () => LIMIT });
  await fillSyncUsers(store);
}

async function fillSyncUsers(store: Store): Promise<void> {
  for (const node of [NODE, REVOKED_NODE, REMOVED_NODE]) await store.addNode(SYNC, { node, capacity: 10 });
  for (const keysAt of [3, 4]) await assignUser(store, 'rekeyed', { node: NODE, keysAt });
  await assignUser(store, 'purged', { node: NODE });
  await store.unassignUser({ service: SYNC, email: 'purged' });
  for (const data of await leftData(store)) await store.forgetData(SYNC, data);
  for (const email of ['rekeyed', 'retired', 'unassigned']) await assignUser(store, email, { node: NODE, keysAt: 5 });
  await store.retireUser('retired');
  await store.unassignUser({ service: SYNC, email: 'unassigned' });
  await assignUser(store, 'revoked', { node: REVOKED_NODE });
  await store.updateNode(SYNC, { node: REVOKED_NODE, closed: true, down: true, revokedAt: Date.now() + 10 });
  await assignUser(store, 'removed', { node: REMOVED_NODE });
  await store.removeNode(SYNC, REMOVED_NODE);
  await store.recountNodes({ service: SYNC });
}

/** Uses only the storage ports, so it does not share a mistake with the export. */
export async function observe(store: Store) {
  const each = <Item, Result>(items: readonly Item[], read: (item: Item) => Promise<Result>) =>
    Promise.all(items.map(read));
  const time = { now: NOW, maxIdleMs: DAY_MS };
  return {
    byUid: await each(ACCOUNTS, ({ uid }) => store.sealedAccountByUid(uid, REQUESTER)),
    byEmail: await each(ACCOUNTS, ({ normalizedEmail }) => store.accountByEmail(normalizedEmail, REQUESTER)),
    sessions: await each(SESSIONS, async ({ storedId }) =>
      liveCredential(await store.sessionWithAccount(storedId, REQUESTER), time),
    ),
    listed: (await store.sessionsOf(OWNER)).map(({ storedId }) => storedId).sort(),
    devices: await each(ACCOUNTS, (account) => store.devicesOf(account)),
    messages: await each(DEVICES, (device) => store.deviceCommands(device)),
    tokens: await each(TOKENS, async ({ kind, storedId }) =>
      liveOneTimeToken(await store.oneTimeTokenWithAccount(kind, storedId, REQUESTER), time),
    ),
    mails: await store.waitingMails(minuteOf({ takenAt: NOW }), { after: '', limit: 10 }),
    failures: await each(MAILS, (mail) => store.mailFailedAt(mail)),
    limit: await store.changeLimit('key', { now: NOW, change: (limit) => limit }),
    nodes: await store.nodesOf(SYNC),
    users: await each(USERS, async (email) => {
      const user = await findUser(store, email);
      // The stores differ in whether a retired user still has a node, and reject that user either way.
      const node = user?.hasNode && email !== 'retired' ? user.node : undefined;
      return { ...user, node, hasNode: undefined, version: '', oldClientStates: new Set(user?.oldClientStates) };
    }),
    left: (await leftData(store)).map((data) => [data.email, data.uid, data.node, data.clientState].join()).sort(),
  };
}
