/** Runs random histories in which the accounts, the Sync storage or both go back in time. */

import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { minNewUid } from '../../../../app/domain/assignments/least-uid.ts';
import { credentialValidAt, tokenPayload } from '../../../../app/domain/assignments/token-payload.ts';
import { DAY_MS, MINUTE_MS } from '../../../../app/platform/durations.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createServiceCaller } from '../../../../app/platform/service-call/caller.ts';
import { createAccountLookup } from '../../../../app/services/dbwriter/assignments/accounts.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { startCleanup } from '../../../../app/services/dbwriter/assignments/cleanup.ts';
import { createNodeCommands } from '../../../../app/services/dbwriter/assignments/nodes.ts';
import { createSyncData } from '../../../../app/services/dbwriter/assignments/sync-data.ts';
import { resolveConflicts } from '../../../../app/services/dbwriter/assignments/uid-conflicts.ts';
import { createStorageClient } from '../../../../app/services/syncstorage/client.ts';
import type { Store } from '../../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../tools/waiting.ts';
import { SEED } from '../../../support/seed.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { addAccount, deleteAccount, findUser, setPassword } from '../../../support/stores.ts';
import { openEmbedded } from '../../storage/sql/temporary.ts';
import { NODE, openStorageService } from '../syncstorage/support/storage-service.ts';

const CALLS = { url: NODE, secrets: { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } } };
const service = 'sync-1.5';
const accountsHost = 'accounts.example';
const START = Date.UTC(2027, 0, 1);
const emailOf = ({ uid }: SealedAccountRecord) => `${uid}@${accountsHost}`;

afterEach(() => void jest.restoreAllMocks());

/** The two databases, and one dbwriter whose memory survives their restores. Every payload is its author's id. */
async function openSystem(cleanup: AsyncDisposableStack) {
  const folder = mkdtempSync(join(memoryTmpdir(), 'picl-idp-restores-'));
  cleanup.defer(() => rmSync(folder, { recursive: true }));
  const clock = { ms: START };
  const now = () => clock.ms;
  jest.spyOn(Date, 'now').mockImplementation(now);
  const files = { accounts: join(folder, 'accounts'), storage: join(folder, 'storage') };
  const openStorage = async () => {
    const opened = openStorageService({ file: files.storage, serviceCalls: CALLS, clock });
    await opened.app.listen({ host: '127.0.0.1', port: 0 });
    const contact = { host: '127.0.0.1', port: listeningPort(opened.app) };
    const caller = createServiceCaller({ ...CALLS, contact, connectionsMax: 4, callsMax: 10, timeoutMs: 60_000 });
    return { ...opened, client: createStorageClient(caller), close: () => caller.close().then(opened.close) };
  };
  const running = { accounts: openEmbedded(files.accounts, { now }), storage: await openStorage() };
  cleanup.defer(async () => void (await Promise.all([running.accounts.close(), running.storage.close()])));
  const store = new Proxy({} as Store, { get: (_, name: keyof Store) => running.accounts[name] });
  const deps = { store, storage: async () => running.storage.client, node: NODE, accountsHost, now, log: SILENT };
  const accountOf = createAccountLookup(store, accountsHost);
  await store.addNode(service, { node: NODE, capacity: 100 });
  const execute = (file: string, statement: string) => {
    using database = new DatabaseSync(file);
    database.exec(statement);
  };
  execute(files.accounts, `INSERT INTO sqlite_sequence VALUES ('users', ${minNewUid(START + 10_000 * DAY_MS)})`);

  /** The cleanup jobs that may still run, and whether each has begun. */
  const jobs = new Map<string, boolean>();
  const takeFeed: Store['takeFeed'] = async (reader, request) => {
    if (request.cursor === undefined && jobs.get(reader) !== false) return void jobs.delete(reader);
    jobs.set(reader, true);
    return store.takeFeed(reader, request);
  };
  const cleanupStore = new Proxy(store, {
    get: (_, name: keyof Store) => (name === 'takeFeed' ? takeFeed : store[name]),
  });
  cleanup.defer(startCleanup({ ...deps, store: cleanupStore, accountOf, intervalMs: 1 }) as () => Promise<void>);

  let backups = 0;
  const backUp = () => {
    for (const file of Object.values(files)) execute(file, `VACUUM INTO '${file}-${backups}'`);
    backups += 1;
  };
  backUp();
  return {
    ...deps,
    clock,
    running,
    accountOf,
    backUp,
    syncData: createSyncData({ ...deps, reader: store }),
    cleanUp: () => {
      for (const reader of ['sync-sweep', 'sync-purge', 'sync-forget']) jobs.set(reader, false);
      return until('the cleanup', () => jobs.size === 0, { intervalMs: 1 });
    },
    /** Skips no uids, like an operator who has missed that step. */
    restore: async (name: keyof typeof files, age: number) => {
      await running[name].close();
      for (const suffix of ['-wal', '-shm']) rmSync(files[name] + suffix, { force: true });
      copyFileSync(`${files[name]}-${Math.max(0, backups - 1 - age)}`, files[name]);
      if (name === 'accounts') running.accounts = openEmbedded(files.accounts, { now });
      else running.storage = await openStorage();
    },
    records: () =>
      running.storage.database
        .prepare('SELECT uid, id, payload FROM records JOIN collections ON number = collection')
        .all() as { uid: number; id: string; payload: string }[],
  };
}
type System = Awaited<ReturnType<typeof openSystem>>;
type Token = ReturnType<typeof tokenPayload>;

async function fetchToken({ store, accountOf, now }: System, account: SealedAccountRecord): Promise<Token> {
  const { generation, keysChangedAt } = account;
  const user = { email: emailOf(account), clientState: keysChangedAt.toString(16).padStart(12, '0') };
  const result = await createAssignmentCommands(store, { lookUpAccount: accountOf }).settleUser({
    ...user,
    service,
    newUsers: true,
    generation: String(generation),
    keysChangedAt: String(keysChangedAt),
  });
  if (result.outcome !== 'settled') throw new Error(`no token: ${JSON.stringify(result)}`);
  const claims = { generation: BigInt(generation), keysChangedAt: BigInt(keysChangedAt) };
  return tokenPayload(
    { ...user, ...claims, uid: result.uid, node: NODE, deviceId: undefined },
    { metricsKey: 'key', expiresAt: now() / 1000 + 86_400, salt: 'a1b2c3', validAt: credentialValidAt(claims, now()) },
  );
}

/** @returns whether the upload succeeded */
async function useToken({ running, now }: System, token: Token): Promise<boolean> {
  const send = running.storage.user(Number(token['uid']), token);
  const list = await send('GET', '/storage/forms?full=1');
  if (list.status === 200)
    for (const { payload } of list.json as { payload: string }[]) expect(payload).toBe(token['fxa_uid']);
  return (await send('PUT', `/storage/forms/${now()}`, { body: { payload: token['fxa_uid'] } })).status === 200;
}

/** After a 401, Firefox tries again with a new token at its next sync. */
async function sync(system: System, account: SealedAccountRecord, tokens: Token[]): Promise<void> {
  for (let attempt = 0; attempt < 4; attempt += 1) {
    const token = await fetchToken(system, account);
    tokens.push(token);
    if (await useToken(system, token)) return;
    await resolveConflicts(system);
    system.clock.ms += 10 * MINUTE_MS;
  }
  throw new Error(`${account.uid} cannot upload`);
}

async function seeAndDeleteData({ syncData, records }: System, { uid }: SealedAccountRecord): Promise<void> {
  const ofOthers = records().filter(({ payload }) => payload !== uid);
  expect((await syncData.measure(uid))?.['forms'] ?? 0).toBe((records().length - ofOthers.length) * uid.length);
  expect([await syncData.delete(uid), records()]).toEqual([true, ofOthers]);
}

const WEIGHTS = {
  signUp: 3,
  sync: 5,
  useOldToken: 2,
  resetPassword: 2,
  deleteAccount: 1,
  deleteData: 1,
  drain: 2,
  resetNode: 1,
  cleanUp: 4,
  backUp: 2,
  restoreAccounts: 2,
  restoreStorage: 1,
  restoreBoth: 1,
};
const kinds = Object.entries(WEIGHTS).flatMap(([kind, weight]) => Array(weight).fill(kind) as (keyof typeof WEIGHTS)[]);
const steps = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(11)), { minLength: 40, maxLength: 40 });

async function runHistory(history: readonly (readonly [keyof typeof WEIGHTS, number])[]): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const system = await openSystem(cleanup);
  const { store, clock, now } = system;
  const uids: string[] = [];
  const tokens: Token[] = [];
  const liveAccounts = async () => {
    const found = await Promise.all(uids.map((uid) => store.accountByUid(uid, { clientAddress: 'test' })));
    return found.filter((account) => account !== undefined) as SealedAccountRecord[];
  };
  const currentRecords = async (accounts: readonly SealedAccountRecord[]) => {
    const users = await Promise.all(accounts.map((account) => findUser(store, emailOf(account))));
    const isCurrent = (uid: number, author: string) =>
      users.some((user, index) => user?.hasNode && user.uid === uid && accounts[index]?.uid === author);
    return system.records().filter(({ uid, payload }) => isCurrent(uid, payload));
  };
  for (const [kind, number] of history) {
    clock.ms += MINUTE_MS;
    const accounts = await liveAccounts();
    const account = accounts[number % accounts.length];
    const token = tokens.at(-1 - number);
    const before = await currentRecords(accounts.filter((other) => kind !== 'deleteData' || other !== account));
    const actions = {
      signUp: async () => {
        const added = await addAccount(store, uids.length + 1);
        uids.push(added.uid);
        await sync(system, added, tokens);
      },
      sync: () => account && sync(system, account, tokens),
      useOldToken: () => token && useToken(system, token),
      resetPassword: async () => {
        if (account === undefined) return;
        await setPassword(store, account, { generation: now(), isReset: true });
        await system.syncData.revokeTokens(account.uid, now());
      },
      deleteAccount: () => account && deleteAccount(store, account).then(() => store.retireUser(emailOf(account))),
      deleteData: () => account && seeAndDeleteData(system, account),
      drain: () => store.unassignNode(service, { node: NODE, usersMax: 100 }),
      resetNode: () => createNodeCommands(system).resetNode({ service, node: NODE, lost: false }),
      cleanUp: () => {
        clock.ms += [8 * DAY_MS, 46 * DAY_MS][number] ?? 2 * MINUTE_MS;
        return system.cleanUp();
      },
      backUp: system.backUp,
      restoreAccounts: () => system.restore('accounts', number % 2),
      restoreStorage: () => system.restore('storage', number % 2),
      restoreBoth: () => system.restore('accounts', number % 2).then(() => system.restore('storage', number % 2)),
    };
    await actions[kind]();
    if (!kind.startsWith('restore')) expect(system.records()).toEqual(expect.arrayContaining(before));
  }
  for (const account of await liveAccounts()) await sync(system, account, tokens);
  for (const account of await liveAccounts()) await seeAndDeleteData(system, account);
}

test("nobody reads another's records, everyone can upload, and only users delete their current data", async () => {
  await fc.assert(fc.property(steps, runHistory), {
    seed: SEED,
    numRuns: 20,
    endOnFailure: true,
  });
}, 120_000);

test('the sweep keeps a uid that it saw abandoned before a restore made it current again', () =>
  runHistory(
    'signUp drain sync backUp drain sync cleanUp restoreAccounts cleanUp'
      .split(' ')
      .map((kind) => [kind as keyof typeof WEIGHTS, 2] as const),
  ));

test('deleting an account deletes its data under a uid that a restore has orphaned', async () => {
  await using cleanup = new AsyncDisposableStack();
  const system = await openSystem(cleanup);
  const ana = await addAccount(system.store, 1);
  await useToken(system, { ...(await fetchToken(system, ana)), uid: 7 });
  await deleteAccount(system.store, ana);
  await system.store.retireUser(emailOf(ana));
  expect(system.records()).toHaveLength(1);
  system.clock.ms += 2 * MINUTE_MS;
  await system.cleanUp();
  expect(system.records()).toEqual([]);
});
