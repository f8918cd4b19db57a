/**
 * Initializes a Cassandra cluster: starts its nodes, then creates roles and schema. Every step can be interrupted and
 * rerun.
 */

import { StoreUnavailable } from '../../storage/errors.ts';
import { type Clock, gate } from './gate.ts';
import type { RingLogins } from './logins.ts';
import type { RingHosts } from './ring-hosts.ts';
import type { RingPlan } from './ring-plan.ts';
import type { OpenRingSession, RingContact } from './ring-session.ts';
import { createSessions } from './sessions.ts';
import { asPlannedStep, replicationUnchangedStep } from './steps/as-planned.ts';
import { raiseSteps } from './steps/raise.ts';
import {
  defaultSuperuserStep,
  operatorStep,
  otherRoles,
  rightsStep,
  SERVICE_ROLES,
  serviceRoleStep,
} from './steps/roles.ts';
import { keyspacesStep, migrationsStep } from './steps/schema.ts';
import type { Step, StepParts } from './steps/step.ts';
import { loginsEverywhereStep, loginsReplicatedStep, othersReplicatedStep } from './steps/system-keyspaces.ts';

export interface StepProgress {
  readonly step: string;
  /** `already`: the step was done before. */
  readonly state: 'already' | 'begun' | 'waiting' | 'done';
  /** The reason for waiting. */
  readonly detail?: string;
}

export interface InitializeParts {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly contact: RingContact;
  readonly logins: RingLogins;
  /** Number of nodes to start concurrently, after the first. */
  readonly atOnce: number;
  /** Identifies this process to other operators who wait for it, for example by host name and PID. */
  readonly runner: string;
  readonly open: OpenRingSession;
  readonly clock: Clock;
  /** Runs after the migrations and before services are granted permissions. @default - none */
  readonly beforeRights?: () => Promise<void>;
  readonly onProgress: (progress: StepProgress) => void;
}

/** Allows for the role and permission caches to expire on every node. */
const SEEN_MS_MAX = 60_000;
const ATTEMPTS_MAX = 5;
const BETWEEN_ATTEMPTS_MS = 1000;

/**
 * Runs the pending steps in order. Each step queries the cluster to determine whether it is done.
 * @returns the names of manually created roles, which are left unchanged.
 * @throws ClusterRefused or SchemaRefused if a step's precondition fails; GateClosed on a timeout.
 */
export async function initializeRing({
  contact,
  logins,
  open,
  atOnce,
  onProgress,
  beforeRights,
  ...parts
}: InitializeParts): Promise<readonly string[]> {
  const sessions = createSessions({ contact, logins, open });
  try {
    const all = { ...parts, logins, sessions };
    const take = (step: Step) => takeWithRetries(step, { clock: parts.clock, onProgress });
    for (const step of stepsBeforeRights(all, atOnce)) await take(step);
    await beforeRights?.();
    await take(rightsStep(all));
    await take(loginsEverywhereStep(all));
    return await otherRoles(await sessions.asOperator(), logins);
  } finally {
    await sessions.close();
  }
}

function stepsBeforeRights(parts: StepParts, atOnce: number): readonly Step[] {
  return [
    replicationUnchangedStep(parts),
    ...raiseSteps(parts, atOnce),
    asPlannedStep(parts),
    loginsReplicatedStep(parts),
    othersReplicatedStep(parts),
    operatorStep(parts),
    defaultSuperuserStep(parts),
    ...SERVICE_ROLES.map((role) => serviceRoleStep(role, parts)),
    keyspacesStep(parts),
    migrationsStep(parts),
  ];
}

/** Retries a step after a timeout, because nodes may still be busy applying earlier steps. */
async function takeWithRetries(
  step: Step,
  { clock, onProgress }: Pick<InitializeParts, 'clock' | 'onProgress'>,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await takeStep(step, { clock, onProgress });
      return;
    } catch (error) {
      if (!(error instanceof StoreUnavailable) || attempt === ATTEMPTS_MAX) throw error;
      onProgress({ step: step.name, state: 'waiting', detail: error.message });
      await clock.sleep(BETWEEN_ATTEMPTS_MS);
    }
  }
}

async function takeStep(
  { name: step, isDone, run }: Step,
  { clock, onProgress }: Pick<InitializeParts, 'clock' | 'onProgress'>,
): Promise<void> {
  if (await isDone()) {
    onProgress({ step, state: 'already' });
    return;
  }
  const onWaiting = (detail: string) => onProgress({ step, state: 'waiting', detail });
  onProgress({ step, state: 'begun' });
  await run(onWaiting);
  await gate({ what: step, msMax: SEEN_MS_MAX, clock, onWaiting }, async () =>
    (await isDone()) ? undefined : 'the change is not visible yet',
  );
  onProgress({ step, state: 'done' });
}
