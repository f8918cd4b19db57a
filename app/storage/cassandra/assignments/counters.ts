/**
 * Global counters, updated by compare-and-swap: the used capacity (slots) of each Sync storage node, and the last
 * allocated uid.
 */

import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import { StoreUnavailable } from '../../errors.ts';
import type { Row } from '../client.ts';
import { numberOf, textOf } from '../columns.ts';
import { operationDeadline, randomBackoff, type StoreContext, type Swap, swapRow } from '../operation.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

const { readNumber: read, createNumber: create, changeNumber: change } = ASSIGNMENT_STATEMENTS;

/** Maximum attempts when other dbwriters win the race. */
const ATTEMPTS_MAX = 20;
/**
 * The number of leading hex digits of the `change_id` column that store `CounterState.recounts`. One write therefore
 * updates both the counter's value and its recount number.
 */
const RECOUNTS_DIGITS = 8;

export interface CounterState {
  readonly number: number;
  /**
   * How many times the counter was recomputed from the actual users. A recount already removes unused reservations, so
   * slots that were reserved before it must not be released again.
   */
  readonly recounts: number;
}

/** The name of the counter that holds a service's last allocated uid. */
export function uidCounterName(service: string): string {
  return `uid ${service}`;
}

/** Reads a counter in the local region. A counter that was never written is 0. */
export async function readLocalCounter({ client }: Pick<StoreContext, 'client'>, name: string): Promise<CounterState> {
  const [row] = await client.read(read, { name });
  return toCounterState(row);
}

/**
 * Updates a counter, which starts at 0.
 * @param computeValue returns the new value, or undefined to leave it unchanged.
 * @param options.isRecount whether the new value is independent of the old one.
 * @returns the previous value. If a response was lost, the update may have been applied twice, which wastes a few uids
 * or slots.
 */
export async function updateCounter(
  context: StoreContext,
  name: string,
  computeValue: (current: CounterState) => number | undefined,
  { isRecount = false } = {},
): Promise<CounterState> {
  const deadline = operationDeadline(context);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const [row] = await context.client.read(read, { name }, { confirmed: 'serial' });
    const current = toCounterState(row);
    const newValue = computeValue(current);
    if (newValue === undefined) return current;
    const recountsHex = (current.recounts + Number(isRecount)).toString(16).padStart(RECOUNTS_DIGITS, '0');
    const swap: Swap = {
      scope: 'global',
      statements: { read, create, change },
      keys: { name },
      values: { number: newValue },
      seenId: textOf(row, 'change_id'),
      changeId: recountsHex + context.newId().slice(RECOUNTS_DIGITS),
    };
    if (await swapRow(context, swap, deadline)) return current;
    await randomBackoff();
  }
  throw new StoreUnavailable(
    `a counter was modified concurrently ${ATTEMPTS_MAX} times: too many dbwriters for one storage node`,
  );
}

/** Raises every service's uid counter to `next(lastUid)`. Never lowers one. */
export async function raiseUidCounters(context: StoreContext, next: (lastUid: number) => number): Promise<void> {
  for (const service of Object.keys(SERVICE_PATTERNS))
    await updateCounter(context, uidCounterName(service), ({ number }) =>
      next(number) > number ? next(number) : undefined,
    );
}

function toCounterState(row: Row | undefined): CounterState {
  const recounts = Number.parseInt(textOf(row, 'change_id').slice(0, RECOUNTS_DIGITS), 16) || 0;
  return { number: numberOf(row, 'number'), recounts };
}
