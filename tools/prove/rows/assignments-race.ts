/**
 * Scenario `assignments.race`: first sign-ins and key changes race from both regions while Cassandra nodes are killed.
 */

import { createAssignmentCommands } from '../../../app/dbwriter/assignments/assign-user.ts';
import { eachOf } from '../../../app/platform/each-of.ts';
import type { AssignmentWriter } from '../../../app/storage/commands/table.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { Store } from '../../../app/storage/open.ts';
import { hintsDelivered } from '../environment/environment.ts';
import { none, type ProofContext, type ProofRow, scaled } from '../proof-row.ts';
import { createRandom } from '../workload/random.ts';
import { withRetries } from '../workload/with-retries.ts';

const USERS = 20_000;
const AT_ONCE = 24;
const AT_ONCE_SMALL = 2;
const RACERS_PER_REGION = 2;
const SERVICE = 'sync-1.5';
const NODES = 4;
/** Total capacity relative to demand. It is tight, so that writers also compete for slots. */
const ROOM = 1.3;
const REQUESTER = { clientAddress: 'proof' };

/** An assignment returned to a user. All responses for one client state must have the same uid. */
interface AssignedAnswer {
  readonly email: string;
  readonly clientState: string;
  readonly uid: number;
  readonly node: string;
}

export const assignmentsRace: ProofRow = {
  name: 'assignments.race',
  bar: 0,
  run: async (context) => {
    const { environment, scale, seed, runName, progress } = context;
    const users = scaled(USERS, scale, { atLeast: 30 });
    const stores = await Promise.all(environment.regions.map((region) => environment.store(region)));
    const capacity = Math.ceil((ROOM * 2 * users) / NODES);
    await addNodes(stores[0], { runName, capacity });
    const killing = environment.startKilling(createRandom(seed));
    const told: AssignedAnswer[] = [];
    let unanswered = 0;
    const commands = stores.map((store) => createAssignmentCommands(store));
    const racers = commands.flatMap((one) => Array.from({ length: RACERS_PER_REGION }, () => one));
    const race = async (email: string, generation: number, clientState: string) => {
      const answers = await Promise.all(racers.map((one) => assign(one, { email, generation, clientState })));
      for (const answer of answers) {
        if (answer === undefined) unanswered += 1;
        else told.push({ email, clientState, ...answer });
      }
    };
    const emails = Array.from({ length: users }, (_, number) => `${runName}-${number}@race.example`);
    let done = 0;
    await eachOf(emails, { atOnce: scale < 1 ? AT_ONCE_SMALL : AT_ONCE }, async (email) => {
      await race(email, 1, 'aa');
      // Every second user then changes keys, and all devices send the new ones at once.
      if (done % 2 === 0) await race(email, 2, 'bb');
      done += 1;
      progress(`${done} of ${users} users`);
    }).finally(() => killing.stop());
    await environment.ring.together();
    await hintsDelivered(environment.ring, progress);
    const known = await readAll(stores, emails, progress);
    const objections = { ...contradictions(told), ...finalViolations(told, known) };
    const asked = told.length + unanswered;
    const total = Object.values(objections).reduce((sum, count) => sum + count, 0);
    return {
      tried: `${asked} sign-ins of ${users} users from both regions at once, ${killing.kills()} nodes killed`,
      findings: [
        { kind: 'safety', what: 'sign-ins that succeeded', found: String(told.length), holds: told.length > 0 },
        {
          kind: 'performance',
          what: 'sign-ins that got a response',
          found: `${told.length} of ${asked}`,
          holds: told.length > asked / 2,
        },
        ...Object.entries(objections).map(([what, count]) => none(what, count)),
        none('storage nodes over capacity', overfull(known, capacity)),
      ],
      value: total,
      unit: 'objections',
      limit: asked,
      details: { users, unanswered, objections },
    };
  },
};

async function addNodes(
  store: Store | undefined,
  { runName, capacity }: { runName: string; capacity: number },
): Promise<void> {
  if (store === undefined) throw new RangeError('the scenario needs a store');
  for (const { node } of await withRetries(() => store.nodesOf(SERVICE)))
    await withRetries(() => store.updateNode(SERVICE, { node, closed: true }));
  const nodes = Array.from({ length: NODES }, (_, number) => `https://${runName}-${number}.example`.toLowerCase());
  for (const node of nodes) await withRetries(() => store.addNode(SERVICE, { node, capacity }));
}

/** Returns undefined if no assignment was returned, in which case a real client would retry. */
async function assign(
  writer: AssignmentWriter,
  { email, generation, clientState }: { email: string; generation: number; clientState: string },
): Promise<Pick<AssignedAnswer, 'uid' | 'node'> | undefined> {
  try {
    const assigned = await writer.settleUser({
      service: SERVICE,
      email,
      clientState,
      newUsers: true,
      generation: String(generation),
      keysChangedAt: String(generation),
    });
    if (assigned.outcome !== 'settled') return undefined;
    return { uid: assigned.uid, node: assigned.node };
  } catch (error) {
    if (error instanceof StoreUnavailable) return undefined;
    throw error;
  }
}

async function readAll(stores: readonly Store[], emails: readonly string[], progress: ProofContext['progress']) {
  const known = new Map<string, readonly (Omit<AssignedAnswer, 'email'> | undefined)[]>();
  await eachOf(emails, { atOnce: AT_ONCE }, async (email) => {
    const user = { service: SERVICE, email };
    known.set(
      email,
      await Promise.all(
        stores.map(async (store) => (await withRetries(() => store.confirmedUser(user, REQUESTER))).user),
      ),
    );
    progress(`${known.size} of ${emails.length} users read at the end`);
  });
  return known;
}

/** Counts responses that contradict each other. */
function contradictions(answers: readonly AssignedAnswer[]): Readonly<Record<string, number>> {
  const byState = Map.groupBy(answers, ({ email, clientState }) => `${email} ${clientState}`);
  const byUid = Map.groupBy(answers, ({ uid }) => uid);
  const isMany = (all: readonly AssignedAnswer[], of: (one: AssignedAnswer) => unknown) =>
    new Set(all.map(of)).size > 1;
  return {
    'users with two live assignments': [...byState.values()].filter((all) => isMany(all, ({ uid }) => uid)).length,
    'numbers that two users were given': [...byUid.values()].filter((all) => isMany(all, ({ email }) => email)).length,
  };
}

/** Counts responses that contradict the final state. */
function finalViolations(
  answers: readonly AssignedAnswer[],
  known: Awaited<ReturnType<typeof readAll>>,
): Readonly<Record<string, number>> {
  const isLost = ([email, all]: [string, readonly AssignedAnswer[]]) => {
    const [last] = [...all].sort((one, other) => (one.clientState < other.clientState ? 1 : -1));
    const inRegions = known.get(email) ?? [];
    // A key change whose response was lost may have superseded the last acknowledged assignment.
    return inRegions.some(
      (user) => user === undefined || (user.clientState === last?.clientState && user.uid !== last.uid),
    );
  };
  const differs = [...known.values()].filter((users) => new Set(users.map((user) => user?.uid)).size > 1);
  return {
    'assignments that were told and lost': [...Map.groupBy(answers, ({ email }) => email)].filter(isLost).length,
    'users whom the regions know with different numbers': differs.length,
  };
}

/**
 * Counts nodes over capacity by users, not uids. After a key change, a user stays on the node with a second uid, even
 * if the node is full.
 */
function overfull(known: Awaited<ReturnType<typeof readAll>>, capacity: number): number {
  const nodes = [...known.values()].flatMap(([user]) => user?.node ?? []);
  return [...Map.groupBy(nodes, (node) => node).values()].filter((users) => users.length > capacity).length;
}
