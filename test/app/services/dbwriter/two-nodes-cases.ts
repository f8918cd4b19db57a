/** Tests how dbwriters manage two storage nodes, one of which fails, is evacuated and returns. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { moveUsers } from '../../../../app/cli/assignments/drain.ts';
import { DAY_MS, HOUR_MS } from '../../../../app/platform/durations.ts';
import { metricsOf } from '../../../../app/platform/metrics/metrics.ts';
import { createMultiNodeData } from '../../../../app/services/dbwriter/assignments/multi-node-data.ts';
import type { ConnectToStorage } from '../../../../app/services/dbwriter/assignments/sync-data.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { assignUser, findUser, type OpenedStore } from '../../../support/stores.ts';
import { sessionOf } from '../../storage/records.ts';
import { addUser, EAST, openNode, openTwoNodes, WEST } from './two-nodes.ts';

const service = 'sync-1.5';
type User = Awaited<ReturnType<typeof addUser>>;
const haveData = (...users: Pick<User, 'hasData'>[]) => Promise.all(users.map((user) => user.hasData()));
const untilRevoked = (user: User) => until('the revocation', async () => (await user.read()) === 401);
const takeFailures = () => metricsOf(SILENT).take()['sync.cleanupFailures'] ?? 0;

export function twoNodeCases(open: () => Promise<OpenedStore>): void {
  let cleanup: AsyncDisposableStack;
  let store: Store;
  let system: Awaited<ReturnType<typeof openTwoNodes>>;
  /** On the east node. */
  let eve: User;
  /** On the west node. */
  let wes: User;

  beforeEach(async () => {
    cleanup = new AsyncDisposableStack();
    ({ store } = cleanup.adopt(await open(), (opened) => opened.close()));
    system = await openTwoNodes(store, cleanup);
    eve = await addUser(store, 1, system.east);
    wes = await addUser(store, 2, system.west);
    takeFailures();
  });
  afterEach(() => cleanup.disposeAsync());

  const runAfter = (ms: number) => system.startAfter(ms).finish();
  const markEast = (state: { down?: boolean; closed?: boolean }) =>
    system.operator.updateNode({ service, node: EAST, ...state });
  /** The store chooses at random, so it takes many users to see every open node. */
  const nodesOfNewUsers = async () => {
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    const nodes = new Set<string>();
    for (let index = 0; index < 30; index += 1) {
      const result = await store.assignUser({ service, email: `new${index}@a.example` }, { seen: undefined, claims });
      nodes.add(result.outcome === 'assigned' ? result.user.node : result.outcome);
    }
    return [...nodes].sort();
  };

  test('usage, revocation and deletion cover an account with Firefox and Thunderbird on different nodes', async () => {
    const { syncData, west, operator } = system;
    const email = eve.email.replace('@', ':thunderbird@');
    const thunderbird = west.recordOf(await assignUser(store, email, { node: WEST }), email);
    await thunderbird.upload();
    expect(await syncData.measure(eve.accountUid)).toEqual({ tabs: 2 });
    expect((await operator.listUsers({ service })).users.map((user) => user.storageBytes)).toEqual([1, 1, 1]);
    await syncData.revokeTokens(eve.accountUid, Date.now());
    expect([await eve.read(), await thunderbird.read(), await wes.read()]).toEqual([401, 401, 200]);
    expect(await syncData.delete(eve.accountUid)).toBe(true);
    expect(await haveData(eve, thunderbird, wes)).toEqual([false, false, true]);
  });

  test('nothing is deleted for an account with a user on an external node', async () => {
    const node = 'https://external.example';
    await store.addNode(service, { node, capacity: 1 });
    await assignUser(store, eve.email.replace('@', ':thunderbird@'), { node });
    expect(await system.syncData.measure(eve.accountUid)).toBeUndefined();
    expect([await system.syncData.delete(eve.accountUid), await eve.hasData()]).toEqual([false, true]);
  });

  test.each(['data', 'account'])(
    'deleting the %s follows the owner if a restore has put a uid on both nodes',
    async (kind) => {
      const evesOrphan = system.west.recordOf(eve.uid + 1000, eve.email);
      const sameUid = system.west.recordOf(eve.uid, wes.email);
      expect([await evesOrphan.upload(), await sameUid.upload()]).toEqual([200, 200]);
      if (kind === 'data') await system.syncData.delete(eve.accountUid);
      else await eve.deleteAccount();
      await runAfter(8 * DAY_MS);
      await until('the deletion', async () => !(await evesOrphan.hasData()));
      expect([await haveData(eve, sameUid, wes), await sameUid.upload()]).toEqual([[false, true, true], 200]);
    },
  );

  test("a hanging node delays neither the other node's work nor its own evacuation", async () => {
    const { east, west, syncData } = system;
    const deleted = [await addUser(store, 3, east), await addUser(store, 4, west)];
    for (const user of deleted) await user.deleteAccount();
    for (const user of [eve, wes]) await user.changePassword();
    const hang = Promise.withResolvers<void>();
    east.internalApi.hangsUntil = hang.promise;
    const jobs = system.startAfter(HOUR_MS);
    cleanup.defer(hang.resolve);
    await untilRevoked(wes);
    await until('the deletion', async () => !(await deleted[1]?.hasData()));
    expect(await syncData.measure(wes.accountUid)).toEqual({ tabs: 1 });
    expect(await syncData.delete(wes.accountUid)).toBe(true);
    await markEast({ down: true });
    await system.drainEast();
    expect(await eve.signIn()).toMatchObject({ node: WEST });
    expect([await haveData(wes, ...deleted), await eve.read()]).toEqual([[false, true, false], 200]);
    hang.resolve();
    await markEast({ down: false });
    await jobs.finish();
    expect([await haveData(...deleted), await eve.read()]).toEqual([[false, false], 401]);
  });

  test("a failed node's users get an error, and a listing asks that node only once", async () => {
    const { syncData, east, west } = system;
    system.routeEastTo(west);
    const failedNodes = new Set<ConnectToStorage>();
    await expect(syncData.delete(eve.accountUid)).rejects.toMatchObject({
      name: 'StoreUnavailable',
      cause: { message: '/v1/ownership responded with 503' },
    });
    await expect(syncData.measure(eve.accountUid, failedNodes)).rejects.toThrow(StoreUnavailable);
    system.routeEastTo(east);
    await expect(syncData.measure(eve.accountUid, failedNodes)).rejects.toThrow(StoreUnavailable);
    expect([await syncData.measure(wes.accountUid, failedNodes), east.internalApi.calls]).toEqual([{ tabs: 1 }, 0]);
  });

  test('a deletion that fails on one node deletes nothing on the other', async () => {
    const { syncData, west } = system;
    const email = eve.email.replace('@', ':thunderbird@');
    const thunderbird = west.recordOf(await assignUser(store, email, { node: WEST }), email);
    await thunderbird.upload();
    const hang = Promise.withResolvers<void>();
    cleanup.defer(hang.resolve);
    // The failure arrives only after the west node has served another user's deletion.
    const failingNode = { node: EAST, storage: () => hang.promise.then(() => west.clientFor(EAST)) };
    const nodes = [failingNode, { node: WEST, storage: async () => west.clientFor(WEST) }];
    const slowData = createMultiNodeData(nodes, { reader: store, accountsHost: 'accounts.example' });
    const deletion = slowData.delete(eve.accountUid).catch((error: unknown) => error);
    await until('a call to the west node', () => west.internalApi.calls > 0);
    await syncData.delete(wes.accountUid);
    hang.resolve();
    expect(await deletion).toBeInstanceOf(StoreUnavailable);
    expect(await haveData(eve, thunderbird)).toEqual([true, true]);
    expect([await syncData.delete(eve.accountUid), await haveData(eve, thunderbird)]).toEqual([true, [false, false]]);
  });

  test('a deletion that reaches the other node is repeated for weeks, until its own node confirms it', async () => {
    system.routeEastTo(system.west);
    for (const user of [eve, wes]) await user.deleteAccount();
    for (const days of [1, 9, 50]) {
      await runAfter(days * DAY_MS);
      expect([takeFailures() > 0, await haveData(eve, wes)]).toEqual([true, [true, false]]);
    }
    system.routeEastTo(system.east);
    await runAfter(51 * DAY_MS);
    expect([takeFailures(), await eve.hasData()]).toEqual([0, false]);
    expect(await store.leftData(service, { leftBefore: Date.now() + HOUR_MS, rowsMax: 10 })).toEqual([]);
  });

  test('a revocation outlasts a failover, a restart and a move, and is no alarm once the node is marked down', async () => {
    system.routeEastTo(system.west);
    await eve.changePassword();
    const jobs = system.startAfter(0);
    await until('a failure', () => takeFailures() > 0);
    await jobs.finish();
    await markEast({ down: true });
    await system.drainEast();
    await eve.signIn();
    takeFailures();
    await runAfter(HOUR_MS);
    expect([takeFailures(), await eve.read()]).toEqual([0, 200]);
    system.routeEastTo(system.east);
    await runAfter(2 * HOUR_MS);
    expect(await eve.read()).toBe(401);
  });

  test('a sign-out reaches every node, so that a move of its user does not end it', async () => {
    const session = sessionOf(1, eve.account);
    await store.createSession(session, { normalizedEmail: eve.account.normalizedEmail, events: [] });
    await store.killSession(session.storedId, { deadAt: Date.now() });
    await runAfter(0);
    await system.drainEast();
    const { uid } = await eve.signIn();
    const read = (node: typeof system.east, userId: number, sid: string) =>
      node.recordOf(userId, eve.email, sid).read();
    expect([
      await read(system.east, eve.uid, session.storedId),
      await read(system.west, uid, session.storedId),
      await read(system.west, uid, sessionOf(2, eve.account).storedId),
    ]).toEqual([401, 401, 404]);
  });

  test('a 409 from a service with another public URL confirms nothing', async () => {
    system.routeEastTo(await openNode(WEST, cleanup, EAST));
    const failure = { cause: { message: expect.stringContaining(`does not serve ${EAST}`) } };
    await expect(system.syncData.revokeTokens(eve.accountUid, Date.now())).rejects.toMatchObject(failure);
    await expect(system.syncData.delete(eve.accountUid)).rejects.toMatchObject(failure);
  });

  test('a node that is not registered causes no failure', async () => {
    await store.removeNode(service, EAST);
    system.routeEastTo(system.west);
    await wes.deleteAccount();
    await runAfter(HOUR_MS);
    expect([takeFailures(), await wes.hasData()]).toEqual([0, false]);
  });

  test('adding a node or marking one as down moves nobody, and new users spread over the open nodes', async () => {
    const node = 'http://north.example.org';
    await system.operator.addNode({ service, node, capacity: 100 });
    await markEast({ down: true });
    expect(await eve.signIn()).toEqual({ node: EAST, uid: eve.uid });
    expect(await wes.signIn()).toEqual({ node: WEST, uid: wes.uid });
    expect(await nodesOfNewUsers()).toEqual([node, WEST]);
  });

  test('a node still gets new users after its capacity changes', async () => {
    const node = 'http://north.example.org';
    await markEast({ closed: true });
    await store.addNode(service, { node, capacity: 1000 });
    await store.updateNode(service, { node: WEST, capacity: 1000 });
    expect(await nodesOfNewUsers()).toEqual([node, WEST]);
  });

  test('an evacuated node returns: nobody moves back, its old data goes, and it can be reopened', async () => {
    const { east, west } = system;
    const deletedBefore = await addUser(store, 3, east);
    const deletedAfter = await addUser(store, 4, east);
    const absent = await addUser(store, 5, east);
    system.routeEastTo(west);
    await markEast({ down: true });
    await deletedBefore.deleteAccount();
    expect([await system.drainEast(), await system.drainEast()]).toEqual([3, 0]);
    const moved = await eve.signIn();
    const newRecord = west.recordOf(moved.uid, eve.email);
    await newRecord.upload();
    await deletedAfter.signIn();
    await deletedAfter.deleteAccount();
    expect(await system.syncData.measure(absent.accountUid)).toEqual({});
    await runAfter(DAY_MS);

    system.routeEastTo(east);
    await markEast({ down: false });
    await runAfter(2 * DAY_MS);
    expect([await eve.upload(), await absent.upload(), await newRecord.upload()]).toEqual([401, 401, 200]);
    expect(await haveData(deletedBefore, deletedAfter, eve, absent)).toEqual([false, false, true, true]);
    await runAfter(9 * DAY_MS);
    expect(await haveData(eve, absent, newRecord, wes)).toEqual([false, false, true, true]);
    expect(await absent.signIn()).toMatchObject({ node: WEST });
    await markEast({ closed: false });
    expect(await eve.signIn()).toEqual({ node: WEST, uid: moved.uid });
    expect([takeFailures(), await nodesOfNewUsers()]).toEqual([0, [EAST, WEST]]);
  });

  test("deleting a drained user's data fails while the only copy is on a lost node", async () => {
    system.routeEastTo(system.west);
    await markEast({ down: true });
    await system.drainEast();
    await expect(system.syncData.delete(eve.accountUid)).rejects.toThrow(StoreUnavailable);
    system.routeEastTo(system.east);
    expect([await system.syncData.delete(eve.accountUid), await eve.hasData()]).toEqual([true, false]);
  });

  test("deleting data fails with the user's node, even if the local replica has no assignment", async () => {
    const reader = Object.create(store, { findUser: { value: async () => ({ user: undefined }) } });
    const failedNode = { node: EAST, storage: async () => system.west.clientFor(EAST) };
    const syncData = createMultiNodeData([failedNode], { reader, accountsHost: 'accounts.example' });
    await expect(syncData.delete(eve.accountUid)).rejects.toThrow(StoreUnavailable);
  });

  test('an account that is deleted after its drain was swept loses its data on both nodes', async () => {
    const orphan = system.west.recordOf(eve.uid + 1000, eve.email);
    await orphan.upload();
    await system.drainEast();
    await runAfter(HOUR_MS);
    expect(await haveData(eve, orphan)).toEqual([true, true]);
    await eve.deleteAccount();
    await runAfter(2 * HOUR_MS);
    expect(await haveData(eve, orphan, wes)).toEqual([false, false, true]);
  });

  test('a drain also moves a user who gets a uid behind its cursor', async () => {
    let lateUid: number | undefined;
    const unassignNode: typeof system.operator.unassignNode = async (input) => {
      const page = await system.operator.unassignNode(input);
      if (page.next === undefined) lateUid ??= await assignUser(store, wes.email, { node: EAST });
      return page;
    };
    const moved = await moveUsers(
      { unassignNode },
      { service, node: EAST, perSecond: 100, printProgress: () => undefined },
    );
    expect([moved, await findUser(store, wes.email)]).toMatchObject([2, { uid: lateUid, hasNode: false }]);
  });
}
