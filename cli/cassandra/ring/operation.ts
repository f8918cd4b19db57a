/** Runs a `ring` command that changes a Cassandra cluster: connect, plan, confirm, lock, run the steps, release. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { withTimeout } from '../../../app/platform/concurrency/bounded-calls.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { confirmByName, type Prompt, processLabel } from '../../project/this-process.ts';
import { openTarget, type TargetOptions } from '../cluster/open-target.ts';
import type { ClusterTarget } from '../cluster/target.ts';
import { acquireLock, type ClusterLock } from './lock.ts';
import { excludeContacts, lazySession, openSession } from './session.ts';
import { STEPS } from './step-names.ts';
import { type StepContext, type StepProgress, stepJson, stepText } from './steps.ts';

export interface OperationOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly yes: boolean;
  readonly dryRun: boolean;
}

export interface Terminal {
  readonly output: Output;
  readonly prompt: Prompt;
}

/** Available while an operation is being planned. */
export interface ClusterContext extends StepContext {
  readonly target: ClusterTarget;
}

/** Available while an operation runs. */
export interface OperationContext extends StepContext {
  readonly session: CqlSession;
  /** Undefined if the operation skips the lock, or the lock table cannot be created. */
  readonly lock: ClusterLock | undefined;
}

export interface Operation {
  /** Lines that describe the operation, printed before the confirmation prompt. */
  readonly announcement: readonly string[];
  /** Replaces the default lines that explain how to resume. */
  readonly resumeHint?: readonly string[];
  /** Returns the fields of the last `--json` line. Called after `run`, and on a dry run. */
  readonly summary: () => object;
  /** Stops after the announcement. @default false */
  readonly nothingToDo?: boolean;
  /** Nodes that are down, will go down or have not joined. CQL connections and schema checks skip them. */
  readonly downNodes?: readonly PlannedNode[];
  /** For a cluster that may lack the global quorum that the lock needs. @default false */
  readonly skipLock?: boolean;
  /** Waits until the cluster is healthy enough to grant the lock. */
  readonly beforeLock?: () => Promise<void>;
  /** Reports on the lock, for commands that have their own progress format. */
  readonly onLockProgress?: (state: 'waiting' | 'warning', detail: string) => void;
  /** Checks the health of the nodes that the operation depends on, then runs its steps. */
  readonly run: (context: OperationContext) => Promise<unknown>;
  /** Returns the message that is printed on success. */
  readonly outcome: () => string;
}

const RELEASE_TIMEOUT_MS = 10_000;
/** The shell convention for SIGINT. */
const EXIT_INTERRUPTED = 130;
const RESUME_HINT = ['You can interrupt this command at any time. Run it again to resume.'];
const NO_LOCK_WARNING =
  'the lock table cannot be created while the nodes disagree on the schema: make sure that no other operator command is running';

/**
 * @param prepare inspects the cluster without changing it, and returns the operation to run.
 * @throws Error if the operator does not confirm; StoreUnavailable if the lock has no global quorum.
 */
export async function runOperation(
  environment: string | undefined,
  options: OperationOptions & Terminal & Pick<TargetOptions, 'lostRegion'>,
  prepare: (cluster: ClusterContext) => Operation | Promise<Operation>,
): Promise<void> {
  const { json, ring, contact, yes, dryRun, output, prompt, lostRegion } = options;
  const target = await openTarget({
    environment,
    ring,
    contact,
    ...(lostRegion === undefined ? {} : { lostRegion }),
  });
  const { plan } = target;
  const onProgress = (progress: StepProgress) => output.log(json ? stepJson(progress) : stepText(progress));
  const cluster = { target, plan, hosts: target.openHosts(), clock: systemClock, onProgress };
  try {
    const operation = await prepare(cluster);
    const { announcement, resumeHint = RESUME_HINT } = operation;
    output[json ? 'error' : 'log']([...announcement, ...resumeHint].join('\n  '));
    if (!dryRun && !operation.nothingToDo) {
      if (!yes) await confirmByName(prompt, 'change', plan.name);
      await execute(operation, cluster);
      output[json ? 'error' : 'log'](`${plan.name}: ${operation.outcome()}`);
    }
    if (json) output.log(JSON.stringify({ ring: plan.name, ...operation.summary() }));
  } finally {
    await cluster.hosts.close();
  }
}

async function execute(operation: Operation, cluster: ClusterContext): Promise<void> {
  const target = excludeContacts(cluster.target, operation.downNodes ?? []);
  await operation.beforeLock?.();
  const lock = operation.skipLock ? undefined : await lockCluster(operation, { ...cluster, target });
  const session = lazySession(target);
  const onSignal = () => {
    const released = withTimeout(lock?.release(false) ?? Promise.resolve(), RELEASE_TIMEOUT_MS);
    void released.catch(() => undefined).finally(() => process.exit(EXIT_INTERRUPTED));
  };
  if (!operation.skipLock) process.once('SIGINT', onSignal).once('SIGTERM', onSignal);
  let isDone = false;
  try {
    await operation.run({ ...cluster, session, lock }).finally(() => session.close());
    isDone = true;
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
    // A failed release must not hide the operation's error. The lock then expires without its heartbeat.
    await lock?.release(isDone).catch(() => undefined);
  }
}

async function lockCluster(
  { downNodes = [], onLockProgress }: Operation,
  { target, plan, clock, onProgress }: ClusterContext,
): Promise<ClusterLock | undefined> {
  const report = onLockProgress ?? ((state, detail) => onProgress({ ...STEPS.lock, state, detail }));
  const login = await target.login('operator');
  const lock = await acquireLock({
    open: () => openSession(target, login),
    nodes: plan.nodes.map(({ address }) => address),
    downNodes: downNodes.map(({ address }) => address),
    ownerName: processLabel(),
    clock,
    onWaiting: (detail) => report('waiting', detail),
  });
  if (lock === undefined) report('warning', NO_LOCK_WARNING);
  return lock;
}
