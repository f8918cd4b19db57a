/**
 * Computes the nightly deletion schedule for the stacks of a short-lived environment. Deletion runs in repeated passes,
 * and each pass tries to delete every stack in dependency order.
 */

import { DAY_HOURS, DAY_MS, HOUR_MINUTES, HOUR_MS } from '../../app/platform/durations.ts';
import type { Environment } from '../../regions/schema.ts';

export interface DeletableStack {
  readonly name: string;
  /** The stacks that this stack depends on, which must be deleted after it. */
  readonly needs: readonly string[];
}

export interface DeletionPass {
  readonly stack: string;
  /** A six-field EventBridge Scheduler cron expression, in UTC. */
  readonly cron: string;
}

/**
 * How long the passes continue: enough for the longest chain of slow deletions, plus retries. A stack that survives
 * this window remains until the next night.
 */
const WINDOW_HOURS = 6;
/** The retry interval for a stack that is still in use or still being deleted. */
const MINUTES_BETWEEN_PASSES = 20;
/**
 * The delay between deleting a stack and deleting the stacks that it depends on. It is long enough for an empty stack.
 * If a deletion takes longer, the dependencies are deleted in a later pass.
 */
const MINUTES_BETWEEN_LEVELS = 1;
const LEVELS_MAX = MINUTES_BETWEEN_PASSES / MINUTES_BETWEEN_LEVELS - 1;

/**
 * Schedules repeated deletion attempts for one night, with dependent stacks before their dependencies.
 * @param deletedAtHour the UTC hour of the first pass.
 * @throws RangeError if the dependencies have a cycle or are too deep for one pass.
 */
export function deletionPasses(stacks: readonly DeletableStack[], deletedAtHour: number): readonly DeletionPass[] {
  const levels = computeLevels(stacks);
  const hours = Array.from({ length: WINDOW_HOURS }, (_, offset) => (deletedAtHour + offset) % DAY_HOURS).join(',');
  return stacks.map(({ name }) => {
    const level = levels.get(name) ?? 0;
    if (level > LEVELS_MAX)
      throw new RangeError(`${name} has a chain of ${level} dependent stacks, allowed: ${LEVELS_MAX}`);
    const minutes: number[] = [];
    for (let minute = level * MINUTES_BETWEEN_LEVELS; minute < HOUR_MINUTES; minute += MINUTES_BETWEEN_PASSES) {
      minutes.push(minute);
    }
    return { stack: name, cron: `cron(${minutes.join(',')} ${hours} * * ? *)` };
  });
}

/** @returns a sentence with the hours of the nightly deletion, if it is under way or starts within `durationMs`. */
export function findDeletionConflict(
  { name, lifetime }: Pick<Environment, 'name' | 'lifetime'>,
  now: number,
  durationMs: number,
): string | undefined {
  if (lifetime === undefined || !('deletedAtHour' in lifetime)) return undefined;
  const { deletedAtHour } = lifetime;
  const sinceStartMs = (now - deletedAtHour * HOUR_MS) % DAY_MS;
  if (sinceStartMs >= WINDOW_HOURS * HOUR_MS && sinceStartMs + durationMs < DAY_MS) return undefined;
  const formatHour = (hour: number) => `${String(hour % DAY_HOURS).padStart(2, '0')}:00`;
  return `${name} deletes itself from ${formatHour(deletedAtHour)} to ${formatHour(deletedAtHour + WINDOW_HOURS)} UTC`;
}

/** Returns each stack's level, which is the length of its longest chain of dependents. Level 0 is deleted first. */
function computeLevels(stacks: readonly DeletableStack[]): ReadonlyMap<string, number> {
  const dependents = new Map(stacks.map(({ name }) => [name, stacks.filter(({ needs }) => needs.includes(name))]));
  const levels = new Map<string, number>();
  const levelOf = (name: string, path: readonly string[]): number => {
    const cached = levels.get(name);
    if (cached !== undefined) return cached;
    if (path.includes(name)) throw new RangeError(`stacks have a dependency cycle: ${[...path, name].join(' > ')}`);
    const level = Math.max(
      0,
      ...(dependents.get(name) ?? []).map((dependent) => levelOf(dependent.name, [...path, name]) + 1),
    );
    levels.set(name, level);
    return level;
  };
  for (const { name } of stacks) levelOf(name, []);
  return levels;
}
