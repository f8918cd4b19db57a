/**
 * Initializes a Cassandra cluster: starts its nodes, then creates roles and schema. Every step can be interrupted and
 * rerun.
 */

import { waitForCondition } from '../../platform/concurrency/wait-for-condition.ts';
import { type Clock, retry } from '../../platform/concurrency/waiting.ts';
import { ClosedForMove } from '../../storage/cassandra/schema-version.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { cassandraMarker, describeMarker, READ_CASSANDRA_MARKER } from '../../storage/move-marker.ts';
import type { ClusterHosts } from './cluster-hosts.ts';
import type { ClusterPlan, CqlContact } from './cluster-plan.ts';
import type { OpenCqlSession } from './cql-session.ts';
import type { CassandraLogins } from './logins.ts';
import { createSessions } from './sessions.ts';
import { accountSecurityStep, hasNeverServed } from './steps/account-security.ts';
import {
  defaultSuperuserStep,
  findUnplannedRoles,
  operatorStep,
  permissionsStep,
  SERVICE_ROLES,
  serviceRoleStep,
} from './steps/roles.ts';
import { keyspacesStep, migrationsStep } from './steps/schema.ts';
import { startNodeSteps } from './steps/start-nodes.ts';
import type { InitDeps, Step } from './steps/step.ts';
import { repairAuthStep, replicateAuthStep, replicateOtherKeyspacesStep } from './steps/system-keyspaces.ts';
import { replicationUnchangedStep, verifyTopologyStep } from './steps/verify-topology.ts';

export interface StepProgress {
  readonly step: string;
  /** The description of the step, shown in text output. */
  readonly title: string;
  /** `already`: the step was done before. */
  readonly state: 'already' | 'begun' | 'waiting' | 'done';
  /** The reason for waiting. */
  readonly detail?: string;
}

export interface InitializeOptions {
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly contact: CqlContact;
  readonly logins: CassandraLogins;
  /** Number of nodes to start concurrently, after the first. */
  readonly atOnce: number;
  /** Identifies this process to other operators who wait for it, for example by host name and PID. */
  readonly ownerName: string;
  readonly open: OpenCqlSession;
  readonly clock: Clock;
  /** Runs after the migrations and before services are granted permissions. @default - none */
  readonly beforePermissions?: () => Promise<void>;
  /** Whether a cluster that has never served starts with account security on. @default false */
  readonly enablesSecurity?: boolean;
  readonly onProgress: (progress: StepProgress) => void;
}

/** Allows for the role and permission caches to expire on every node. */
const PROPAGATION_TIMEOUT_MS = 60_000;
const ATTEMPTS_MAX = 5;
const RETRY_DELAY_MS = 1000;

/**
 * Runs the pending steps in order. Each step queries the cluster to determine whether it is done.
 * @returns the names of manually created roles, which are left unchanged.
 * @throws ClusterRefused or SchemaRefused if a step's precondition fails; WaitTimedOut if a step does not take effect
 * in time.
 */
export async function initializeCluster({
  contact,
  logins,
  open,
  atOnce,
  onProgress,
  beforePermissions,
  enablesSecurity,
  ...deps
}: InitializeOptions): Promise<readonly string[]> {
  const sessions = createSessions({ contact, logins, open });
  try {
    const stepDeps = { ...deps, logins, sessions };
    const execute = (step: Step) => runWithRetries(step, { clock: deps.clock, onProgress });
    for (const step of stepsBeforePermissions(stepDeps, atOnce)) await execute(step);
    await beforePermissions?.();
    const permissions = permissionsStep(stepDeps);
    const run: Step['run'] = async (onWaiting) => {
      // Granting the missing permissions would end the pause of a move.
      const marker = cassandraMarker(await (await sessions.asOperator()).read(READ_CASSANDRA_MARKER));
      if (marker !== undefined) throw new ClosedForMove(describeMarker(marker));
      if (enablesSecurity && (await hasNeverServed(stepDeps))) await execute(accountSecurityStep(stepDeps));
      await permissions.run(onWaiting);
    };
    await execute({ ...permissions, run });
    await execute(repairAuthStep(stepDeps));
    return await findUnplannedRoles(await sessions.asOperator(), logins);
  } finally {
    await sessions.close();
  }
}

function stepsBeforePermissions(deps: InitDeps, atOnce: number): readonly Step[] {
  return [
    replicationUnchangedStep(deps),
    ...startNodeSteps(deps, atOnce),
    verifyTopologyStep(deps),
    replicateAuthStep(deps),
    replicateOtherKeyspacesStep(deps),
    operatorStep(deps),
    defaultSuperuserStep(deps),
    ...SERVICE_ROLES.map((role) => serviceRoleStep(role, deps)),
    keyspacesStep(deps),
    migrationsStep(deps),
  ];
}

/** Retries a step that fails with StoreUnavailable. Queries can fail while nodes are still applying earlier steps. */
async function runWithRetries(
  step: Step,
  { clock, onProgress }: Pick<InitializeOptions, 'clock' | 'onProgress'>,
): Promise<void> {
  await retry(() => runStep(step, { clock, onProgress }), {
    shouldRetry: (error, attempt) => error instanceof StoreUnavailable && attempt < ATTEMPTS_MAX,
    pause: (error) => {
      onProgress({ step: step.name, title: step.title, state: 'waiting', detail: (error as Error).message });
      return clock.sleep(RETRY_DELAY_MS);
    },
  });
}

async function runStep(
  { name: step, title, isDone, run }: Step,
  { clock, onProgress }: Pick<InitializeOptions, 'clock' | 'onProgress'>,
): Promise<void> {
  if (await isDone()) {
    onProgress({ step, title, state: 'already' });
    return;
  }
  const onWaiting = (detail: string) => onProgress({ step, title, state: 'waiting', detail });
  onProgress({ step, title, state: 'begun' });
  await run(onWaiting);
  await waitForCondition({ what: title, timeoutMs: PROPAGATION_TIMEOUT_MS, clock, onWaiting }, async () =>
    (await isDone()) ? undefined : 'the change is not visible yet',
  );
  onProgress({ step, title, state: 'done' });
}
