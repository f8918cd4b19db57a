/** Runs conditional writes (LWTs) to a known outcome: after a timeout, the row is read back before the call returns. */

import { setTimeout as wait } from 'node:timers/promises';
import { StoreUnavailable } from '../errors.ts';
import type { CassandraClient, LwtResult, Row, Values } from './client.ts';

export interface Statement {
  readonly cql: string;
  readonly values: Values;
}

/**
 * The result of a timed-out LWT, as determined by reading the row back.
 * `mine`: the row has a value unique to this writer, so the write was applied.
 * `as-seen`: the row still meets the LWT's condition, so the write can be retried.
 * `moved`: a competing write changed the row, so this write was not applied and never will be.
 * `obscured`: later writes hide whether this write was applied.
 */
export type ChangeState = 'mine' | 'as-seen' | 'moved' | 'obscured';

export interface Lwt {
  /** `global` uses SERIAL across all regions, and `region` uses LOCAL_SERIAL. */
  readonly scope: 'global' | 'region';
  /** The conditional statement. Its values are fixed up front, so retries are identical. */
  readonly change: Statement;
  /** Reads the row that `change` writes, with every column that `classify` needs. */
  readonly readBack: Statement;
  /** Only called when an outcome was unknown, with the row that `readBack` found. */
  readonly classify: (row: Row | undefined) => ChangeState;
  /**
   * A second LWT that writes the same values again. It runs if `change` timed out but was applied.
   * If the coordinator of a LOCAL_SERIAL write crashes, the next reader or writer completes the write, but only in the
   * local data center. Writing the values again replicates them to the other regions.
   */
  readonly again?: Statement;
}

/**
 * `done`: the write was applied. `moved`: its condition failed, and `row` is the current row with at least the
 * condition's columns, or undefined if no row exists.
 */
export type LwtOutcome = { readonly outcome: 'done' } | { readonly outcome: 'moved'; readonly row: Row | undefined };

export interface LwtOptions {
  readonly client: Pick<CassandraClient, 'read' | 'executeSerial'>;
  readonly now: () => number;
  /** No attempt starts after this time, in ms on the `now` clock. */
  readonly deadline: number;
  /** @default a real timer */
  readonly pause?: (ms: number) => Promise<unknown>;
}

/** Random backoff between attempts, so that competing writers do not collide again. */
const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 60;

/**
 * Runs an LWT. Returns `done` only if it was applied, and `moved` only if it was not.
 * @throws StoreUnavailable, with `outcomeUnknown` if the outcome could not be resolved before the deadline.
 */
export async function executeLwt(lwt: Lwt, options: LwtOptions): Promise<LwtOutcome> {
  const { now, deadline, pause = wait } = options;
  if (now() >= deadline)
    throw new StoreUnavailable('the deadline passed before the first attempt of a conditional write');
  const firstAttempt = await tryChange(lwt, options);
  if (!(firstAttempt instanceof StoreUnavailable))
    return firstAttempt.applied ? DONE : { outcome: 'moved', row: firstAttempt.row };
  if (!firstAttempt.outcomeUnknown) throw firstAttempt;
  while (now() < deadline) {
    const outcome = await resolveUnknown(lwt, options);
    if (outcome === 'obscured') break;
    if (outcome !== undefined) return outcome;
    await pause(MIN_BACKOFF_MS + Math.random() * (MAX_BACKOFF_MS - MIN_BACKOFF_MS));
  }
  throw firstAttempt;
}

const DONE = { outcome: 'done' } as const;

/**
 * Resolves the outcome of earlier attempts, and retries if the condition still holds. Returns undefined if the outcome
 * is still unknown.
 */
async function resolveUnknown(lwt: Lwt, options: LwtOptions): Promise<LwtOutcome | 'obscured' | undefined> {
  const { readBack, classify, scope, again } = lwt;
  const { client, now, deadline } = options;
  // A serial read completes any in-progress Paxos round that it finds before it returns the row.
  const consistency = scope === 'global' ? 'serial' : 'local-serial';
  const rows = await catchUnavailable(client.read(readBack.cql, readBack.values, { confirmed: consistency }));
  if (rows instanceof StoreUnavailable) return undefined;
  const [row] = rows;
  switch (classify(row)) {
    case 'mine':
      return again === undefined || (await tryApply({ change: again, scope }, options)) ? DONE : undefined;
    case 'moved':
      return { outcome: 'moved', row };
    case 'obscured':
      return 'obscured';
    case 'as-seen':
      // If this retry is rejected, an earlier attempt may still have been applied late, so the row must be read again.
      return now() < deadline && (await tryApply(lwt, options)) ? DONE : undefined;
  }
}

async function tryApply(change: Pick<Lwt, 'change' | 'scope'>, options: LwtOptions): Promise<boolean> {
  const result = await tryChange(change, options);
  return !(result instanceof StoreUnavailable) && result.applied;
}

function tryChange(
  { change, scope }: Pick<Lwt, 'change' | 'scope'>,
  { client }: LwtOptions,
): Promise<LwtResult | StoreUnavailable> {
  return catchUnavailable(client.executeSerial(change.cql, change.values, scope));
}

/** Returns a StoreUnavailable error as a value instead of throwing it. */
export async function catchUnavailable<Result>(request: Promise<Result>): Promise<Result | StoreUnavailable> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof StoreUnavailable) return error;
    throw error;
  }
}
