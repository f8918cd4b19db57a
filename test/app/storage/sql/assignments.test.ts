/** Tests user assignments on SQLite: the conformance suite, plus the guarantees that transactions add. */

import { cp, rm } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { RETIRED_GENERATION } from '../../../../app/domain/assignments/decide-user.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { accountOf, CREATED_AT, passwordOf, REQUESTER } from '../records.ts';
import { openEmbedded, openTemporary, type TemporaryFile, temporaryFile } from './temporary.ts';

const SERVICE = 'sync-1.5';
const NODE = 'https://node.example.org';

describeAssignments('SQLite', openTemporary);

describe('in the same transaction as the account change', () => {
  let temporary: TemporaryFile;
  let store: Store;
  const account = accountOf(1);
  const user = { service: SERVICE, email: `${account.uid}@accounts.example` };
  const generation = async () => (await store.findUser(user)).user?.generation;
  beforeEach(async () => {
    temporary = await temporaryFile();
    store = openEmbedded(temporary.file);
    await store.createAccount(account, { replacesUid: undefined, events: [] });
    await store.addNode(SERVICE, { node: NODE, capacity: 10 });
    const claims = { generation: BigInt(CREATED_AT), keysChangedAt: 0n, clientState: 'aa' };
    await store.assignUser(user, { seen: undefined, claims });
  });
  afterEach(async () => {
    await store.close();
    await temporary.remove();
  });

  test('a password change revokes older credentials', async () => {
    const events = [
      { kind: 'passwordChange', uid: account.uid, at: CREATED_AT, details: { generation: CREATED_AT + 5 } } as const,
    ];
    await store.setPassword(account, { seenGeneration: CREATED_AT, password: passwordOf(1, CREATED_AT + 5), events });
    expect(await generation()).toBe(BigInt(CREATED_AT + 4));
    // This change is rejected, so its event must have no effect.
    const late = [
      { kind: 'passwordChange', uid: account.uid, at: CREATED_AT, details: { generation: CREATED_AT + 9 } } as const,
    ];
    await store.setPassword(account, {
      seenGeneration: CREATED_AT,
      password: passwordOf(1, CREATED_AT + 9),
      events: late,
    });
    expect(await generation()).toBe(BigInt(CREATED_AT + 4));
  });

  test('deleting an account retires its user', async () => {
    const events = [{ kind: 'delete', uid: account.uid, at: CREATED_AT, details: {} } as const];
    await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events });
    expect(await store.accountByUid(account.uid, REQUESTER)).toBeUndefined();
    expect(await generation()).toBe(RETIRED_GENERATION);
  });
});

test('does not reuse the uids of newer users after a backup is restored', async () => {
  const { file, remove } = await temporaryFile();
  let at = Date.now();
  const uidOf = async (name: string) => {
    const store = openEmbedded(file, { now: () => at });
    if (name === 'first') await store.addNode(SERVICE, { node: NODE, capacity: 10 });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    const user = { service: SERVICE, email: `${name}@a.example` };
    const assigned = await store.assignUser(user, { seen: undefined, claims });
    await store.close();
    return assigned.outcome === 'assigned' ? assigned.user.uid : assigned.outcome;
  };
  const first = await uidOf('first');
  await cp(file, `${file}.backup`);
  const forgotten = [await uidOf('second'), await uidOf('third')];
  for (const end of ['', '-wal', '-shm']) await rm(`${file}${end}`, { force: true });
  await cp(`${file}.backup`, file);
  at += 60_000;
  const uid = await uidOf('fourth');
  expect(typeof uid).toBe('number');
  expect([first, ...forgotten]).not.toContain(uid);
  await remove();
});

describe('capacity tracking', () => {
  test('stays exact across assigning, unassigning and purging', async () => {
    const { store, close } = await openTemporary();
    await store.addNode(SERVICE, { node: NODE, capacity: 1000 });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    await Promise.all(
      Array.from({ length: 100 }, (_, index) =>
        store.assignUser({ service: SERVICE, email: `${index}@a.example` }, { seen: undefined, claims }),
      ),
    );
    const load = async () => (await store.nodesOf(SERVICE)).map((node) => node.load);
    expect(await load()).toEqual([100]);
    await store.unassignNode(SERVICE, { node: NODE, after: undefined, usersMax: 30 });
    const left = await store.leftData(SERVICE, { leftBefore: Date.now() + 1, after: undefined, rowsMax: 100 });
    expect(left).toHaveLength(30);
    for (const data of left) await store.forgetData(SERVICE, data);
    for (const data of left) await store.forgetData(SERVICE, data);
    expect(await load()).toEqual([70]);
    await close();
  });

  test('releases a tenth of the capacity at a time until the node is full', async () => {
    const { store, close } = await openTemporary();
    await store.addNode(SERVICE, { node: NODE, capacity: 3 });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    const outcomes: string[] = [];
    for (const name of ['a', 'b', 'c', 'd']) {
      const user = { service: SERVICE, email: `${name}@a.example` };
      outcomes.push((await store.assignUser(user, { seen: undefined, claims })).outcome);
    }
    expect(outcomes).toEqual(['assigned', 'assigned', 'assigned', 'no-capacity']);
    await close();
  });
});

test("keeps a user's 100 newest purged rows, and every row that awaits its purge", async () => {
  const { file, remove } = await temporaryFile();
  const store = openEmbedded(file);
  await store.addNode(SERVICE, { node: NODE, capacity: 10 });
  const user = { service: SERVICE, email: 'ana@a.example' };
  for (let key = 1; key <= 110; key += 1) {
    const seen = (await store.findUser(user)).user;
    const claims = { generation: BigInt(key), keysChangedAt: BigInt(key), clientState: String(1000 + key) };
    await store.assignUser(user, { seen, claims });
    if (seen !== undefined && seen.generation > 1n) await store.forgetData(SERVICE, { uid: seen.uid, cursor: '' });
  }
  await store.close();
  const database = new DatabaseSync(file);
  const rows = database.prepare('SELECT generation FROM users ORDER BY generation').all();
  database.close();
  await remove();
  // The last two rows were not yet purged at the last change.
  expect(rows.map((row) => row['generation'])).toEqual([1, ...Array.from({ length: 102 }, (_, index) => 9 + index)]);
}, 60_000);
