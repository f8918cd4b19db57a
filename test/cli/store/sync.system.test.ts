/** Moves a box with its Sync data to real MySQL, and reads the result through the storage service. */

import '../../fixtures/mock-regions.ts';
import { rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { type CheckoutStores, NO_CHECKOUT, type StoreName } from '../../../app/cli/store/open.ts';
import { moveAndPrint } from '../../../app/cli/store/run.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { DAY_MS, HOUR_MS } from '../../../app/platform/durations.ts';
import { LIMITS } from '../../../app/services/syncstorage/limits.ts';
import { openMysqlRecords } from '../../../app/services/syncstorage/mysql/store.ts';
import { toSyncTime } from '../../../app/services/syncstorage/times.ts';
import { type MoveOptions, moveStore, undoMove } from '../../../app/store-move/move.ts';
import type { MovableStore } from '../../../app/store-move/ports.ts';
import { openMysqlStore as openForMove } from '../../../app/store-move/sql/mysql.ts';
import { openSyncMove } from '../../../cli/store/sync/move.ts';
import { syncNodeUrl } from '../../../regions/derived.ts';
import { useMysqlRecords } from '../../app/services/syncstorage/support/mysql-records.ts';
import {
  NODE,
  openStorageService,
  type SendRequest,
  serveStore,
  WRONG_SIZES,
} from '../../app/services/syncstorage/support/storage-service.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { RELEASES, usersOf } from '../../releases/released.ts';
import { copyData } from '../../releases/released-data.ts';
import { openMysqlStore } from '../../support/mysql.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { assignUser, findUser } from '../../support/stores.ts';
import { asDbwriter, cassandraStore, HOST, move, sqliteStore, type TestStore, withBoth } from './stores.ts';

// The local server takes the place of the tunnel to Aurora.
jest.doMock('../../../cli/mysql/sync/connect.ts', () => ({
  reachSyncDatabase: async () => ({ url: server().url, login: server().logins.operator, isTunneled: true }),
}));
const openSync: CheckoutStores['openSync'] = async (...args) =>
  (await import('../../../cli/store/sync/open.ts')).openSync(...args);

/** The box's node is `NODE`. Test tokens are always for that URL, so the service on MySQL uses it too. */
const CLUSTER_NODE = syncNodeUrl(fixtureEnvironment('prod'), 'us-east-1');
const EXTERNAL_NODE = 'https://external.example.org';
const { server, sql, settings } = useMysqlRecords();
const second = useMysqlRecords();
const clock = { ms: 0 };
const now = () => clock.ms;
const notices: string[] = [];
const onNotice = (text: string) => void notices.push(text);
let cluster: ReturnType<typeof serveStore>;

beforeAll(async () => {
  const options = { settings: settings(), address: NODE, quotaBytes: undefined, log: SILENT };
  cluster = serveStore(await openMysqlRecords({ ...options, now: () => toSyncTime(clock.ms) }), clock, {});
});
afterAll(() => cluster?.close());
beforeEach(async () => {
  for (const table of ['users', 'collections', 'deletedCollections', 'records']) await sql(`delete from ${table}`);
  clock.ms = Date.now();
  notices.length = 0;
});

async function mysqlStore(): Promise<TestStore> {
  await sql('create database accounts collate utf8mb4_0900_bin');
  const url = new URL('/accounts', server().url).href;
  const store: TestStore = {
    open: (cleanup) => openForMove({ url, login: server().logins.operator, isLoginShared: true }, cleanup),
    dbwriter: () =>
      openMysqlStore(server(), { MYSQL_URL: url, MYSQL_ROLE_SECRET: server().settings('operator').MYSQL_ROLE_SECRET }),
  };
  await using cleanup = new AsyncDisposableStack();
  await store.open(cleanup);
  return store;
}

/** Registers the node, and leaves the retired user of a smoke test, whose record is not deleted yet. */
async function deploy(target: TestStore = sqliteStore()) {
  await withBoth([target, sqliteStore()], (store) => store.raiseSequences({ uid: 2e9, messageIndex: 1 }));
  await asDbwriter(target, async (store) => {
    await store.addNode(SYNC_SERVICE, { node: CLUSTER_NODE, capacity: 5000 });
    expect(await assignUser(store, 'smoke', { node: CLUSTER_NODE })).toBe(ANA);
    await store.retireUser('smoke');
  });
  await put(cluster.user(ANA, { valid_at: 1 }), 'smoke/record');
  await cluster.admin.revokeUploads(ANA);
  return target;
}

/** The uids of the box. `ANA` is also the uid of the smoke test. */
const ANA = 2e9 + 1;
const FORMER_BOB = 2e9 + 2;
const BOB = 2e9 + 3;
const EVE = 2e9 + 4;
const ORPHAN = 2e9 + 5;

async function put(send: SendRequest, path: string, body: object = { payload: path }) {
  expect((await send('PUT', `/storage/${path}`, { body })).status).toBe(200);
}

async function createBox() {
  const accounts = sqliteStore();
  const recordsFile = join(dirname(accounts.file), 'records.sqlite');
  await withBoth([accounts, sqliteStore()], (store) => store.raiseSequences({ uid: 2e9, messageIndex: 1 }));
  await asDbwriter(accounts, async (store) => {
    for (const node of [NODE, EXTERNAL_NODE]) await store.addNode(SYNC_SERVICE, { node, capacity: 10 });
    await assignUser(store, 'ana', { node: NODE });
    for (const keysAt of [1, 2]) await assignUser(store, 'bob', { node: NODE, keysAt });
    await assignUser(store, 'eve', { node: EXTERNAL_NODE });
  });
  const serve = async <Result>(use: (service: ReturnType<typeof openStorageService>) => Promise<Result>) => {
    const service = openStorageService({ file: recordsFile });
    service.clock.ms = clock.ms - HOUR_MS;
    return use(service).finally(service.close);
  };
  await serve(async ({ user, admin }) => {
    for (const uid of [ANA, FORMER_BOB, BOB, EVE, ORPHAN]) await put(user(uid), `bookmarks/${uid}`);
    await put(user(ANA), 'bookmarks/a', { payload: "\0 ' \\ ? ü 🦊", sortindex: -5 });
    await put(user(ANA, { fxa_uid: 'ana' }), 'bookmarks/A', {});
    await put(user(ANA), `bookmarks/${'long'.repeat(16)}`, { payload: '', sortindex: 0 });
    await put(user(ANA), 'tabs/expiring', { payload: 'x', ttl: 86_400 });
    await put(user(ANA), 'deleted/record');
    await user(ANA)('DELETE', '/storage/deleted');
    await admin.revokeUploads(FORMER_BOB);
    await admin.revokeTokens(BOB, clock.ms - 1);
  });
  return { ...accounts, recordsFile, serve };
}

type Box = Awaited<ReturnType<typeof createBox>>;

/** Returns all that the devices of the users can read. */
async function observe({ user }: Pick<typeof cluster, 'user'>, uids = [ANA, FORMER_BOB, BOB]) {
  const responses: unknown[] = [];
  for (const send of uids.map((uid) => user(uid))) {
    const names = Object.keys((await send('GET', '/info/collections')).json as object);
    const lists = names.map((name) => `/storage/${name}?full=1&sort=index`);
    for (const path of ['/info/collections', '/info/collection_usage', '/info/quota', ...lists]) {
      const { status, json, headers } = await send('GET', path);
      responses.push({ path, status, json, modified: headers['x-last-modified'] });
    }
  }
  return responses;
}

function run(box: Box, to: TestStore, options: Partial<MoveOptions> | 'undo' = {}, otherNodes = new Map()) {
  return withBoth([box, to], async (source, target) => {
    await using cleanup = new AsyncDisposableStack();
    const storage = { connection: server().operator, node: CLUSTER_NODE, otherNodes, quotaMiB: 1, now, onNotice };
    const sync = await openSyncMove({ ...storage, source, target, recordsFile: box.recordsFile }, cleanup);
    if (options === 'undo') return await undoMove(source, target, sync);
    const defaults = { open: true, overwrite: false, accountsHost: HOST, now, onProgress: () => undefined };
    return await moveStore({ source, target, sync, ...defaults, ...options });
  });
}

const crashAt = (step: string, kind: string): Partial<MoveOptions> => ({
  onProgress: (progress) => {
    if ('kind' in progress && progress.step === step && progress.kind === kind) throw new Error('crash');
  },
});

test.each([
  ['MySQL', mysqlStore],
  ['the model of Cassandra', async (): Promise<TestStore> => cassandraStore()],
])('with accounts on %s, users find their data under the same uid, and nobody else does', async (_name, create) => {
  const box = await createBox();
  const target = await deploy(await create());
  const before = await box.serve(observe);
  expect(await run(box, target)).toMatchObject({
    totals: { uids: { count: 3 }, collections: { count: 4 }, records: { count: 7 } },
  });
  expect(await observe(cluster)).toEqual(before);
  await asDbwriter(target, async (store) => {
    expect(await store.nodesOf(SYNC_SERVICE)).toMatchObject([
      { node: EXTERNAL_NODE, load: 1 },
      { node: CLUSTER_NODE, load: 2, capacity: 5000, revokedAt: clock.ms },
    ]);
    expect(await findUser(store, 'ana')).toMatchObject({ uid: ANA, node: CLUSTER_NODE, hasNode: true });
    expect(await findUser(store, 'bob')).toMatchObject({ uid: BOB, node: CLUSTER_NODE, hasNode: true });
    expect(await findUser(store, 'eve')).toMatchObject({ uid: EVE, node: EXTERNAL_NODE, hasNode: true });
    const left = await store.leftData(SYNC_SERVICE, { leftBefore: Date.now() + HOUR_MS, rowsMax: 10 });
    expect(left).toMatchObject([{ uid: FORMER_BOB, node: CLUSTER_NODE }]);
  });
  for (const uid of [EVE, ORPHAN]) expect((await cluster.user(uid)('GET', '/info/collections')).json).toEqual({});
  // These are the smoke test's token, and one that the box had revoked.
  for (const uid of [ANA, BOB])
    expect((await cluster.user(uid, { valid_at: clock.ms - 2 })('GET', '/info/collections')).status).toBe(401);
  expect((await cluster.user(FORMER_BOB, { valid_at: 1 })('PUT', '/storage/tabs/new', { body: {} })).status).toBe(401);
  expect((await cluster.user(ANA, { fxa_uid: 'eve' })('GET', '/info/collections')).status).toBe(401);
  await put(cluster.user(ANA), 'tabs/new');
  clock.ms += DAY_MS;
  expect((await cluster.user(ANA)('GET', '/storage/tabs')).json).toEqual(['new']);
});

test('resumes after a crash before each write to the target, and copies a user who is over the quota', async () => {
  const box = await createBox();
  const target = await deploy();
  const before = await box.serve(async (service) => {
    const changes = Array.from({ length: 1100 }, (_, index) => ({ id: `${index}`, payload: 'x', sortindex: index }));
    service.writer.write(
      { uid: BOB, collection: 'history' },
      changes.map((change) => ({ ...change, ttl: undefined })),
    );
    await put(service.user(ANA), 'bookmarks/big', { payload: "'".repeat(LIMITS.max_record_payload_bytes) });
    return observe(service);
  });
  const crashed = new Set<string>();
  const crashOnce = (call: string) => {
    if (crashed.has(call)) return;
    crashed.add(call);
    throw new Error('crash');
  };
  const wrap = (store: MovableStore): MovableStore => ({
    ...store,
    setMarker: async (marker) => {
      crashOnce(`marker ${marker?.state}`);
      await store.setMarker(marker);
    },
    write: async (kind, records, marker) => {
      crashOnce(`page ${marker.syncProgress?.rows}`);
      await store.write(kind, records, marker);
    },
  });
  const crashing: TestStore = { ...target, open: (cleanup) => target.open(cleanup).then(wrap) };
  // Four markers, the first page of the accounts, uids, collections, and three pages of records.
  for (let crash = 0; crash < 10; crash += 1) await expect(run(box, crashing)).rejects.toThrow('crash');
  expect(await run(box, crashing)).toMatchObject({ state: 'moved' });
  expect(await observe(cluster)).toEqual(before);
  expect(notices[0]).toContain('over the quota of 1 MiB: 1.');
});

test('finishes an interrupted commit, drops an open batch, and lets records expire meanwhile', async () => {
  const box = await createBox();
  const target = await deploy();
  await box.serve(async ({ user, writer }) => {
    const start = (id: string) => user(BOB)('POST', '/storage/forms?batch=true', { body: [{ id, payload: id }] });
    await put(user(BOB), 'forms/expired', { ttl: 1 });
    await start('open');
    const committed = (await start('committed')).json as { batch: string };
    writer.commitBatch({ uid: BOB, collection: 'forms' }, committed.batch);
  });
  await expect(run(box, target, crashAt('verify', 'uids'))).rejects.toThrow('crash');
  clock.ms += DAY_MS;
  while (await cluster.admin.clean());
  expect(await run(box, target)).toMatchObject({ totals: { records: { count: 7 } } });
  expect((await cluster.user(BOB)('GET', '/storage/forms')).json).toEqual(['committed']);
  expect(await sql(WRONG_SIZES)).toEqual([]);
});

test('a difference keeps the target closed, and an undo deletes the copy and keeps the node', async () => {
  const box = await createBox();
  const target = await deploy();
  for (const [damage, kind] of [
    ["update records set payload = 'y' where id = 'expiring'", 'records'],
    ["update records set expires = null where id = 'expiring'", 'records'],
    ["delete from records where id = 'A'", 'collections'],
    ['update users set revokedBefore = 0', 'uids'],
  ] as const) {
    await expect(run(box, target, crashAt('copy', 'records'))).rejects.toThrow('crash');
    await sql(damage);
    await expect(run(box, target)).rejects.toThrow(`the Sync ${kind} differ`);
    await run(box, target, 'undo');
    expect(await sql('select name from collections')).toEqual([]);
  }
  const nodes = await asDbwriter(target, (store) => store.nodesOf(SYNC_SERVICE));
  expect(nodes).toMatchObject([{ node: CLUSTER_NODE, capacity: 5000, load: 0 }]);
});

test('refuses a target without its node or with an active user, and a box whose storage runs or is lost', async () => {
  const box = await createBox();
  const target = await deploy();
  const other = sqliteStore();
  await expect(run(box, other)).rejects.toThrow('run npx picl-idp sync init');
  await asDbwriter(other, async (store) => {
    await store.addNode(SYNC_SERVICE, { node: CLUSTER_NODE, capacity: 1 });
    await assignUser(store, 'active', { node: CLUSTER_NODE });
  });
  await expect(run(box, other)).rejects.toThrow('is not empty');
  await expect(box.serve(() => run(box, target))).rejects.toThrow('stop the storage service first');
  await run(box, target, { open: false });
  await box.serve(({ user }) => put(user(ANA), 'tabs/late'));
  await expect(run(box, target)).rejects.toThrow('has changed since the move began');
  rmSync(box.recordsFile);
  writeFileSync(`${box.recordsFile}.expected`, '');
  await expect(run(box, target)).rejects.toThrow("is missing: it held the users' Sync data");
});

test("a revocation of the box's node still gives its users new uids", async () => {
  const box = await createBox();
  const target = await deploy(cassandraStore());
  await asDbwriter(box, (store) => store.updateNode(SYNC_SERVICE, { node: NODE, revokedAt: Date.now() }));
  await run(box, target);
  expect(await asDbwriter(target, (store) => findUser(store, 'ana'))).toMatchObject({ hasNode: false });
});

test("accounts that return to the cluster keep its data instead of the box's outdated copy", async () => {
  const box = await createBox();
  const target = await deploy();
  await run(box, target);
  await move(target, box, { overwrite: true });
  await put(cluster.user(ANA), 'bookmarks/newer');
  const before = await observe(cluster);
  clock.ms += HOUR_MS;
  await run(box, target, { overwrite: true, open: false });
  await run(box, target, 'undo');
  await run(box, target, { overwrite: true });
  expect(await observe(cluster)).toEqual(before);
  expect(await asDbwriter(target, (store) => findUser(store, 'ana'))).toMatchObject({ uid: ANA, hasNode: true });
});

test("other accounts replace the Sync data of the cluster's former users only on request", async () => {
  const box = await createBox();
  const other = await createBox();
  const target = await deploy();
  await run(box, target);
  const uid = await asDbwriter(target, (store) => assignUser(store, 'former', { node: CLUSTER_NODE }));
  await put(cluster.user(uid), 'tabs/record');
  await move(target, sqliteStore());
  await expect(run(other, target, { overwrite: true })).rejects.toThrow('pass --overwrite-sync');
  await run(other, target, { overwrite: true, overwriteSync: true });
  expect((await cluster.user(uid)('GET', '/info/collections')).json).toEqual({});
});

test("a second node stays registered through an undo and a move, and loses its smoke test's data", async () => {
  const node = syncNodeUrl(fixtureEnvironment('prod'), 'us-west-2');
  const otherNodes = new Map([[node, second.server().operator]]);
  const box = await createBox();
  const target = await deploy();
  const options = { settings: second.settings(), address: NODE, quotaBytes: undefined, log: SILENT };
  await using cleanup = new AsyncDisposableStack();
  const other = serveStore(await openMysqlRecords({ ...options, now: () => toSyncTime(clock.ms) }), clock, {});
  cleanup.defer(other.close);
  const smokeUser = await asDbwriter(target, async (store) => {
    await store.addNode(SYNC_SERVICE, { node, capacity: 7000 });
    const uid = await assignUser(store, 'smoke-west', { node });
    await store.retireUser('smoke-west');
    return other.user(uid);
  });
  await put(smokeUser, 'smoke/record');
  await expect(run(box, target, crashAt('copy', 'uids'), otherNodes)).rejects.toThrow('crash');
  await run(box, target, 'undo', otherNodes);
  await run(box, target, {}, otherNodes);
  expect((await smokeUser('GET', '/info/collections')).json).toEqual({});
  expect(await asDbwriter(target, (store) => store.nodesOf(SYNC_SERVICE))).toMatchObject([
    { node: EXTERNAL_NODE, load: 1 },
    { node: CLUSTER_NODE, load: 2 },
    { node, capacity: 7000, load: 0 },
  ]);
});

test('Sync data stays where it is in a move within an environment, or out of it', async () => {
  await using cleanup = new AsyncDisposableStack();
  const store = await cassandraStore().open(cleanup);
  const options = { checkout: NO_CHECKOUT, data: undefined, contact: undefined, cleanup, onNotice };
  const open = (from: StoreName, to: StoreName) => openSync({ from, to, source: store, target: store }, options);
  const prod: StoreName = { kind: 'env', argument: 'prod', store: 'cassandra' };
  const file: StoreName = { kind: 'mysql', argument: 'mysql.json' };
  expect([await open(prod, { ...prod, store: 'mysql' }), await open(prod, file)]).toEqual([undefined, undefined]);
  expect(notices).toEqual([expect.stringContaining('The Sync data stays on https://us-east-1.sync.')]);
  await expect(open(file, prod)).rejects.toThrow('--data is missing');
});

test.each(RELEASES)('the command moves the data folder of %s', async (release) => {
  await using cleanup = new AsyncDisposableStack();
  const { folder, port } = cleanup.adopt(await copyData(release), (data) => data.remove());
  // The command changes the umask of its process.
  cleanup.adopt(process.umask(0o077), (mask) => void process.umask(mask));
  const environment = await deploy();
  const checkout: CheckoutStores = {
    ...NO_CHECKOUT,
    resolveName: (name) => name,
    readIdentity: async (owner) => ({ owner, host: `127.0.0.1:${port}`, secrets: new Map() }),
    open: (_name, options) => environment.open(options.cleanup),
    openSync,
  };
  const names = { from: { kind: 'box', argument: 'sqlite' }, to: { kind: 'env', argument: 'prod' } } as const;
  const flags = { open: true, overwrite: false, undo: false, json: false };
  await moveAndPrint({ ...names, ...flags, data: folder }, { log: onNotice, error: onNotice }, checkout);
  // Release 0.1.0 has no Sync data, and the stand-in for the accounts store needs no tunnel.
  if (release !== 'a014994') expect(notices[0]).toMatch(/^Expected pause: .* and 1 MB of Sync data through a Session/);
  expect(notices.at(-1)).toMatch(/^records +\d+ {2}[0-9a-f]{32}$/m);
  await asDbwriter(environment, async (store) => {
    for (const { uid, sync_uid, records } of usersOf(release)) {
      if (sync_uid === undefined) continue;
      // Release 0.1.0 had no storage service, so its users stay on their external node.
      const node = release === 'a014994' ? 'http://127.0.0.1:8000' : CLUSTER_NODE;
      expect(await findUser(store, `${uid}@127.0.0.1:${port}`)).toMatchObject({ uid: sync_uid, node, hasNode: true });
      for (const [name, expected] of Object.entries(records ?? {})) {
        const { json } = await cluster.user(sync_uid)('GET', `/storage/${name}?full=1`);
        expect((json as typeof expected).toSorted((one, other) => one.id.localeCompare(other.id))).toEqual(expected);
      }
    }
  });
});
