/**
 * Shared helpers for Cassandra store operations: deadlines, compare-and-swap, and the writes that must follow an LWT.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from '../../platform/concurrency/waiting.ts';
import { StoreUnavailable } from '../errors.ts';
import type { Requester } from '../ports.ts';
import type { CassandraClient, NamedValues } from './client.ts';
import { textOf } from './columns.ts';
import type { Confirmations } from './confirmation.ts';
import { executeLwt, type Lwt, type LwtOutcome } from './lwt.ts';

export interface StoreContext {
  readonly client: CassandraClient;
  readonly confirmations: Confirmations;
  /** The local region. Rate limit counters and events are stored per region. */
  readonly region: string;
  /** ms since the epoch */
  readonly now: () => number;
  /** Generates the uuid by which a writer recognizes its own change. */
  readonly newId: () => string;
  readonly sessionIdleMs: number;
  /** Time budget of an operation. No attempt starts after it. */
  readonly operationTimeoutMs: number;
}

/** Maximum random backoff between attempts, so that competing writers do not collide again. */
const MAX_BACKOFF_MS = 50;

export function operationDeadline({
  now,
  operationTimeoutMs,
}: Pick<StoreContext, 'now' | 'operationTimeoutMs'>): number {
  return now() + operationTimeoutMs;
}

export function runLwt(context: StoreContext, lwt: Lwt, deadline: number): Promise<LwtOutcome> {
  return executeLwt(lwt, { client: context.client, now: context.now, deadline });
}

/**
 * Retries the writes that must follow an LWT until they succeed or the deadline passes. The writes must have fixed
 * timestamps, so that a retry cannot overwrite newer data.
 * @throws StoreUnavailable with `outcomeUnknown`, because the LWT itself was applied.
 */
export async function retryUntilDone(
  { now }: Pick<StoreContext, 'now'>,
  followUpWrites: () => Promise<void>,
  deadline: number,
): Promise<void> {
  const shouldRetry = (error: unknown) => error instanceof StoreUnavailable && now() < deadline;
  await afterPartialWrite(retry(followUpWrites, { shouldRetry, pause: randomBackoff }));
}

/**
 * Awaits the remainder of an operation that has already written something, and marks any failure as `outcomeUnknown`.
 */
export async function afterPartialWrite<Value>(remainingWork: Promise<Value>): Promise<Value> {
  try {
    return await remainingWork;
  } catch (error) {
    throw error instanceof StoreUnavailable ? asOutcomeUnknown(error) : error;
  }
}

/**
 * Creates a function that resolves a timed-out LWT from the row's `change_id`: our write was applied (`mine`), the row
 * is unchanged (`as-seen`), or another writer won (`moved`).
 */
export function classifyByChange({ seenId, changeId }: Pick<Swap, 'seenId' | 'changeId'>): Lwt['classify'] {
  return (row) => {
    const id = textOf(row, 'change_id');
    if (id === changeId) return 'mine';
    return id === seenId ? 'as-seen' : 'moved';
  };
}

/** A compare-and-swap of a whole row. */
export interface Swap {
  readonly scope: Lwt['scope'];
  /** `create` and `change` write `change_id`, and `change` compares `seen_change_id`. */
  readonly statements: { readonly read: string; readonly create: string; readonly change: string };
  readonly keys: NamedValues;
  readonly values: NamedValues;
  /** The `change_id` that was read; empty if there was no row. */
  readonly seenId: string;
  readonly changeId: string;
}

/** @returns true if the swap was applied, false if a concurrent change won. */
export async function swapRow(
  context: StoreContext,
  { scope, statements, keys, values, seenId, changeId }: Swap,
  deadline: number = operationDeadline(context),
): Promise<boolean> {
  const newValues = { ...values, ...keys, change_id: changeId };
  const lwt: Lwt = {
    scope,
    change:
      seenId === ''
        ? { cql: statements.create, values: newValues }
        : { cql: statements.change, values: { ...newValues, seen_change_id: seenId } },
    readBack: { cql: statements.read, values: keys },
    classify: classifyByChange({ seenId, changeId }),
  };
  return (await runLwt(context, lwt, deadline)).outcome === 'done';
}

function asOutcomeUnknown(cause: StoreUnavailable): StoreUnavailable {
  return cause.outcomeUnknown ? cause : new StoreUnavailable(cause.message, { cause, outcomeUnknown: true });
}

export function randomBackoff(): Promise<void> {
  return sleep(Math.random() * MAX_BACKOFF_MS);
}

/**
 * Returns the rate limit key for cross-region reads in operations that have no client IP address. These reads are
 * limited per account or user instead.
 */
export function requesterFor(id: string): Requester {
  return { clientAddress: id };
}
