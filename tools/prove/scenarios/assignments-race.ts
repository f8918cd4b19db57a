/**
 * Fault-injection scenario `assignments.race`: both regions concurrently assign the same Sync users to storage nodes,
 * while database nodes are killed. Each user must get exactly one assignment per client state (a hash of the user's
 * Sync key).
 */

import type { AssignmentWriter } from '../../../app/dbwriter-protocol/table.ts';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { createAssignmentCommands } from '../../../app/services/dbwriter/assignments/assign-user.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { StoreEnvironment } from '../environment/environment.ts';
import { expectZero, type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { createRandom } from '../workload/random.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';

const USERS = 20_000;
const CONCURRENCY = 24;
const SMALL_SCALE_CONCURRENCY = 2;
const RACERS_PER_REGION = 2;
const SERVICE = 'sync-1.5';
const STORAGE_NODES = 4;
/**
 * The total capacity of the storage nodes relative to demand. It is tight, so that writers also compete for capacity.
 */
const CAPACITY_FACTOR = 1.3;
const REQUESTER = { clientAddress: 'proof' };

/** An assignment returned to a user. All responses for one client state must have the same uid. */
interface AssignmentResponse {
  readonly email: string;
  readonly clientState: string;
  readonly uid: number;
  readonly node: string;
}

export const assignmentsRace: Scenario<StoreEnvironment> = {
  name: 'assignments.race',
  maxRatio: 0,
  run: async (context) => {
    const { environment, scale, seed, runName, progress } = context;
    const users = scaled(USERS, scale, { atLeast: 30 });
    const stores = await Promise.all(environment.regions.map((region) => environment.store(region)));
    // The factor 2 allows for two assignments per user: one before a key change and one after it.
    const capacity = Math.ceil((CAPACITY_FACTOR * 2 * users) / STORAGE_NODES);
    await replaceStorageNodes(stores[0], { runName, capacity });
    const nodeKiller = environment.startKilling(createRandom(seed));
    const acknowledged: AssignmentResponse[] = [];
    let unanswered = 0;
    const commands = stores.map((store) => createAssignmentCommands(store));
    const racers = commands.flatMap((writer) => Array.from({ length: RACERS_PER_REGION }, () => writer));
    const race = async (email: string, generation: number, clientState: string) => {
      const responses = await Promise.all(racers.map((writer) => assign(writer, { email, generation, clientState })));
      for (const response of responses) {
        if (response === undefined) unanswered += 1;
        else acknowledged.push({ email, clientState, ...response });
      }
    };
    const emails = Array.from({ length: users }, (_, index) => `${runName}-${index}@race.example`);
    let completed = 0;
    await forEachConcurrent(emails, { atOnce: scale < 1 ? SMALL_SCALE_CONCURRENCY : CONCURRENCY }, async (email) => {
      await race(email, 1, 'aa');
      // Every second user then changes the Sync key, so the race is repeated with a new client state.
      if (completed % 2 === 0) await race(email, 2, 'bb');
      completed += 1;
      progress(`${completed} of ${users} users`);
    }).finally(() => nodeKiller.stop());
    await environment.waitForReplication(progress);
    const finalAssignments = await readFinalAssignments(stores, emails, progress);
    const violations = { ...countContradictions(acknowledged), ...finalViolations(acknowledged, finalAssignments) };
    const attempts = acknowledged.length + unanswered;
    const total = Object.values(violations).reduce((sum, count) => sum + count, 0);
    return {
      tried: `${attempts} sign-ins of ${users} users from both regions at once, ${nodeKiller.kills()} nodes killed`,
      findings: [
        {
          kind: 'safety',
          what: 'sign-ins that succeeded',
          found: String(acknowledged.length),
          holds: acknowledged.length > 0,
        },
        {
          kind: 'performance',
          what: 'sign-ins that got a response',
          found: `${acknowledged.length} of ${attempts}`,
          holds: acknowledged.length > attempts / 2,
        },
        ...Object.entries(violations).map(([what, count]) => expectZero(what, count)),
        expectZero('storage nodes over capacity', countOverfullNodes(finalAssignments, capacity)),
      ],
      value: total,
      unit: 'objections',
      limit: attempts,
      details: { users, unanswered, objections: violations },
    };
  },
};

/** Closes the existing storage nodes to new users, and adds this run's storage nodes. */
async function replaceStorageNodes(
  store: Store | undefined,
  { runName, capacity }: { runName: string; capacity: number },
): Promise<void> {
  if (store === undefined) throw new RangeError('the scenario needs a store');
  for (const { node } of await retryStoreCall(() => store.nodesOf(SERVICE)))
    await retryStoreCall(() => store.updateNode(SERVICE, { node, closed: true }));
  const nodes = Array.from({ length: STORAGE_NODES }, (_, index) =>
    `https://${runName}-${index}.example`.toLowerCase(),
  );
  for (const node of nodes) await retryStoreCall(() => store.addNode(SERVICE, { node, capacity }));
}

/** Returns undefined if no assignment was returned, in which case a real client would retry. */
async function assign(
  writer: AssignmentWriter,
  { email, generation, clientState }: { email: string; generation: number; clientState: string },
): Promise<Pick<AssignmentResponse, 'uid' | 'node'> | undefined> {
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

async function readFinalAssignments(
  stores: readonly Store[],
  emails: readonly string[],
  progress: ScenarioContext['progress'],
) {
  const finalAssignments = new Map<string, readonly (Omit<AssignmentResponse, 'email'> | undefined)[]>();
  await forEachConcurrent(emails, { atOnce: CONCURRENCY }, async (email) => {
    const user = { service: SERVICE, email };
    finalAssignments.set(
      email,
      await Promise.all(
        stores.map(async (store) => (await retryStoreCall(() => store.confirmedUser(user, REQUESTER))).user),
      ),
    );
    progress(`${finalAssignments.size} of ${emails.length} users read at the end`);
  });
  return finalAssignments;
}

/** Counts responses that contradict each other. */
function countContradictions(responses: readonly AssignmentResponse[]): Readonly<Record<string, number>> {
  const byState = Map.groupBy(responses, ({ email, clientState }) => `${email} ${clientState}`);
  const byUid = Map.groupBy(responses, ({ uid }) => uid);
  const hasDifferentValues = (
    group: readonly AssignmentResponse[],
    select: (response: AssignmentResponse) => unknown,
  ) => new Set(group.map(select)).size > 1;
  return {
    'users with two live assignments': [...byState.values()].filter((group) =>
      hasDifferentValues(group, ({ uid }) => uid),
    ).length,
    'numbers that two users were given': [...byUid.values()].filter((group) =>
      hasDifferentValues(group, ({ email }) => email),
    ).length,
  };
}

/** Counts responses that contradict the final state. */
function finalViolations(
  responses: readonly AssignmentResponse[],
  finalAssignments: Awaited<ReturnType<typeof readFinalAssignments>>,
): Readonly<Record<string, number>> {
  const isLost = ([email, group]: [string, readonly AssignmentResponse[]]) => {
    const [last] = [...group].sort((left, right) => (left.clientState < right.clientState ? 1 : -1));
    const inRegions = finalAssignments.get(email) ?? [];
    // Compare uids only if the client state is the same. A different client state is not a loss, because a key change
    // may have succeeded without being acknowledged.
    return inRegions.some(
      (user) => user === undefined || (user.clientState === last?.clientState && user.uid !== last.uid),
    );
  };
  const divergentUsers = [...finalAssignments.values()].filter(
    (users) => new Set(users.map((user) => user?.uid)).size > 1,
  );
  return {
    'assignments that were told and lost': [...Map.groupBy(responses, ({ email }) => email)].filter(isLost).length,
    'users whom the regions know with different numbers': divergentUsers.length,
  };
}

/**
 * Counts the storage nodes that have more users than their capacity. It counts users instead of uids, because a key
 * change gives a user a second uid on the same node, even if that node is full.
 */
function countOverfullNodes(
  finalAssignments: Awaited<ReturnType<typeof readFinalAssignments>>,
  capacity: number,
): number {
  const nodes = [...finalAssignments.values()].flatMap(([user]) => user?.node ?? []);
  return [...Map.groupBy(nodes, (node) => node).values()].filter((users) => users.length > capacity).length;
}
