/** Delivers lines to OpenSearch with unlimited retries, without letting a failing line block the others. */

import { setTimeout as wait } from 'node:timers/promises';
import { createLogPace, type Log } from '../../platform/log.ts';
import { createRestartBackoff } from '../../platform/restart-backoff.ts';
import { NO_ANSWER, type Verdict, verdictOn } from './answers.ts';
import type { LineToStore, SearchClient } from './client.ts';
import type { JudgedLine, RefusedLines } from './refused-lines.ts';

/** About three seconds. Lines that still fail while others succeed are moved to the postponed queue. */
const TRIES_MAX = 5;
/**
 * For this long after a postponement, failing lines are postponed at once. Otherwise a write-blocked index would slow
 * every bulk request.
 */
const POSTPONING_MS = 60_000;
/** If this many lines are rejected individually and none is stored, OpenSearch is the cause and bisection stops. */
const REFUSED_ALONE_MAX = 8;
const LOG_EVERY_MS = 60_000;

/** Resolves once every line is indexed, postponed or permanently rejected. @throws if `signal` aborts first */
export type Deliver = (lines: readonly LineToStore[], signal: AbortSignal) => Promise<void>;

interface DeliveryOptions {
  readonly client: SearchClient;
  readonly refused: RefusedLines;
  /** Queues lines for a later retry. If it fails, the current delivery keeps retrying them. */
  readonly postpone: (lines: readonly LineToStore[]) => Promise<void>;
  readonly log: Log;
}

interface Try {
  /** Start time of the attempt. */
  readonly at: number;
  readonly signal: AbortSignal;
}

export function createDelivery({ client, refused, postpone, log }: DeliveryOptions): Deliver {
  const mayLogWaiting = createLogPace({ everyMs: LOG_EVERY_MS, now: () => performance.now() });
  const mayLogRefused = createLogPace({ everyMs: LOG_EVERY_MS, now: () => performance.now() });
  const mayLogNotKept = createLogPace({ everyMs: LOG_EVERY_MS, now: () => performance.now() });
  /** When OpenSearch last stored a line, and when lines were last postponed. */
  let storedAt = Number.NEGATIVE_INFINITY;
  let postponedAt = Number.NEGATIVE_INFINITY;

  const refuse = async (lines: readonly JudgedLine[]) => {
    const [first] = lines;
    if (first === undefined) return;
    if (mayLogRefused()) log.error(reasonOf(first), 'OpenSearch permanently rejected a line');
    // Continue even if the dead-letter file cannot be written: the lines are counted, and the archive has them.
    await refused.keep(lines).catch((error: unknown) => {
      if (mayLogNotKept()) log.error({ err: error }, 'cannot save rejected lines');
    });
  };

  /** Makes one delivery attempt. @returns the lines that need a retry */
  const tryOnce = async (lines: readonly LineToStore[], begun: Try): Promise<readonly JudgedLine[]> => {
    const answer = await client.add(lines);
    begun.signal.throwIfAborted();
    if (answer.outcome === 'refused') {
      if (lines.length === 1)
        return lines.map((line) => ({ line, why: { status: answer.statusCode, isOfRequest: true } }));
      return tryHalves(lines, begun);
    }
    if (answer.outcome === 'unavailable') {
      if (mayLogWaiting()) log.warn({ err: answer.cause }, 'OpenSearch is unavailable: lines stay queued');
      return withoutAnswer(lines);
    }
    const judged = lines.map((line, index) => ({ line, why: answer.items[index] ?? NO_ANSWER }));
    const { stored, refused, later = [], suspect = [] } = byVerdict(judged);
    if (stored !== undefined) storedAt = performance.now();
    if (refused !== undefined) await refuse(refused);
    return [...later, ...suspect];
  };

  /** Bisects a rejected batch to find the offending line. */
  const tryHalves = async (lines: readonly LineToStore[], begun: Try): Promise<readonly JudgedLine[]> => {
    const middle = lines.length >> 1;
    const [first, second] = [lines.slice(0, middle), lines.slice(middle)];
    const left = await tryOnce(first, begun);
    const isHopeless = left.length >= REFUSED_ALONE_MAX && storedAt < begun.at;
    return [...left, ...(isHopeless ? withoutAnswer(second) : await tryOnce(second, begun))];
  };

  const tryToPostpone = async (lines: readonly JudgedLine[]): Promise<boolean> => {
    try {
      await postpone(lines.map(({ line }) => line));
      postponedAt = performance.now();
      return true;
    } catch (error) {
      if (mayLogWaiting()) log.warn({ err: error }, 'cannot postpone failing lines: they are blocking other lines');
      return false;
    }
  };

  /** Postpones or rejects failing lines, but only while OpenSearch stores other lines. @returns the lines to retry */
  const stepAside = async (
    lines: readonly JudgedLine[],
    { isLastTry, areToBlame, since }: { isLastTry: boolean; areToBlame: boolean; since: number },
  ) => {
    const { later = [], suspect = [] } = byVerdict(lines);
    if (storedAt < since) return lines;
    if (areToBlame) await refuse(suspect);
    const steps = later.length > 0 && (isLastTry || performance.now() - postponedAt < POSTPONING_MS);
    const isPostponed = steps && (await tryToPostpone(later));
    return [...(isPostponed ? [] : later), ...(areToBlame ? [] : suspect)];
  };

  const deliver: Deliver = async (lines, signal) => {
    const nextWaitMs = createRestartBackoff();
    const since = performance.now();
    let left = lines;
    let triedAt = Number.POSITIVE_INFINITY;
    for (let tries = 1; left.length > 0; tries += 1) {
      const isLastTry = tries >= TRIES_MAX;
      // Blame the lines only if OpenSearch has stored others since the previous attempt.
      const areToBlame = isLastTry && storedAt >= triedAt;
      triedAt = performance.now();
      const waiting = await tryOnce(left, { at: triedAt, signal });
      if (waiting[0] !== undefined && waiting[0].why !== NO_ANSWER && mayLogWaiting())
        log.warn(reasonOf(waiting[0]), 'OpenSearch temporarily rejected some lines: retrying');
      left = (await stepAside(waiting, { isLastTry, areToBlame, since })).map(({ line }) => line);
      if (left.length > 0) await wait(nextWaitMs(0), undefined, { signal });
    }
  };

  return deliver;
}

function withoutAnswer(lines: readonly LineToStore[]): readonly JudgedLine[] {
  return lines.map((line) => ({ line, why: NO_ANSWER }));
}

function byVerdict(lines: readonly JudgedLine[]): Partial<Record<Verdict, readonly JudgedLine[]>> {
  return Object.groupBy(lines, ({ why }) => verdictOn(why));
}

/** Omits OpenSearch's error message, which quotes the line. */
function reasonOf({ why: { status, error } }: JudgedLine) {
  return { statusCode: status, code: error?.type };
}
