/** Tests on every store that users and their storage node are renamed when the server's host name changes. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { RETIRED_GENERATION } from '../../../app/domain/assignments/decide-user.ts';
import { switchUser } from '../../../app/services/dbwriter/assignments/switch-user.ts';
import type { CassandraClient } from '../../../app/storage/cassandra/client.ts';
import { moveNode } from '../../../app/storage/move-node.ts';
import { moveUsers } from '../../../app/storage/move-users.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import { forWholeAccount } from '../../../app/storage/revoke-credentials.ts';
import {
  addAccount,
  assignUser,
  deleteAccount,
  EMPTY_STORES,
  findUser,
  type OpenedStore,
  setPassword,
} from '../../support/stores.ts';
import { memoryCluster, storeOver } from './cassandra/test-store.ts';
import { CREATED_AT } from './records.ts';
import { openTemporary } from './sql/temporary.ts';

const service = 'sync-1.5';
const A = 'a.example';
const B = 'b.example:8443';
const C = 'c.example';
const nodeAt = (host: string) => `https://${host}`;

/** When each uid was last written to; 0: it has only what a client writes at sign-in; missing: it has no records. */
let written: Map<number, number>;
beforeEach(() => {
  written = new Map();
});

async function moveTo(store: Store, host: string, hostsBefore: readonly string[]) {
  const to = nodeAt(host);
  const before = hostsBefore.map(nodeAt);
  await moveNode(store, { to, addresses: before.includes(to) ? before : [to, ...before] });
  const activityOf = ({ uid }: { uid: number }) => ({ hasRecords: written.has(uid), writtenAt: written.get(uid) ?? 0 });
  return moveUsers({ store, host, foreignHosts: ['loadtest.local'], activityOf });
}

async function leftData(store: Store) {
  const left = await store.leftData(service, { leftBefore: Date.now() + 60_000, rowsMax: 100 });
  return left.map(({ email, uid, node }) => ({ email, uid, node }));
}

describe.each(EMPTY_STORES)('%s', (_name, open) => {
  let opened: OpenedStore;
  let store: Store;
  let ana: SealedAccountRecord;
  const at = (host: string, suffix = '') => `${ana.uid}${suffix}@${host}`;
  const uidAt = async (host: string, suffix = '') => (await findUser(store, at(host, suffix)))?.uid;
  /** Syncs as an earlier release did: under the host and at the node of the day. */
  const syncAt = async (host: string, writtenAt: number | undefined, keysAt = CREATED_AT) => {
    await store.addNode(service, { node: nodeAt(host), capacity: 100 });
    const uid = await assignUser(store, at(host), { node: nodeAt(host), keysAt });
    if (writtenAt !== undefined) written.set(uid, writtenAt);
    return uid;
  };
  beforeEach(async () => {
    opened = await open();
    ({ store } = opened);
    ana = await addAccount(store, 1);
  });
  afterEach(() => opened.close());

  test('uids, left data and the settings of the node follow several moves, and back', async () => {
    const replaced = await syncAt(A, 1);
    const uid = await syncAt(A, 2);
    const thunderbird = await assignUser(store, at(A, ':thunderbird'), { node: nodeAt(A) });
    await store.updateNode(service, { node: nodeAt(A), capacity: 7, closed: true, down: true });
    for (const [from, to] of [
      [A, B],
      [B, C],
      [C, A],
    ] as const) {
      expect(await moveTo(store, to, [from])).toEqual({ formerHosts: [from], renamed: 2, kept: [] });
      const node = nodeAt(to);
      expect(await findUser(store, at(to))).toMatchObject({ uid, node, hasNode: true });
      expect([await uidAt(to, ':thunderbird'), await uidAt(from)]).toEqual([thunderbird, undefined]);
      expect(await store.nodesOf(service)).toMatchObject([{ node, capacity: 7, load: 2, closed: true, down: true }]);
      expect(await leftData(store)).toEqual([{ email: at(to), uid: replaced, node }]);
    }
  });

  test('other nodes, and the users of other issuers, keep their names', async () => {
    const other = 'https://storage.example';
    await store.addNode(service, { node: other, capacity: 5 });
    await store.addNode(service, { node: nodeAt(A), capacity: 5 });
    const uid = await assignUser(store, at(A), { node: other });
    await assignUser(store, at('loadtest.local'), { node: nodeAt(A) });
    await moveTo(store, B, [A]);
    expect(await findUser(store, at(B))).toMatchObject({ uid, node: other, hasNode: true });
    expect(await findUser(store, at('loadtest.local'))).toMatchObject({
      node: nodeAt(B),
      generation: BigInt(CREATED_AT),
    });
  });

  test('a revocation of a node concerns the same users after nodes are merged', async () => {
    await syncAt(A, 1);
    const bob = `${(await addAccount(store, 2)).uid}@`;
    await store.addNode(service, { node: nodeAt(B), capacity: 100 });
    await assignUser(store, bob + B, { node: nodeAt(B) });
    await store.updateNode(service, { node: nodeAt(B), revokedAt: Date.now() + 5000 });
    await moveTo(store, B, [A, B]);
    const haveNodes = async (host: string) => [
      (await findUser(store, at(host)))?.hasNode,
      (await findUser(store, bob + host))?.hasNode,
    ];
    expect(await haveNodes(B)).toEqual([true, false]);
    await moveTo(store, C, [B]);
    expect(await haveNodes(C)).toEqual([true, false]);
  });

  describe('with data that an earlier release split by name', () => {
    test('the set written last stays in use, the other is kept from the purge, also over further moves', async () => {
      const first = await syncAt(A, 1);
      const second = await syncAt(B, 2);
      for (const [to, before] of [
        [B, [A, B]],
        [B, [B]],
        [A, [B]],
      ] as const) {
        expect((await moveTo(store, to, before)).kept).toEqual([{ user: at(to), number: 1 }]);
        expect([await uidAt(to), await uidAt(to, ':kept1')]).toEqual([second, first]);
        expect(await leftData(store)).toEqual([]);
      }
    });

    test('the settings of the node that was in use last apply', async () => {
      await syncAt(A, 1);
      await syncAt(B, 2);
      await store.updateNode(service, { node: nodeAt(A), closed: true });
      await store.updateNode(service, { node: nodeAt(B), capacity: 9 });
      await moveTo(store, A, [A, B]);
      expect(await store.nodesOf(service)).toMatchObject([{ node: nodeAt(A), capacity: 9, closed: false, load: 2 }]);
    });

    test.each([
      ['no records', undefined, 0],
      ['only what a client writes at sign-in', 0, 1],
    ])('a user who has %s under the new name gets the old data back', async (_what, writtenAt, keptSets) => {
      const uid = await syncAt(A, 1);
      await syncAt(B, writtenAt);
      expect((await moveTo(store, B, [A, B])).kept).toHaveLength(keptSets);
      expect(await findUser(store, at(B))).toMatchObject({ uid, node: nodeAt(B), hasNode: true });
    });

    test('a set from before a password reset is kept, and cannot be switched to', async () => {
      const old = await syncAt(A, 1);
      await setPassword(store, ana, { generation: CREATED_AT + 9, isReset: true });
      const uid = await syncAt(B, undefined, CREATED_AT + 9);
      await moveTo(store, B, [A, B]);
      expect(await switchUser(store, { service, email: at(B), set: 1 })).toEqual({ outcome: 'older-keys' });
      expect([await uidAt(B), await uidAt(B, ':kept1'), await leftData(store)]).toEqual([uid, old, []]);
    });

    test('a password change and a deletion that the old name missed are applied', async () => {
      await syncAt(A, 1);
      const bob = await addAccount(store, 2);
      const uid = await assignUser(store, `${bob.uid}@${A}`, { node: nodeAt(A) });
      await setPassword(store, ana, { generation: CREATED_AT + 9 });
      await deleteAccount(store, bob);
      await moveTo(store, B, [A]);
      expect((await findUser(store, at(B)))?.generation).toBe(BigInt(CREATED_AT + 8));
      expect(await leftData(store)).toEqual([{ email: `${bob.uid}@${B}`, uid, node: nodeAt(B) }]);
    });

    test('a user who was retired under the new name stays retired', async () => {
      await syncAt(A, 1);
      await syncAt(B, undefined);
      await store.retireUser(at(B));
      await moveTo(store, B, [A, B]);
      expect((await findUser(store, at(B)))?.generation).toBe(RETIRED_GENERATION);
      expect(await switchUser(store, { service, email: at(B), set: 1 })).toEqual({ outcome: 'retired-user' });
    });

    test('switch exchanges two sets and back, and old passwords stay rejected', async () => {
      const first = await syncAt(A, 1);
      const second = await syncAt(B, 2);
      const third = await syncAt(C, 3);
      await moveTo(store, C, [A, B, C]);
      await setPassword(store, ana, { generation: CREATED_AT + 9 });
      const uids = async () => [await uidAt(C), await uidAt(C, ':kept1'), await uidAt(C, ':kept2')];
      expect(await switchUser(store, { service, email: at(C), set: 2 })).toEqual({ outcome: 'switched', uid: first });
      expect(await uids()).toEqual([first, second, third]);
      expect((await findUser(store, at(C)))?.generation).toBe(BigInt(CREATED_AT + 8));
      await switchUser(store, { service, email: at(C), set: 2 });
      expect([await uids(), await leftData(store)]).toEqual([[third, second, first], []]);
      expect(await switchUser(store, { service, email: at(C), set: 3 })).toEqual({ outcome: 'no-kept-data' });
    });

    test('deleting the account hands all sets to the purge', async () => {
      const uids = [await syncAt(A, 1), await syncAt(B, 2), await syncAt(C, 3)];
      await moveTo(store, C, [A, B, C]);
      await forWholeAccount(store).retireUser(at(C));
      expect((await leftData(store)).map(({ uid }) => uid).sort()).toEqual(uids);
      expect((await moveTo(store, C, [C])).kept).toEqual([]);
    });
  });
});

/** Makes all calls of the named methods fail once `calls.left` is used up, as for a process that was killed. */
function dying<Target extends object>(target: Target, calls: { left: number }, names?: readonly string[]): Target {
  return new Proxy(target, {
    get: (_target, name) => {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function' || names?.includes(String(name)) === false) return value;
      return (...parameters: unknown[]) => {
        calls.left -= 1;
        return calls.left < 0 ? Promise.reject(new Error('killed')) : value(...parameters);
      };
    },
  });
}

type Killable = OpenedStore & { readonly doomed: Store };

describe.each<[string, (calls: { left: number }) => Promise<Killable>]>([
  [
    'SQLite, after each transaction',
    async (calls) => {
      const opened = await openTemporary();
      const writes = ['addNode', 'updateNode', 'moveNodeUsers', 'recountNodes', 'removeNode', 'renameUsers'];
      return { ...opened, doomed: dying(opened.store, calls, [...writes, 'endOlderCredentials']) };
    },
  ],
  [
    'the model of Cassandra, after each write',
    async (calls) => {
      const ring = memoryCluster();
      const client: CassandraClient = dying(ring.client, calls, ['write', 'executeSerial']);
      return { ...storeOver(ring), doomed: storeOver(ring, { client }).store };
    },
  ],
])('a move that is killed on %s', (_name, open) => {
  test.each([A, B, C])(
    'is completed by the next start, at %s',
    async (next) => {
      let kills = 0;
      for (let isKilled = true; isKilled; kills += 1) {
        const { store, doomed, close } = await open({ left: kills });
        const { uid: account } = await addAccount(store, 1);
        const uids: number[] = [];
        for (const host of [A, B, B]) {
          await store.addNode(service, { node: nodeAt(host), capacity: 100 });
          uids.push(await assignUser(store, `${account}@${host}`, { node: nodeAt(host) }));
        }
        written = new Map(uids.map((uid, index) => [uid, index + 1]));
        await store.updateNode(service, { node: nodeAt(B), capacity: 7, closed: true });
        isKilled = await moveTo(doomed, C, [A, B]).then(
          () => false,
          () => true,
        );
        await moveTo(store, next, [C, A, B]);
        const node = nodeAt(next);
        expect(await store.nodesOf(service)).toMatchObject([{ node, capacity: 7, closed: true, load: 2 }]);
        expect(await findUser(store, `${account}@${next}`)).toMatchObject({ uid: uids[2], node, hasNode: true });
        expect(await findUser(store, `${account}:kept1@${next}`)).toMatchObject({ uid: uids[0], node, hasNode: true });
        expect(await leftData(store)).toMatchObject([{ uid: uids[1], node }]);
        await close();
      }
      expect(kills).toBeGreaterThan(10);
    },
    60_000,
  );
});
