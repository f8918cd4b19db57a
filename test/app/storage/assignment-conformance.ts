/** Conformance suite for user assignments and storage nodes, including concurrent callers. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { RETIRED_GENERATION, type UserClaims } from '../../../app/domain/assignments/decide-user.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import type { Assignment, AssignmentStore, ServiceUser } from '../../../app/storage/assignment-ports.ts';
import { countOutcomes, racing } from './store-conformance.ts';
import { type SuiteOptions, sequentialTest } from './suite.ts';

interface OpenedAssignments {
  readonly store: AssignmentStore;
  close(): Promise<void>;
}

const SERVICE = 'sync-1.5';
const REQUESTER = { clientAddress: '192.0.2.1' };

let count = 0;

export function describeAssignments(
  name: string,
  open: () => Promise<OpenedAssignments>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  describe(`${name}: assignments`, () => {
    let opened: OpenedAssignments;
    let store: AssignmentStore;
    /** Tests may share a store, so each uses unique users and nodes, and closes all other nodes. */
    let nodes: readonly string[];
    beforeEach(async () => {
      opened = await open();
      ({ store } = opened);
      count += 1;
      nodes = [1, 2].map((number) => `https://node${number}.test${count}-${process.pid}.example.org`);
      for (const { node } of await store.nodesOf(SERVICE)) await store.updateNode(SERVICE, { node, closed: true });
      for (const node of nodes) expect(await store.addNode(SERVICE, { node, capacity: 100 })).toBe('added');
    });
    afterEach(() => opened.close());

    const newUser = (): ServiceUser => {
      count += 1;
      return { service: SERVICE, email: `user${count}-${process.pid}@accounts.example` };
    };
    const claims = (generation: number, clientState = 'aa'): UserClaims => {
      return { generation: BigInt(generation), keysChangedAt: BigInt(generation), clientState };
    };
    const confirmed = async (user: ServiceUser) => (await store.confirmedUser(user, REQUESTER)).user;
    const known = async (user: ServiceUser): Promise<Assignment> => {
      const found = await confirmed(user);
      if (found === undefined) throw new Error(`${user.email} is not known`);
      return found;
    };
    const assign = async (user: ServiceUser, userClaims = claims(10)): Promise<Assignment> => {
      const assigned = await store.assignUser(user, { seen: await confirmed(user), claims: userClaims });
      if (assigned.outcome !== 'assigned') throw new Error(`${user.email} got ${assigned.outcome}`);
      return assigned.user;
    };

    it('returns no pattern and no user for an unknown service', async () => {
      expect(await store.findUser({ ...newUser(), service: 'none-1' })).toEqual({
        pattern: undefined,
        user: undefined,
      });
      expect(await store.findUser(newUser())).toEqual({ pattern: '{node}/1.5/{uid}', user: undefined });
    });

    it('assigns a node to a new user and stores the assignment', async () => {
      const user = newUser();
      const assigned = await assign(user);
      expect(assigned).toMatchObject({ ...claims(10), hasNode: true, oldClientStates: [] });
      expect(nodes).toContain(assigned.node);
      expect(assigned.uid).toBeGreaterThan(0);
      // Storage nodes on MySQL do not support larger uids.
      expect(assigned.uid).toBeLessThan(2 ** 31);
      expect(await known(user)).toEqual(assigned);
    });

    test('assigns exactly one of ten concurrent first sign-ins', async () => {
      const user = newUser();
      const results = await racing(() => store.assignUser(user, { seen: undefined, claims: claims(10) }));
      expect(countOutcomes(results.map(({ outcome }) => outcome))).toEqual({ assigned: 1, moved: 9 });
      const won = results.find((result) => result.outcome === 'assigned');
      expect(await confirmed(user)).toEqual(won?.outcome === 'assigned' ? won.user : 'nobody');
    });

    test('assigns no uid below a minimum, also if it has reserved lower ones', async () => {
      const minUid = (await assign(newUser())).uid + 1000;
      const result = await store.assignUser(newUser(), { seen: undefined, claims: claims(1), minUid });
      expect(result.outcome === 'assigned' && result.user.uid).toBeGreaterThanOrEqual(minUid);
    });

    test('gives users unique uids and spreads them across nodes', async () => {
      // The node is chosen at random. Ten users would occasionally all get the same one, so use thirty.
      const assigned = [];
      for (let round = 0; round < 3; round += 1) assigned.push(...(await racing(() => assign(newUser()))));
      expect(new Set(assigned.map(({ uid }) => uid)).size).toBe(assigned.length);
      expect(new Set(assigned.map(({ node }) => node)).size).toBe(2);
    });

    test('gives new users to a much fuller node too', async () => {
      const [fuller = '', emptier = ''] = nodes;
      for (const node of nodes) await store.updateNode(SERVICE, { node, capacity: 999_999_999 });
      await store.updateNode(SERVICE, { node: emptier, closed: true });
      for (let round = 0; round < 3; round += 1) await racing(() => assign(newUser()));
      await store.updateNode(SERVICE, { node: emptier, closed: false });
      const assigned = [];
      for (let round = 0; round < 3; round += 1) assigned.push(...(await racing(() => assign(newUser()))));
      expect(new Set(assigned.map(({ node }) => node))).toEqual(new Set([fuller, emptier]));
    });

    test('never exceeds node capacity under concurrent sign-ins', async () => {
      for (const node of nodes) await store.updateNode(SERVICE, { node, capacity: 4 });
      const results = await racing(() => store.assignUser(newUser(), { seen: undefined, claims: claims(1) }));
      expect(countOutcomes(results.map(({ outcome }) => outcome))).toEqual({ assigned: 8, 'no-capacity': 2 });
    });

    it('lets users change keys on a full node, without freeing slots when they lose a race', async () => {
      const [node = '', other = ''] = nodes;
      await store.updateNode(SERVICE, { node: other, closed: true });
      await store.updateNode(SERVICE, { node, capacity: 2 });
      const users = [newUser(), newUser()];
      for (const user of users) await assign(user);
      for (const user of users) {
        const seen = await known(user);
        const results = await racing(() => store.assignUser(user, { seen, claims: claims(11, 'bb') }));
        expect(countOutcomes(results.map(({ outcome }) => outcome))).toEqual({ assigned: 1, moved: 9 });
        expect(await known(user)).toMatchObject({ node, clientState: 'bb' });
      }
      const late = await racing(() => store.assignUser(newUser(), { seen: undefined, claims: claims(1) }));
      expect(countOutcomes(late.map(({ outcome }) => outcome))).toEqual({ 'no-capacity': 10 });
    });

    it('frees the slot of an unassigned, retired or moved user before the purge', async () => {
      const [node = '', other = ''] = nodes;
      await store.updateNode(SERVICE, { node: other, closed: true });
      await store.updateNode(SERVICE, { node, capacity: 3 });
      const users = [newUser(), newUser(), newUser()] as const;
      for (const user of users) await assign(user);
      const [moved, retired, pinned] = users;
      const signInNewUser = async () =>
        (await store.assignUser(newUser(), { seen: undefined, claims: claims(1) })).outcome;
      expect(await signInNewUser()).toBe('no-capacity');
      await store.unassignUser(moved);
      await store.retireUser(retired.email);
      await store.assignUser(pinned, { seen: await confirmed(pinned), claims: claims(10), node: other });
      // Repeated calls must not free a slot twice.
      await store.unassignUser(moved);
      await store.retireUser(retired.email);
      expect([await signInNewUser(), await signInNewUser(), await signInNewUser(), await signInNewUser()]).toEqual([
        'assigned',
        'assigned',
        'assigned',
        'no-capacity',
      ]);
      expect((await store.nodesOf(SERVICE)).find((one) => one.node === node)?.load).toBe(3);
    });

    it('reserves the slots of a full, revoked node for its existing users', async () => {
      const [node = '', other = ''] = nodes;
      await store.updateNode(SERVICE, { node: other, closed: true });
      await store.updateNode(SERVICE, { node, capacity: 3 });
      const users = [newUser(), newUser(), newUser()];
      for (const user of users) await assign(user);
      await store.updateNode(SERVICE, { node, revokedAt: Date.now() + HOUR_MS });
      for (const user of users) {
        const late = await store.assignUser(newUser(), { seen: undefined, claims: claims(1) });
        expect(late.outcome).toBe('no-capacity');
        const before = await known(user);
        const after = await assign(user);
        expect([before.hasNode, after.hasNode, after.node]).toEqual([false, true, node]);
        expect(after.uid).not.toBe(before.uid);
      }
    });

    it('includes unpurged former users when recounting a single node', async () => {
      const [node = '', other = ''] = nodes;
      await store.updateNode(SERVICE, { node: other, closed: true });
      const users = [newUser(), newUser()];
      for (const user of users) await assign(user);
      await store.unassignUser(users[0] ?? newUser());
      const load = async () => (await store.nodesOf(SERVICE)).find((one) => one.node === node)?.load;
      await store.recountNodes({ service: SERVICE, node });
      expect(await load()).toBe(2);
      await store.recountNodes({ service: SERVICE });
      expect(await load()).toBe(1);
    });

    it('assigns no new users to a closed or down node', async () => {
      await store.updateNode(SERVICE, { node: String(nodes[0]), closed: true });
      expect((await assign(newUser())).node).toBe(nodes[1]);
      await store.updateNode(SERVICE, { node: String(nodes[0]), closed: false });
      await store.updateNode(SERVICE, { node: String(nodes[1]), down: true });
      expect((await assign(newUser())).node).toBe(nodes[0]);
    });

    test('applies exactly one of several concurrent generation updates', async () => {
      const user = newUser();
      const seen = await assign(user);
      const results = await racing((index) => store.raiseUser(user, { seen, claims: claims(11 + index) }));
      expect(countOutcomes(results)).toEqual({ raised: 1, moved: 9 });
      const raised = await known(user);
      expect(raised).toMatchObject({ uid: seen.uid, node: seen.node });
      expect(raised.generation).toBe(11n + BigInt(results.indexOf('raised')));
    });

    it('assigns a new uid on the same node for a new client state, and records the old state', async () => {
      const user = newUser();
      const first = await assign(user);
      const second = await assign(user, claims(11, 'bb'));
      expect(second).toMatchObject({ node: first.node, clientState: 'bb', oldClientStates: ['aa'] });
      expect(second.uid).not.toBe(first.uid);
      const third = await assign(user, claims(12, 'cc'));
      expect([...third.oldClientStates].sort()).toEqual(['aa', 'bb']);
      expect(await known(user)).toEqual(third);
    });

    it('revoking a node invalidates its existing assignments but not later ones', async () => {
      const users = [newUser(), newUser(), newUser()];
      for (const user of users) await assign(user);
      for (const node of nodes) await store.updateNode(SERVICE, { node, revokedAt: Date.now() + HOUR_MS });
      for (const user of users) expect(await known(user)).toMatchObject({ hasNode: false });
      const [user = newUser()] = users;
      expect(await assign(user)).toMatchObject({ hasNode: true });
      expect(await known(user)).toMatchObject({ hasNode: true });
    });

    it('removing a node invalidates its assignments, even if the URL is added again', async () => {
      const user = newUser();
      const { node } = await assign(user);
      expect(await store.removeNode(SERVICE, node)).toBe('removed');
      expect(await store.removeNode(SERVICE, node)).toBe('unknown-node');
      expect(await known(user)).toMatchObject({ hasNode: false });
      await store.addNode(SERVICE, { node, capacity: 100 });
      expect(await known(user)).toMatchObject({ hasNode: false });
    });

    it('pins a user to a given node, even a full one', async () => {
      const user = newUser();
      const { node } = await assign(user);
      const other = String(nodes.find((one) => one !== node));
      await store.updateNode(SERVICE, { node: other, capacity: 1 });
      for (const pinned of [user, newUser(), newUser()]) {
        const options = { seen: await confirmed(pinned), claims: claims(10), node: other };
        expect(await store.assignUser(pinned, options)).toMatchObject({ outcome: 'assigned', user: { node: other } });
      }
      const nowhere = { seen: await confirmed(user), claims: claims(10), node: 'https://no.example.org' };
      expect(await store.assignUser(user, nowhere)).toEqual({ outcome: 'unknown-node' });
    });

    it('retires a user permanently, with a generation above 2^53', async () => {
      const user = newUser();
      await assign(user);
      for (const _time of ['first', 'again']) expect(await store.retireUser(user.email)).toBe('retired');
      expect(await known(user)).toMatchObject({ generation: RETIRED_GENERATION, hasNode: true });
      await store.endOlderCredentials(user.email, { generation: 99 });
      expect(await known(user)).toMatchObject({ generation: RETIRED_GENERATION });
      expect(await store.unassignUser(user)).toBe('unknown-user');
    });

    it('retiring an unknown user has no effect', async () => {
      const user = newUser();
      expect(await store.retireUser(user.email)).toBe('unknown-user');
      expect(await confirmed(user)).toBeUndefined();
    });

    it('revokes credentials below a generation, and never lowers the generation', async () => {
      const user = newUser();
      await assign(user);
      await store.endOlderCredentials(user.email, { generation: 99 });
      expect(await known(user)).toMatchObject({ generation: 98n, hasNode: true });
      await store.endOlderCredentials(user.email, { generation: 50 });
      expect(await known(user)).toMatchObject({ generation: 98n });
    });

    it('revokes the credentials of unassigned users too', async () => {
      const changed = newUser();
      const deleted = newUser();
      for (const user of [changed, deleted]) {
        await assign(user);
        expect(await store.unassignUser(user)).toBe('unassigned');
      }
      await store.endOlderCredentials(changed.email, { generation: 99 });
      expect(await known(changed)).toMatchObject({ generation: 98n, hasNode: false });
      await store.retireUser(deleted.email);
      expect(await known(deleted)).toMatchObject({ generation: RETIRED_GENERATION });
    });

    it('keeps the load correct after a duplicate purge and a recount', async () => {
      const users = [newUser(), newUser(), newUser()];
      const node = String(nodes[0]);
      await store.updateNode(SERVICE, { node: String(nodes[1]), closed: true });
      for (const user of users) await assign(user);
      await store.unassignUser(users[0] ?? newUser());
      const left = await store.leftData(SERVICE, {
        leftBefore: Date.now() + HOUR_MS,
        after: undefined,
        rowsMax: 1000,
      });
      const own = left.filter(({ email }) => email === users[0]?.email);
      for (const data of [...own, ...own]) await store.forgetData(SERVICE, data);
      await store.recountNodes({ service: SERVICE });
      expect((await store.nodesOf(SERVICE)).find((one) => one.node === node)?.load).toBe(2);
    });

    it('unassigns users individually or in pages', async () => {
      const users = Array.from({ length: 5 }, newUser);
      const node = String(nodes[0]);
      await store.updateNode(SERVICE, { node: String(nodes[1]), closed: true });
      for (const user of users) await assign(user);
      expect(await store.unassignUser(users[0] ?? newUser())).toBe('unassigned');
      expect(await store.unassignUser(newUser())).toBe('unknown-user');
      let unassigned: number = 0;
      let after: string | undefined;
      do {
        const part = await store.unassignNode(SERVICE, { node, after, usersMax: 2 });
        unassigned += part.unassigned;
        after = part.next;
      } while (after !== undefined);
      expect(unassigned).toBe(4);
      for (const user of users) expect(await known(user)).toMatchObject({ hasNode: false });
    });

    it('lists obsolete data by age, and removes purged entries', async () => {
      const user = newUser();
      const first = await assign(user);
      const second = await assign(user, claims(11, 'bb'));
      await store.retireUser(user.email);
      const listed = async (leftBefore: number) => {
        const data = await store.leftData(SERVICE, { leftBefore, after: undefined, rowsMax: 1000 });
        return data.filter(({ email }) => email === user.email);
      };
      expect(await listed(0)).toEqual([]);
      const data = await listed(Date.now() + HOUR_MS);
      expect(data.map(({ uid }) => uid).sort()).toEqual([first.uid, second.uid].sort());
      const old = data.find(({ uid }) => uid === first.uid);
      expect(old).toMatchObject({ node: first.node, isNodeDown: false, clientState: 'aa', keysChangedAt: 10n });
      for (const one of data) await store.forgetData(SERVICE, one);
      expect(await listed(Date.now() + HOUR_MS)).toEqual([]);
    });

    it('remembers retirement, credentials and old client states after a purge', async () => {
      const retired = newUser();
      const moved = newUser();
      await assign(retired);
      await store.retireUser(retired.email);
      await assign(moved);
      await assign(moved, claims(11, 'bb'));
      await store.unassignUser(moved);
      const left = { leftBefore: Date.now() + HOUR_MS, after: undefined, rowsMax: 1000 };
      for (const data of await store.leftData(SERVICE, left)) await store.forgetData(SERVICE, data);
      expect(await known(retired)).toMatchObject({ generation: RETIRED_GENERATION });
      expect(await known(moved)).toMatchObject({ ...claims(11, 'bb'), oldClientStates: ['aa'], hasNode: false });
      expect(await assign(moved, claims(11, 'bb'))).toMatchObject({ hasNode: true });
    });

    it('pages through the purge queue by cursor', async () => {
      const users = Array.from({ length: 5 }, newUser);
      for (const user of users) await assign(user);
      for (const user of users) await store.unassignUser(user);
      const found: string[] = [];
      let after: string | undefined;
      do {
        const options = { leftBefore: Date.now() + HOUR_MS, after, rowsMax: 2 };
        const part = await store.leftData(SERVICE, options);
        found.push(...part.map(({ email }) => email));
        after = part.at(-1)?.cursor;
      } while (after !== undefined);
      expect(found.filter((email) => users.some((user) => user.email === email)).sort()).toEqual(
        users.map(({ email }) => email).sort(),
      );
    });
  });
}
