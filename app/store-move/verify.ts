/** Reads two stores and compares the count and an order-independent digest of each kind of record. */

import { hash } from 'node:crypto';
import { DAY_MS, MINUTE_MS } from '../platform/durations.ts';
import { type ExportPort, pagesOf, type Totals } from './ports.ts';
import { expiryOf, FIELDS, KINDS, type Kind } from './records.ts';

/** Fields that a correct move may change. */
const NOT_COMPARED: Readonly<Partial<Record<Kind, readonly string[]>>> = {
  // SQL raises an index that two devices have in common.
  messages: ['index'],
  // These are the maximum over all regions, and one region's counter may expire during the move.
  limits: ['hits', 'blockedUntil'],
  events: ['cursor'],
};

export const DIFFERENCE_ADVICE =
  'The target stays closed. Run this command with --undo, check that nothing else writes to either store, and start again';

/** A database whose clock is ahead expires rows early. */
export const CLOCK_SKEW_MS = MINUTE_MS;
/** Longer than reading one kind takes. Records that expire later share one subtotal, which bounds the memory. */
const HORIZON_MS = 7 * DAY_MS;

interface VerifyOptions {
  readonly now: () => number;
  /** Called with the number of rows in each page of the source. */
  readonly onRows: (kind: Kind, rows: number) => void;
}

/**
 * TTLs keep running in a paused store. Records are therefore added up by the minute of their expiry, and both stores
 * are judged at one instant after they were read.
 * @throws Error that names the first kind that differs.
 */
export async function verify(source: ExportPort, target: ExportPort, { now, onRows }: VerifyOptions): Promise<Totals> {
  let totals: Totals = {};
  for (const kind of KINDS) {
    const [sourceAt, targetAt] = await Promise.all([
      addUp(source, kind, { now, onRows }),
      addUp(target, kind, { now, onRows: () => undefined }),
    ]);
    const instant = now() + CLOCK_SKEW_MS;
    const expected = sourceAt(instant);
    const actual = targetAt(instant);
    if (expected.count !== actual.count || expected.digest !== actual.digest)
      throw new Error(
        `the ${kind} differ: the source has ${expected.count} with digest ${expected.digest}, the target ${actual.count} with digest ${actual.digest}. ${DIFFERENCE_ADVICE}`,
      );
    totals = { ...totals, [kind]: actual };
  }
  return totals;
}

/** @returns a function that gives the total of the records that expire after an instant. */
async function addUp(store: ExportPort, kind: Kind, { now, onRows }: VerifyOptions) {
  const startedAt = now();
  const fields = FIELDS[kind].filter((field) => !NOT_COMPARED[kind]?.includes(field));
  const subtotals = new Map<number, { count: number; sum: bigint }>();
  for await (const { records, rows } of pagesOf(store, kind)) {
    for (const record of records) {
      const expiry = expiryOf(kind, record);
      if (expiry <= startedAt) continue;
      const minute = expiry > startedAt + HORIZON_MS ? Number.POSITIVE_INFINITY : Math.floor(expiry / MINUTE_MS);
      const subtotal = subtotals.get(minute) ?? { count: 0, sum: 0n };
      // Cassandra stores null as an empty string or 0.
      const values = fields.map((field) => Reflect.get(record, field) || null);
      const text = JSON.stringify(values, kind === 'users' ? bigintsAsText : undefined);
      subtotals.set(minute, {
        count: subtotal.count + 1,
        sum: subtotal.sum + BigInt(`0x${hash('sha256', text).slice(-32)}`),
      });
    }
    onRows(kind, rows);
  }
  return (instant: number) => {
    const live = [...subtotals].filter(([minute]) => minute * MINUTE_MS > instant).map(([, subtotal]) => subtotal);
    const sum = live.reduce((total, subtotal) => total + subtotal.sum, 0n);
    const count = live.reduce((total, subtotal) => total + subtotal.count, 0);
    return { count, digest: BigInt.asUintN(128, sum).toString(16).padStart(32, '0') };
  };
}

function bigintsAsText(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}
