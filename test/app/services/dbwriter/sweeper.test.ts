/** A new uid never brings an account more space on the box's own storage service. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { createAccountLookup } from '../../../../app/services/dbwriter/assignments/accounts.ts';
import { type Sweeper, startSweeper } from '../../../../app/services/dbwriter/assignments/sweeper.ts';
import type { StorageClient, StorageUser } from '../../../../app/services/syncstorage/client.ts';
import type { Store } from '../../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { until } from '../../../../tools/waiting.ts';
import { addAccount, assignUser, deleteAccount, EMPTY_STORES, type OpenedStore } from '../../../support/stores.ts';

const service = 'sync-1.5';
const OWN = 'https://own.example';
const OTHER = 'https://other.example';

describe.each(EMPTY_STORES)('%s', (_name, open) => {
  let opened: OpenedStore;
  let store: Store;
  let ana: SealedAccountRecord;
  let email: string;
  let sweeper: Sweeper;
  let storage: { revoked: Set<number>; deleted: Set<number>; deletedByUser: Set<number>; isDown: boolean };
  let foreignUids: number[];
  let aheadMs: number;
  let warnings: string[];

  const noting = (what: 'revoked' | 'deleted') => async (users: readonly StorageUser[]) => {
    if (storage.isDown) throw new Error('down');
    for (const { uid } of users) storage[what].add(uid);
    return true;
  };
  const client: StorageClient = {
    usage: async () => ({}),
    lastUpload: async () => null,
    ownership: async () => ({ owned: [], foreignUids }),
    takeConflicts: async () => [],
    deleteDataByUser: (users) => {
      for (const { uid } of users) storage.deletedByUser.add(uid);
      return noting('deleted')(users);
    },
    forgetAccount: async () => undefined,
    revokeTokens: async () => true,
    signOut: async () => undefined,
    revoke: noting('revoked'),
    deleteData: noting('deleted'),
  };
  const start = () =>
    startSweeper({
      store,
      accountOf: createAccountLookup(store, 'accounts.example'),
      storage: async () => client,
      node: OWN,
      now: () => Date.now() + aheadMs,
      log: pino({}, { write: (line: string) => void warnings.push(JSON.parse(line).msg) }),
    });
  beforeEach(async () => {
    opened = await open();
    ({ store } = opened);
    for (const node of [OWN, OTHER]) await store.addNode(service, { node, capacity: 10 });
    ana = await addAccount(store, 1);
    email = `${ana.uid}@accounts.example`;
    storage = { revoked: new Set(), deleted: new Set(), deletedByUser: new Set(), isDown: false };
    foreignUids = [];
    aheadMs = 0;
    warnings = [];
    sweeper = start();
  });
  afterEach(async () => {
    await sweeper.stop();
    await opened.close();
  });

  const newUid = (node = OWN) => assignUser(store, email, { node });
  const expectSwept = async (expected: { revoked: number[]; deleted: number[] }) => {
    await sweeper.sweep();
    const isDone = async () =>
      storage.revoked.size >= expected.revoked.length && storage.deleted.size >= expected.deleted.length;
    await until('the sweep', isDone, { timeoutMs: 10_000, intervalMs: 10 });
    expect({ revoked: [...storage.revoked], deleted: [...storage.deleted] }).toEqual(expected);
  };

  test('after the clock was set back, uids are still revoked, and the last one is still kept', async () => {
    const first = await newUid();
    const second = await newUid();
    const third = await newUid();
    aheadMs = 3_600_000;
    await expectSwept({ revoked: [first, second], deleted: [first] });
    aheadMs = -3_600_000;
    await expectSwept({ revoked: [first, second], deleted: [first] });
    await newUid();
    await expectSwept({ revoked: [first, second, third], deleted: [first, second] });
  });

  test('all left uids are revoked, and all but the last one deleted, however long ago they were left', async () => {
    const first = await newUid();
    const second = await newUid();
    await expectSwept({ revoked: [first], deleted: [] });
    aheadMs = 3_600_000;
    await expectSwept({ revoked: [first], deleted: [] });
    await newUid();
    await expectSwept({ revoked: [first, second], deleted: [first] });
    expect([...storage.deletedByUser]).toEqual([]);
  });

  test("an account's deletion is not recorded for a uid that has another owner", async () => {
    const uids = [await newUid(), await newUid()];
    foreignUids = uids.slice(0, 1);
    await deleteAccount(store, ana);
    await store.retireUser(email);
    await expectSwept({ revoked: uids, deleted: uids });
    expect([...storage.deletedByUser]).toEqual(uids.slice(1));
  });

  test('all data of a deleted account are deleted, and stay listed for the purge', async () => {
    const uids = [await newUid(), await newUid()];
    await expectSwept({ revoked: uids.slice(0, 1), deleted: [] });
    await deleteAccount(store, ana);
    await store.retireUser(email);
    await expectSwept({ revoked: uids, deleted: uids });
    expect([...storage.deletedByUser]).toEqual(uids);
    expect(await store.leftData(service, { leftBefore: Date.now() + 60_000, rowsMax: 10 })).toHaveLength(2);
  });

  test('uids of other nodes are left to the purge, and so are the data of a user whom the operator retired', async () => {
    await newUid(OTHER);
    const uid = await newUid();
    await store.retireUser(email);
    await expectSwept({ revoked: [uid], deleted: [] });
  });

  test('an outage of the storage service is logged, and made up for after a restart', async () => {
    storage.isDown = true;
    const first = await newUid();
    const second = await newUid();
    await newUid();
    aheadMs = 120_000;
    await sweeper.sweep();
    await until('the warning', async () => warnings.length > 0, { timeoutMs: 10_000, intervalMs: 10 });
    await sweeper.stop();
    expect(warnings).toEqual(['the storage service cannot be told of replaced and deleted users; retrying']);
    storage.isDown = false;
    sweeper = start();
    await expectSwept({ revoked: [first, second], deleted: [first] });
  });
});
