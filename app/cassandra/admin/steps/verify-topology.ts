/**
 * `cluster init` steps that verify an existing cluster against the plan. Init never changes data centers, racks or the
 * replication of data.
 */

import { ClusterRefused, isConditionMet, waitForCondition } from '../../../platform/concurrency/wait-for-condition.ts';
import { MINUTE_MS } from '../../../platform/durations.ts';
import { awaitAgreement } from '../../../storage/cassandra/schema-agreement.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import { type ClusterPlan, KEYSPACES, type Replication, replicationOf, systemReplication } from '../cluster-plan.ts';
import { LoginRefused } from '../connect-error.ts';
import type { CqlSession } from '../cql-session.ts';
import { findLocationErrors, nodesWithoutTokens } from '../locations.ts';
import {
  describeReplication,
  type KeyspaceReplication,
  matchesReplication,
  readReplication,
  replicationText,
} from '../replication.ts';
import { checkStep, type InitDeps, type Step } from './step.ts';

/** Cassandra creates its default superuser some time after the first node is up. */
const FIRST_LOGIN_TIMEOUT_MS = 3 * MINUTE_MS;

/** The suggested fix when a keyspace's replication differs from the plan. */
export const REPLICATION_MISMATCH_FIX =
  'init does not change the replication of a cluster that has data: run picl-idp ring add, or configure the actual replication';

type Deps = Pick<InitDeps, 'plan' | 'sessions' | 'clock'>;

/**
 * Checks that an existing cluster has the planned replication. This step runs before any node starts, so that no node
 * is added that the replication settings do not cover.
 */
export function replicationUnchangedStep({ plan, sessions }: Deps): Step {
  return checkStep({
    name: 'replication as planned, if the ring is there',
    title: 'check the replication of an existing cluster',
    check: async () => {
      const session = await tryOperatorLogin(sessions);
      // A new or stopped cluster cannot be checked yet. `verifyTopologyStep` checks it once its nodes are up.
      if (session !== undefined) await assertReplication(session, plan);
    },
  });
}

/**
 * Waits until the started nodes form the planned cluster. The step changes nothing: a cluster that is still settling
 * passes after a while, and one that contradicts the plan is refused at once.
 */
export function verifyTopologyStep(deps: Deps): Step {
  const { clock } = deps;
  // `waitForCondition` takes undefined as success, and any error except ClusterRefused as a reason to keep waiting.
  const checkTopology = async () => {
    await assertTopology(deps);
    return undefined;
  };
  return {
    name: 'data centres and racks as planned, one schema',
    title: 'check data centers, racks and schema agreement',
    isDone: () => isConditionMet(checkTopology),
    run: (onWaiting) => {
      const waitOptions = { what: 'verify the cluster topology', timeoutMs: FIRST_LOGIN_TIMEOUT_MS, clock, onWaiting };
      return waitForCondition(waitOptions, checkTopology);
    },
  };
}

/** @returns undefined if no node responds, or if the cluster rejects the login, as it does before the role exists. */
async function tryOperatorLogin(sessions: Deps['sessions']): Promise<CqlSession | undefined> {
  try {
    return await sessions.asOperator();
  } catch (error) {
    if (error instanceof LoginRefused || error instanceof StoreUnavailable) return undefined;
    throw error;
  }
}

/**
 * @throws ClusterRefused if a node's location or a keyspace's replication differs from the plan.
 * @throws Error if the cluster is not ready yet: the login fails, a node owns no tokens, or schema versions differ.
 */
async function assertTopology({ plan, sessions, clock }: Deps): Promise<void> {
  const session = await sessions.asSuperuser();
  await assertLocations(session, plan);
  const [addressWithoutTokens] = await nodesWithoutTokens(session);
  if (addressWithoutTokens !== undefined) throw new Error(`the node at ${addressWithoutTokens} owns no tokens`);
  await assertReplication(session, plan);
  const nodes = plan.nodes.map(({ address }) => address);
  // A timeout of 0 compares the schema versions once, because the caller does the waiting.
  await awaitAgreement(session, { nodes, ...clock, agreementTimeoutMs: 0 });
}

/** Checks that the nodes are in their planned data centers and racks. */
async function assertLocations(session: CqlSession, plan: ClusterPlan): Promise<void> {
  const [locationError] = await findLocationErrors(session, plan);
  if (locationError !== undefined) throw new ClusterRefused(`${locationError.what}: ${locationError.remedy}`);
}

async function assertReplication(session: CqlSession, plan: ClusterPlan): Promise<void> {
  for (const keyspace of KEYSPACES) await assertKeyspaceReplication(session, keyspace, replicationOf(plan, keyspace));
  await assertKeyspaceReplication(session, 'system_auth', systemReplication(plan));
}

async function assertKeyspaceReplication(session: CqlSession, keyspace: string, expected: Replication): Promise<void> {
  const actual = await readReplication(session, keyspace);
  if (!isReplicationFixed(keyspace, actual) || matchesReplication(actual, expected)) return;
  throw new ClusterRefused(
    `keyspace ${keyspace} ${describeReplication(actual)}, expected ${replicationText(expected)}: ${REPLICATION_MISMATCH_FIX}`,
  );
}

/**
 * Whether init must leave a keyspace's replication unchanged, because new replicas would serve reads before they have
 * data. A keyspace that is missing or still uses SimpleStrategy has not been set up yet, so init may still change it.
 */
export function isReplicationFixed(keyspace: string, actual: KeyspaceReplication | undefined): boolean {
  const storesData = keyspace === 'system_auth' || KEYSPACES.some((name) => name === keyspace);
  const isSetUp = actual !== undefined && actual.strategy !== 'simple';
  return storesData && isSetUp;
}
