/**
 * `cluster init` steps that verify an existing cluster against the plan. Init never changes data centers, racks or the
 * replication of data.
 */

import { ClusterRefused, isConditionMet, waitForCondition } from '../../../platform/wait-for-condition.ts';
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
import type { InitDeps, Step } from './step.ts';

/** Cassandra creates its default superuser some time after the first node is up. */
const FIRST_LOGIN_TIMEOUT_MS = 180_000;

/** The suggested fix when a keyspace's replication differs from the plan. */
export const REPLICATION_MISMATCH_FIX =
  'init does not change the replication of a cluster that has data: run picl-idp ring add, or configure the actual replication';

type Deps = Pick<InitDeps, 'plan' | 'sessions' | 'clock'>;

/**
 * Checks that an existing cluster has the planned replication. This step runs before any node starts, so that no node
 * is added that the replication settings do not cover.
 */
export function replicationUnchangedStep({ plan, sessions }: Deps): Step {
  return {
    name: 'replication as planned, if the ring is there',
    title: 'check the replication of an existing cluster',
    isDone: async () => {
      const session = await sessions.asOperator().catch((error: unknown) => {
        if (error instanceof LoginRefused || error instanceof StoreUnavailable) return undefined;
        throw error;
      });
      if (session !== undefined) await assertReplication(session, plan);
      return true;
    },
    run: async () => undefined,
  };
}

/** Once all nodes are up, waits until a login works, node locations match the plan and the schema is in agreement. */
export function verifyTopologyStep({ plan, sessions, clock }: Deps): Step {
  const nodes = plan.nodes.map(({ address }) => address);
  const check = async () => {
    const session = await sessions.asSuperuser();
    await assertLocations(session, plan);
    const [tokenless] = await nodesWithoutTokens(session);
    if (tokenless !== undefined) throw new Error(`the node at ${tokenless} owns no tokens`);
    await assertReplication(session, plan);
    await awaitAgreement(session, { nodes, ...clock, agreementTimeoutMs: 0 });
    return undefined;
  };
  return {
    name: 'data centres and racks as planned, one schema',
    title: 'check data centers, racks and schema agreement',
    isDone: () => isConditionMet(check),
    run: (onWaiting) =>
      waitForCondition(
        { what: 'verify the cluster topology', timeoutMs: FIRST_LOGIN_TIMEOUT_MS, clock, onWaiting },
        check,
      ),
  };
}

async function assertLocations(session: CqlSession, plan: ClusterPlan): Promise<void> {
  const [locationError] = await findLocationErrors(session, plan);
  if (locationError !== undefined) throw new ClusterRefused(`${locationError.what}: ${locationError.remedy}`);
}

async function assertReplication(session: CqlSession, plan: ClusterPlan): Promise<void> {
  for (const keyspace of KEYSPACES) await assertKeyspaceReplication(session, keyspace, replicationOf(plan, keyspace));
  await assertKeyspaceReplication(session, 'system_auth', systemReplication(plan));
}

/**
 * Whether init must leave a keyspace's replication unchanged, because new replicas would serve reads before they have
 * data.
 */
export function isReplicationFixed(keyspace: string, actual: KeyspaceReplication | undefined): boolean {
  const storesData = keyspace === 'system_auth' || KEYSPACES.some((name) => name === keyspace);
  return storesData && actual !== undefined && actual.strategy !== 'simple';
}

async function assertKeyspaceReplication(session: CqlSession, keyspace: string, expected: Replication): Promise<void> {
  const actual = await readReplication(session, keyspace);
  if (!isReplicationFixed(keyspace, actual) || matchesReplication(actual, expected)) return;
  throw new ClusterRefused(
    `keyspace ${keyspace} ${describeReplication(actual)}, expected ${replicationText(expected)}: ${REPLICATION_MISMATCH_FIX}`,
  );
}
