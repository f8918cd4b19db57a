/** What commands that change a ring have in common: they say what they do, ask, show progress, and take a turn with the ring. */

import type { PlannedNode, RingPlan } from '../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../app/operator/cluster/ring-session.ts';
import type { Endpoint, Output } from '../../app/operator/options.ts';
import { openTarget, type RingTarget, type TargetOptions } from '../cluster/target.ts';
import { systemClock } from '../this-process.ts';
import { confirmRing } from './confirm-ring.ts';
import { inTurn } from './in-turn.ts';
import { type StepParts, type StepProgress, stepText } from './steps.ts';
import { openAny, type Turn } from './turn.ts';

export interface WorkOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly yes: boolean;
  readonly dryRun: boolean;
}

export interface CommandParts {
  readonly output: Output;
  /** @returns the answer; undefined without a terminal. */
  readonly ask: (question: string) => Promise<string | undefined>;
}

export interface RingParts extends StepParts {
  readonly plan: RingPlan;
}

export interface TargetParts extends RingParts {
  readonly target: RingTarget;
}

export interface WorkParts extends RingParts {
  readonly session: RingSession;
  /** Undefined while the ring cannot record turns. */
  readonly turn: Turn | undefined;
}

export interface NodeWorkParts extends WorkParts {
  readonly node: PlannedNode;
}

export interface Work {
  /** Lines for people, before anything is done. */
  readonly announcement: readonly string[];
  /** What it is about, for programs. */
  readonly facts: object;
  readonly run: () => Promise<unknown>;
  /** For example `ring-7 has left`. */
  readonly outcome: string;
}

/**
 * @param prepare looks at the ring, and changes nothing.
 * @throws ClusterRefused when nothing was done; what the work throws.
 */
export async function workOnRing(
  environment: string | undefined,
  {
    json,
    ring,
    contact,
    yes,
    dryRun,
    output,
    ask,
    awayFrom,
  }: WorkOptions & CommandParts & Pick<TargetOptions, 'awayFrom'>,
  prepare: (parts: TargetParts) => Work | Promise<Work>,
): Promise<void> {
  const target = await openTarget({ environment, ring, contact, ...(awayFrom === undefined ? {} : { awayFrom }) });
  const { plan } = target;
  const onProgress = (progress: StepProgress) => output.log(json ? JSON.stringify(progress) : stepText(progress));
  const hosts = target.openHosts();
  try {
    const { announcement, facts, run, outcome } = await prepare({
      target,
      plan,
      hosts,
      clock: systemClock,
      onProgress,
    });
    if (!json) output.log([...announcement, 'Stop it whenever you like, and run it again to go on.'].join('\n  '));
    if (!dryRun) {
      if (!yes) await confirmRing(plan.name, ask);
      await run();
    }
    if (json) output.log(JSON.stringify({ ring: plan.name, dryRun, ...facts }));
    else if (!dryRun) output.log(`${plan.name}: ${outcome}`);
  } finally {
    await hosts.close();
  }
}

/** Works while nobody else does. @param away nodes that are down, or will be. */
export function withTurn<Result>(
  parts: TargetParts,
  away: readonly PlannedNode[],
  work: (parts: WorkParts) => Promise<Result>,
): Promise<Result> {
  const tell = (state: 'waiting' | 'warning') => (detail: string) =>
    parts.onProgress({ step: 'a turn with the ring', state, detail });
  const target = avoiding(parts.target, away);
  return inTurn(target, { away, onWaiting: tell('waiting'), onWarning: tell('warning') }, (turn) =>
    asOperator(target, (session) => work({ ...parts, session, turn })),
  );
}

export async function asOperator<Result>(
  target: RingTarget,
  use: (session: RingSession) => Promise<Result>,
): Promise<Result> {
  const session = await openAny(target, await target.login('operator'));
  return use(session).finally(() => session.close());
}

/** The ring as it is reached by other nodes than these, where that can be chosen. */
export function avoiding(target: RingTarget, away: readonly PlannedNode[]): RingTarget {
  const [contact = target.contact, ...otherContacts] = [target.contact, ...target.otherContacts].filter(
    ({ host }) => !away.some(({ address }) => address === host),
  );
  return { ...target, contact, otherContacts };
}
