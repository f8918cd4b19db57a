/**
 * Helpers for locks that are stored in a Cassandra row. The owner updates the row as a heartbeat, and the lock is taken
 * over if the heartbeats stop.
 */

import { randomUUID } from 'node:crypto';
import { StoreUnavailable } from '../errors.ts';
import type { SchemaSession } from './schema-version.ts';

export interface Lease {
  readonly owner: string;
  /** A display name for the owner, shown by processes that wait for the lock. */
  readonly ownerName: string;
  /** Time of the last heartbeat, or 0 once the lock is released. */
  readonly at: number;
}

type LeaseStep<Row> =
  | { readonly action: 'hold'; readonly row: Row }
  | { readonly action: 'insert'; readonly newLease: Lease }
  | { readonly action: 'take-over'; readonly newLease: Lease; readonly row: Row }
  | { readonly action: 'wait'; readonly row: Row; readonly isNewOwner: boolean };

/**
 * Creates an owner id for this process, and a function that chooses the next action from the current lock row. To avoid
 * clock skew, the age of a heartbeat is measured from when this process first saw it.
 */
export function createLeaseContender(ownerName: string, now: () => number, heartbeatTimeoutMs: number) {
  const owner = randomUUID();
  let lastObserved: (Lease & { readonly since: number }) | undefined;
  const nextStep = <Row extends Lease>(row: Row | undefined): LeaseStep<Row> => {
    // This also detects that an earlier LWT with an unknown outcome has succeeded.
    if (row?.owner === owner) return { action: 'hold', row };
    const newLease = { owner, ownerName, at: Math.max(now(), (row?.at ?? 0) + 1) };
    if (row === undefined) return { action: 'insert', newLease };
    if (row.at === 0) return { action: 'take-over', newLease, row };
    const isNewOwner = lastObserved?.owner !== row.owner;
    if (lastObserved === undefined || isNewOwner || lastObserved.at !== row.at) lastObserved = { ...row, since: now() };
    return now() - lastObserved.since >= heartbeatTimeoutMs
      ? { action: 'take-over', newLease, row }
      : { action: 'wait', row, isNewOwner };
  };
  return { owner, nextStep };
}

export function leaseOf(row: Readonly<Record<string, unknown>>): Lease {
  return { owner: String(row['owner']), ownerName: String(row['runner']), at: Number(row['at']) };
}

export interface Statement {
  readonly cql: string;
  readonly parameters: readonly unknown[];
}

/** Runs an LWT. @returns false if its outcome is unknown. The caller must read the row afterwards in either case. */
export async function tryLwt(
  session: Pick<SchemaSession, 'executeSerial'>,
  { cql, parameters }: Statement,
): Promise<boolean> {
  try {
    await session.executeSerial(cql, parameters);
    return true;
  } catch (error) {
    if (error instanceof StoreUnavailable && error.outcomeUnknown) return false;
    throw error;
  }
}
