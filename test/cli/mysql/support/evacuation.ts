/** A dbwriter on loopback with two registered storage nodes, and the evacuation case that runs on every store. */

import { randomUUID } from 'node:crypto';
import { expect } from '@jest/globals';
import { withDbwriters } from '../../../../app/cli/dbwriter-target.ts';
import { NODE_COMMANDS } from '../../../../app/dbwriter-protocol/table.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createNodeCommands } from '../../../../app/services/dbwriter/assignments/nodes.ts';
import { createDbwriterServer, defineCaller } from '../../../../app/services/dbwriter/server.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { type EvacuationEnds, evacuate, planEvacuation } from '../../../../cli/mysql/sync/evacuation.ts';
import { fixtureEnvironment } from '../../../fixtures/environments.ts';
import { SILENT } from '../../../support/store-fixture.ts';

const service = 'sync-1.5';
const secrets = { current: { id: 'operator-1', key: 'ef'.repeat(32) } };
/** Connections go to another port through `contact`. */
const url = 'http://127.0.0.1:1';

/** The store may be shared, so names are unique, and all other nodes get closed. */
export async function openEvacuation(store: Store, cleanup: AsyncDisposableStack) {
  const domain = `${randomUUID().slice(0, 8)}.example.org`;
  const lost = { url: `https://east.${domain}`, probe: async () => 'it responded with 503' };
  const survivor = { url: `https://west.${domain}`, probe: async () => undefined };
  for (const { node } of await store.nodesOf(service)) await store.updateNode(service, { node, closed: true });
  for (const node of [lost.url, survivor.url]) await store.addNode(service, { node, capacity: 999_999_999 });
  const commands = createNodeCommands({ store, accountsHost: domain, now: Date.now });
  const callers = { operator: defineCaller(NODE_COMMANDS, { commands, secrets }) };
  const app = createDbwriterServer({
    log: SILENT,
    callers,
    url,
    ping: () => store.ping(),
    writesMax: 10,
    now: Date.now,
    drainMs: 0,
  });
  await app.listen({ host: '127.0.0.1', port: 0 });
  cleanup.defer(() => app.close());
  const target = {
    data: '',
    dbwriter: url,
    operatorSecret: secrets,
    contact: { host: '127.0.0.1', port: listeningPort(app) },
  };
  const ends = { environment: fixtureEnvironment('prod'), region: 'us-west-2', lost, survivor };
  return {
    from: lost.url,
    to: survivor.url,
    plan: (changes: Partial<EvacuationEnds> = {}) =>
      withDbwriters(target, (writer) => planEvacuation(writer, { ...ends, ...changes })),
    move: (perSecond: number, printProgress: (moved: number) => void = () => undefined) =>
      withDbwriters(target, (writer) =>
        evacuate(writer, { from: lost.url, perSecond }, { printProgress, sleep: async () => undefined }),
      ),
    /** Returns a user's node and uid, which are assigned if necessary. */
    signIn: async (number: number) => {
      const user = { service, email: `user${number}@${domain}` };
      const seen = (await store.confirmedUser(user, { clientAddress: '192.0.2.1' })).user;
      if (seen?.hasNode) return { node: seen.node, uid: seen.uid };
      const assigned = await store.assignUser(user, {
        seen,
        claims: { generation: 1n, keysChangedAt: 1n, clientState: 'aa' },
      });
      if (assigned.outcome !== 'assigned') throw new Error(`${user.email} got ${assigned.outcome}`);
      return { node: assigned.user.node, uid: assigned.user.uid };
    },
  };
}

/** Spreads new users over both nodes, interrupts and resumes an evacuation, and reopens the node. */
export async function expectEvacuation(store: Store): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const { from, to, plan, move, signIn } = await openEvacuation(store, cleanup);
  const signInAll = async () => {
    const users = [];
    // The store chooses at random. A node then gets fewer than two users once in ten billion runs.
    for (let number = 0; number < 40; number += 1) users.push(await signIn(number));
    return users;
  };
  const before = await signInAll();
  expect(new Set(before.map(({ node }) => node))).toEqual(new Set([from, to]));
  expect(await plan()).toMatchObject({ from, to, lostNodeResponds: false });

  let movedFirst = 0;
  const interrupt = (moved: number) => {
    movedFirst = moved;
    if (moved > 0) throw new Error('interrupted');
  };
  await expect(move(1, interrupt)).rejects.toThrow('run the command again to resume');
  expect(await plan()).toMatchObject({ from, to });
  expect(await move(1000)).toBe(before.filter(({ node }) => node === from).length - movedFirst);
  expect((await store.nodesOf(service)).find(({ node }) => node === from)).toMatchObject({ closed: true, down: true });

  const after = await signInAll();
  expect(new Set(after.map(({ node }) => node))).toEqual(new Set([to]));
  const keptUids = after.filter(({ uid }) => before.some((user) => user.uid === uid));
  expect(keptUids).toEqual(before.filter(({ node }) => node === to));
  await store.updateNode(service, { node: from, closed: false, down: false });
  expect(await signInAll()).toEqual(after);
}
