/** Runs `picl-idp cluster init` and prints its progress. */

import {
  type ClusterPlan,
  KEYSPACES,
  replicationOf,
  serialMajority,
} from '../../../app/cassandra/admin/cluster-plan.ts';
import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { initializeCluster, type StepProgress } from '../../../app/cassandra/admin/initialize-cluster.ts';
import { replicationText } from '../../../app/cassandra/admin/replication.ts';
import { unplannedRoleFix } from '../../../app/cassandra/admin/steps/roles.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { MIGRATIONS, migrationTitle } from '../../../app/storage/cassandra/migrations/list.ts';
import { processLabel } from '../../project/this-process.ts';
import { assertNoUnfinishedRestore } from '../ring/restore/volumes.ts';
import { openTarget } from './open-target.ts';
import { type ClusterTarget, readAllLogins } from './target.ts';

/** Right after a first deploy, dbwriter instances may still be booting. */
const TUNNEL_TIMEOUT_MS = 600_000;

export interface InitOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly atOnce: number;
}

/** @throws the error of the step that failed. */
export async function initializeAndPrint(
  environment: string | undefined,
  { json, ring, contact, atOnce }: InitOptions,
  output: Output,
): Promise<void> {
  const target = await openTarget({ environment, ring, contact });
  const logins = await readAllLogins(target);
  const onProgress = printSteps({ json, output });
  await waitForTunnel(target, onProgress);
  const hosts = target.openHosts();
  let unplannedRoles: readonly string[];
  try {
    const beforePermissions = () => assertNoUnfinishedRestore(hosts, target.plan.nodes);
    unplannedRoles = await initializeCluster({
      plan: target.plan,
      contact: target.contact,
      logins,
      hosts,
      atOnce,
      beforePermissions,
      enablesSecurity: true,
      ownerName: processLabel(),
      open: openCqlSession,
      clock: systemClock,
      onProgress,
    });
  } finally {
    await hosts.close();
  }
  if (json) output.log(JSON.stringify({ ...toJsonSummary(target.plan), otherRoles: unplannedRoles }));
  else for (const line of summaryLines(target.plan, unplannedRoles)) output.log(line);
}

/** Without a tunnel, an existing cluster would look like one that has not started, and escape the first check. */
function waitForTunnel({ contact }: ClusterTarget, onProgress: (progress: StepProgress) => void): Promise<void> {
  const title = 'open a tunnel';
  const onWaiting = (detail: string) => onProgress({ step: 'tunnel', title, state: 'waiting', detail });
  return waitForCondition({ what: title, timeoutMs: TUNNEL_TIMEOUT_MS, clock: systemClock, onWaiting }, async () => {
    await contact.route?.();
    return undefined;
  });
}

function toJsonSummary(plan: ClusterPlan) {
  const replication = Object.fromEntries(KEYSPACES.map((keyspace) => [keyspace, replicationOf(plan, keyspace)]));
  return { ring: plan.name, nodes: plan.nodes.length, replication, schema: MIGRATIONS.map(migrationTitle) };
}

/** The text summary: cluster size, replication, the effect of losing each region, and unplanned roles. */
function* summaryLines(plan: ClusterPlan, unplannedRoles: readonly string[]) {
  yield `${plan.name}: the cluster has ${plan.nodes.length} Cassandra nodes, with schema ${MIGRATIONS.map(migrationTitle).join(', ')}`;
  for (const keyspace of KEYSPACES) yield `  ${keyspace}: ${replicationText(replicationOf(plan, keyspace))}`;
  for (const { name, holds } of plan.dataCentres) {
    // Skip the witness, a tie-breaker region that serves no clients.
    if (holds === 'claims') continue;
    const { left, needed } = serialMajority(replicationOf(plan, 'picl_claims'), name);
    const consequence = left >= needed ? 'stay available' : 'return 503';
    yield `  without ${name}: sign-up, verification, passwords and deletion ${consequence} (replicas left: ${left}, needed: ${needed})`;
  }
  for (const role of unplannedRoles) yield `  WARNING: role ${role} is not planned; ${unplannedRoleFix(role)}`;
}

/** Prints one line per progress event, as text or JSON. */
function printSteps({ json, output }: { json: boolean; output: Output }): (progress: StepProgress) => void {
  return (progress) => output.log(json ? stepJson(progress) : stepText(progress));
}

const STATE_LABELS: Readonly<Record<Exclude<StepProgress['state'], 'waiting'>, string>> = {
  already: 'already done',
  begun: 'started',
  done: 'done',
};

function stepJson({ title: _title, ...progress }: StepProgress): string {
  return JSON.stringify(progress);
}

function stepText({ title, state, detail }: StepProgress): string {
  return state === 'waiting' ? `${title}: waiting: ${detail}` : `${title}: ${STATE_LABELS[state]}`;
}
