/**
 * Global counters, updated by compare-and-swap: the used capacity (slots) of each storage node, and the last
 * allocated uid.
 */

import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import { StoreUnavailable } from '../../errors.ts';
import type { Row } from '../client.ts';
import { numberOf, textOf } from '../columns.ts';
import { operationDeadline, randomBackoff, type StoreContext, type Swap, swapRow } from '../operation.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

const COUNTER_STATEMENTS: Swap['statements'] = {
  read: ASSIGNMENT_STATEMENTS.readNumber,
  create: ASSIGNMENT_STATEMENTS.createNumber,
  change: ASSIGNMENT_STATEMENTS.changeNumber,
};

/** Maximum attempts when other dbwriters win the race. */
const ATTEMPTS_MAX = 20;
/** How many leading hex digits of a change id hold the number of recounts. This is the first group of a UUID. */
const RECOUNTS_DIGITS = 8;

export interface CounterState {
  /** The counter's value. */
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
  const [row] = await client.read(COUNTER_STATEMENTS.read, { name });
  return toCounterState(row);
}

/**
 * Updates a counter, which starts at 0. If another dbwriter changes the counter first, this reads it again and retries.
 * If a response from Cassandra is lost, the update may be applied twice, which wastes a few uids or slots.
 * @param computeValue returns the new value, or undefined to leave it unchanged. It is called once per attempt.
 * @param options.isRecount whether the new value comes from counting the actual users. If so, `recounts` increases.
 * @returns the counter's state before the update.
 * @throws StoreUnavailable if Cassandra is unavailable, or if every attempt loses the race.
 */
export async function updateCounter(
  context: StoreContext,
  name: string,
  computeValue: (current: CounterState) => number | undefined,
  { isRecount = false } = {},
): Promise<CounterState> {
  const deadline = operationDeadline(context);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const [row] = await context.client.read(COUNTER_STATEMENTS.read, { name }, { confirmed: 'serial' });
    const current = toCounterState(row);
    const newValue = computeValue(current);
    if (newValue === undefined) return current;
    const recounts = isRecount ? current.recounts + 1 : current.recounts;
    const swap: Swap = {
      scope: 'global',
      statements: COUNTER_STATEMENTS,
      keys: { name },
      values: { number: newValue },
      seenId: textOf(row, 'change_id'),
      changeId: encodeChangeId(recounts, context.newId()),
    };
    const isApplied = await swapRow(context, swap, deadline);
    if (isApplied) return current;
    await randomBackoff();
  }
  throw new StoreUnavailable(
    `a counter was modified concurrently ${ATTEMPTS_MAX} times: too many dbwriters for one storage node`,
  );
}

/** Raises every service's uid counter to `next(lastUid)`. Never lowers one. */
export async function raiseUidCounters(context: StoreContext, next: (lastUid: number) => number): Promise<void> {
  const raise = (counter: CounterState) => {
    const raisedUid = next(counter.number);
    return raisedUid > counter.number ? raisedUid : undefined;
  };
  for (const service of Object.keys(SERVICE_PATTERNS)) await updateCounter(context, uidCounterName(service), raise);
}

function toCounterState(row: Row | undefined): CounterState {
  return { number: numberOf(row, 'number'), recounts: decodeRecounts(textOf(row, 'change_id')) };
}

/**
 * Builds the value of the `change_id` column. The table has no column for the number of recounts, so that number
 * replaces the first digits of a random UUID. The remaining digits still identify the write for compare-and-swap.
 * @example encodeChangeId(26, '9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d') // '0000001a-3b7d-4bad-9bdd-2b0d7b3dcb6d'
 */
function encodeChangeId(recounts: number, uuid: string): string {
  const recountsHex = recounts.toString(16).padStart(RECOUNTS_DIGITS, '0');
  return recountsHex + uuid.slice(RECOUNTS_DIGITS);
}

/** Reads the number that {@link encodeChangeId} stored. A counter without a row has an empty id, which gives 0. */
function decodeRecounts(changeId: string): number {
  const recountsHex = changeId.slice(0, RECOUNTS_DIGITS);
  return Number.parseInt(recountsHex, 16) || 0;
}
