/** Simulates an environment's nightly teardown, including imports that block a deletion. */

import { DAY_HOURS, HOUR_MINUTES } from '../../../app/platform/durations.ts';
import { type AssembledStack, asObject, resourcesOf } from '../../../cli/topology/assembly.ts';
import type { StackReference } from './stack-graph.ts';

const DAY_MINUTES = DAY_HOURS * HOUR_MINUTES;

export interface DeletionAttempt {
  /** The stack that owns the schedule. Deleting it cancels its remaining attempts. */
  readonly by: string;
  readonly stack: string;
  /** Minutes since the teardown started. */
  readonly minute: number;
}

/** Lists one night's scheduled deletion attempts in order. @throws RangeError for any other kind of schedule. */
export function readDeletionAttempts(stacks: readonly AssembledStack[]): readonly DeletionAttempt[] {
  const schedules = resourcesOf(stacks, 'AWS::Scheduler::Schedule').map(({ stack: { name: by }, id, resource }) => {
    const { ScheduleExpression: cron, Target: target } = resource.Properties ?? {};
    const [, minutes, hours] = /^cron\(([\d,]+) ([\d,]+) \* \* \? \*\)$/.exec(String(cron)) ?? [];
    const { StackName: stack } = JSON.parse(String(asObject(target)['Input'] ?? '{}')) as { StackName?: string };
    if (minutes === undefined || hours === undefined || stack === undefined) {
      throw new RangeError(
        `${by}/${id}: got ${String(cron)} for ${stack}, allowed: minutes and hours, every day, for a stack`,
      );
    }
    const [firstHour = '0'] = hours.split(',');
    const times = hours.split(',').flatMap((hour) => minutes.split(',').map((minute) => timeOf(hour, minute)));
    return { by, stack, times, firstHour };
  });
  const start = Math.min(...schedules.map(({ firstHour }) => timeOf(firstHour, '0')));
  return schedules
    .flatMap(({ by, stack, times }) =>
      times.map((time) => ({ by, stack, minute: (time - start + DAY_MINUTES) % DAY_MINUTES })),
    )
    .sort((left, right) => left.minute - right.minute);
}

function timeOf(hour: string, minute: string): number {
  return Number(hour) * HOUR_MINUTES + Number(minute);
}

export interface TeardownOptions {
  /** How long a stack's deletion takes. Its imports stay in use until then. */
  readonly minutesToGo: (stack: string) => number;
  /** Selects attempts that fail, as during an AWS outage. @default none */
  readonly fails?: (pass: DeletionAttempt) => boolean;
}

/**
 * Returns the stacks that survive the teardown. An attempt fails while another stack imports from its target, or once
 * its schedule has been deleted.
 */
export function stacksLeft(
  stacks: readonly AssembledStack[],
  references: readonly StackReference[],
  passes: readonly DeletionAttempt[],
  { minutesToGo, fails = () => false }: TeardownOptions,
): readonly string[] {
  const deletedAt = new Map<string, number>();
  const exists = (stack: string, minute: number) => (deletedAt.get(stack) ?? Number.POSITIVE_INFINITY) > minute;
  for (const pass of passes) {
    const { by, stack, minute } = pass;
    if (deletedAt.has(stack) || !exists(by, minute) || fails(pass)) continue;
    const importers = references.filter(
      ({ kind, to, from }) => kind === 'strong' && to.name === stack && from.name !== stack,
    );
    if (importers.some(({ from }) => exists(from.name, minute))) continue;
    deletedAt.set(stack, minute + minutesToGo(stack));
  }
  return stacks.map(({ name }) => name).filter((name) => !deletedAt.has(name));
}
