/** Tests how several dbwriters delete abandoned data from a real storage service. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS, HOUR_MS } from '../../../../app/platform/durations.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { metricsOf } from '../../../../app/platform/metrics/metrics.ts';
import { createServiceCaller, type ServiceCaller } from '../../../../app/platform/service-call/caller.ts';
import { createAccountLookup } from '../../../../app/services/dbwriter/assignments/accounts.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { type CleanupOptions, startCleanup } from '../../../../app/services/dbwriter/assignments/cleanup.ts';
import { createNodeCommands } from '../../../../app/services/dbwriter/assignments/nodes.ts';
import { createSyncData } from '../../../../app/services/dbwriter/assignments/sync-data.ts';
import { createStorageClient } from '../../../../app/services/syncstorage/client.ts';
import type { Store } from '../../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { addAccount, assignUser, deleteAccount, findUser, type OpenedStore } from '../../../support/stores.ts';
import { NODE, openStorageService, type StorageService } from '../syncstorage/support/storage-service.ts';

const CALLS = { url: NODE, secrets: { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } } };
const EXTERNAL = 'https://external.example';
const service = 'sync-1.5';
const accountsHost = 'accounts.example';

export function cleanupCases(open: () => Promise<OpenedStore>): void {
  let opened: OpenedStore;
  let store: Store;
  let storage: StorageService;
  let caller: ServiceCaller;
  let ana: SealedAccountRecord;
  let email: string;
  let calls: number;

  beforeEach(async () => {
    opened = await open();
    ({ store } = opened);
    storage = openStorageService({ serviceCalls: CALLS });
    storage.clock.ms = Date.now();
    await storage.app.listen({ host: '127.0.0.1', port: 0 });
    const contact = { host: '127.0.0.1', port: listeningPort(storage.app) };
    caller = createServiceCaller({ ...CALLS, contact, connectionsMax: 4, callsMax: 10, timeoutMs: 60_000 });
    for (const node of [NODE, EXTERNAL]) await store.addNode(service, { node, capacity: 1 });
    ana = await addAccount(store, 1);
    email = `${ana.uid}@${accountsHost}`;
    calls = 0;
  });
  afterEach(async () => {
    await caller.close();
    await Promise.all([storage.close(), opened.close()]);
  });

  const connect = async () => {
    calls += 1;
    return createStorageClient(caller);
  };
  /** Runs three new dbwriters at a later time, until every job has finished a run. */
  const runAfter = async (ms: number, changes: Partial<CleanupOptions> = {}) => {
    const polls = new Map<string, number>();
    const takeFeed: Store['takeFeed'] = async (reader, request) => {
      const lease = await store.takeFeed(reader, request);
      if (lease !== undefined && request.cursor === undefined) polls.set(reader, (polls.get(reader) ?? 0) + 1);
      return lease;
    };
    const options: CleanupOptions = {
      store: Object.create(store, { takeFeed: { value: takeFeed } }),
      accountOf: createAccountLookup(store, accountsHost),
      storage: connect,
      node: NODE,
      now: () => Date.now() + ms,
      log: SILENT,
      intervalMs: 10,
      ...changes,
    };
    const stops = [1, 2, 3].map(() => startCleanup(options));
    const isDone = () => [...polls.values()].filter((count) => count > 1).length === 3;
    await until('the jobs', isDone).finally(() => Promise.all(stops.map((stop) => stop())));
  };
  const upload = async (uid: number) =>
    (await storage.user(uid, { valid_at: 1 })('PUT', '/storage/tabs/a', { body: { payload: 'x' } })).status;
  const newUid = async (node = NODE) => {
    const uid = await assignUser(store, email, { node });
    await upload(uid);
    return uid;
  };
  const haveData = (...uids: number[]) =>
    Promise.all(uids.map(async (uid) => (await storage.admin.usageOf(uid)).size > 0));
  const deleteAna = async () => {
    await deleteAccount(store, ana);
    await store.retireUser(email);
  };
  const reset = (lost: boolean) =>
    createNodeCommands({ store, accountsHost, now: Date.now }).resetNode({ service, node: NODE, lost });

  test('old uids are swept once, the last is purged after a week, and the current one stays', async () => {
    const uids = [await newUid(), await newUid(), await newUid()];
    await runAfter(HOUR_MS);
    expect(await Promise.all(uids.map(upload))).toEqual([401, 401, 200]);
    await runAfter(6.9 * DAY_MS);
    expect([calls, await haveData(...uids)]).toEqual([2, [false, true, true]]);
    await runAfter(8 * DAY_MS);
    expect([calls, await haveData(...uids)]).toEqual([3, [false, false, true]]);
  });

  test("a deleted account's data is deleted after an outage, which is counted", async () => {
    const uids = [await newUid(), await newUid()];
    await deleteAna();
    metricsOf(SILENT).take();
    await runAfter(HOUR_MS, { storage: () => Promise.reject(new Error('down')) });
    expect(metricsOf(SILENT).take()['sync.cleanupFailures']).toBeGreaterThan(0);
    await runAfter(2 * HOUR_MS);
    expect(await haveData(...uids)).toEqual([false, false]);
  });

  test('purged data that a restore brings back is deleted again, and external data stays queued', async () => {
    const external = await newUid(EXTERNAL);
    const uid = await newUid();
    await deleteAna();
    await runAfter(43 * DAY_MS);
    storage.database.exec('DELETE FROM revokedUsers');
    expect(await upload(uid)).toBe(200);
    await runAfter(46 * DAY_MS);
    expect(await haveData(external, uid)).toEqual([true, false]);
    const queued = await store.leftData(service, { leftBefore: Date.now() + HOUR_MS, rowsMax: 10 });
    expect(queued.map((entry) => entry.uid)).toEqual([external]);
  });

  test('the jobs pause while the node is marked as down', async () => {
    const uid = await newUid();
    await deleteAna();
    await store.updateNode(service, { node: NODE, down: true });
    await runAfter(46 * DAY_MS);
    expect(calls).toBe(0);
    await store.updateNode(service, { node: NODE, down: false });
    await runAfter(47 * DAY_MS);
    expect(await haveData(uid)).toEqual([false]);
  });

  test.each([
    ['the same full node', false, NODE],
    ['another node if theirs is lost', true, EXTERNAL],
  ])('a reset gives users a new uid on %s', async (_name, lost, node) => {
    const uid = await newUid();
    await store.updateNode(service, { node: EXTERNAL, closed: !lost });
    await reset(lost);
    const clientState = (await findUser(store, email))?.clientState ?? '';
    const claims = { generation: String(ana.generation), keysChangedAt: String(ana.keysChangedAt), clientState };
    await createAssignmentCommands(store).settleUser({ service, email, newUsers: false, ...claims });
    const user = await findUser(store, email);
    expect(user).toMatchObject({ node, hasNode: true });
    expect(user?.uid).not.toBe(uid);
  });

  test('after a reset, a user without a new uid can still delete data and revoke tokens', async () => {
    const uid = await newUid();
    await reset(false);
    const syncData = createSyncData({ reader: store, storage: connect, accountsHost });
    await syncData.revokeTokens(ana.uid, Date.now());
    expect([await syncData.delete(ana.uid), await haveData(uid), await upload(uid)]).toEqual([true, [false], 401]);
  });
}
