/**
 * Delivers log lines to OpenSearch.
 *
 * While OpenSearch stores nothing, it is assumed to be down and lines are retried without limit. If a line keeps
 * failing while other lines are stored, the line is set aside so that it does not block the queue:
 * - After temporary errors, such as a write-blocked index, the line is postponed (moved to a retry queue).
 * - After errors of unknown cause, the line is treated as invalid and written to the dead-letter file.
 * A line that OpenSearch reports as invalid goes to the dead-letter file immediately.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import { createRestartBackoff } from '../../../platform/process/restart-backoff.ts';
import type { BulkItemResult, LineToStore, SearchClient } from './client.ts';
import type { DeadLetterFile, LineResult } from './refused-lines.ts';

/**
 * The number of attempts before a failing line is set aside, provided that other lines succeed. Five attempts take
 * about three seconds.
 */
const MAX_ATTEMPTS = 5;
/**
 * For this long after a postponement, failing lines are postponed at once. Otherwise a write-blocked index would slow
 * every bulk request.
 */
const POSTPONE_IMMEDIATELY_MS = 60_000;
/**
 * A rejected batch is split in halves to find the offending line. Once this many single lines have been rejected and
 * none was stored, the problem is in OpenSearch and splitting stops.
 */
const MAX_SINGLE_REJECTIONS = 8;
const LOG_EVERY_MS = 60_000;

/** The document was created, or already existed. */
const STORED_STATUSES = [201, 409];
/** OpenSearch is overloaded, write-blocked or not set up. The line itself is not the cause. */
const RETRYABLE_STATUSES = [401, 403, 404, 429, 502, 503, 504];
/** The error type, with status 400, when OpenSearch cannot create more indices. */
const INDEX_LIMIT_ERROR = 'validation_exception';
/** The result for a line that got no response. */
const NO_RESPONSE: BulkItemResult = { status: 0 };

/** Resolves once every line is indexed, postponed or permanently rejected. @throws if `signal` aborts first */
export type Deliver = (lines: readonly LineToStore[], signal: AbortSignal) => Promise<void>;

interface DeliveryOptions {
  readonly client: SearchClient;
  readonly refused: DeadLetterFile;
  /** Queues lines for a later retry. If it fails, the current delivery keeps retrying them. */
  readonly postpone: (lines: readonly LineToStore[]) => Promise<void>;
  readonly log: Log;
}

interface Attempt {
  /** Start time of the attempt. */
  readonly at: number;
  readonly signal: AbortSignal;
}

export function createDelivery({ client, refused: deadLetterFile, postpone, log }: DeliveryOptions): Deliver {
  const mayLogRetry = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  const mayLogRefused = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  const mayLogSaveError = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  /** When OpenSearch last stored a line, and when lines were last postponed. */
  let lastStoredAt = Number.NEGATIVE_INFINITY;
  let lastPostponedAt = Number.NEGATIVE_INFINITY;

  const deadLetter = async (lines: readonly LineResult[]) => {
    const [first] = lines;
    if (first === undefined) return;
    if (mayLogRefused()) log.error(failureLogFields(first), 'OpenSearch permanently rejected a line');
    // Continue even if the dead-letter file cannot be written: the lines are counted, and the archive has them.
    await deadLetterFile.append(lines).catch((error: unknown) => {
      if (mayLogSaveError()) log.error({ err: error }, 'cannot save rejected lines');
    });
  };

  /** Makes one delivery attempt. @returns the lines that need a retry */
  const tryOnce = async (lines: readonly LineToStore[], attempt: Attempt): Promise<readonly LineResult[]> => {
    const response = await client.add(lines);
    attempt.signal.throwIfAborted();
    if (response.outcome === 'refused') {
      if (lines.length === 1)
        return lines.map((line) => ({ line, why: { status: response.statusCode, isOfRequest: true } }));
      return bisect(lines, attempt);
    }
    if (response.outcome === 'unavailable') {
      if (mayLogRetry()) log.warn({ err: response.cause }, 'OpenSearch is unavailable: lines stay queued');
      return withoutResponse(lines);
    }
    const results = lines.map((line, index) => ({ line, why: response.items[index] ?? NO_RESPONSE }));
    const {
      stored,
      refused: invalidLines,
      later: temporaryFailures = [],
      suspect: unexplainedFailures = [],
    } = groupByVerdict(results);
    if (stored !== undefined) lastStoredAt = performance.now();
    if (invalidLines !== undefined) await deadLetter(invalidLines);
    return [...temporaryFailures, ...unexplainedFailures];
  };

  /** Bisects a rejected batch to find the offending line. */
  const bisect = async (lines: readonly LineToStore[], attempt: Attempt): Promise<readonly LineResult[]> => {
    const middle = lines.length >> 1;
    const first = lines.slice(0, middle);
    const second = lines.slice(middle);
    const remaining = await tryOnce(first, attempt);
    const isServerFailing = remaining.length >= MAX_SINGLE_REJECTIONS && lastStoredAt < attempt.at;
    return [...remaining, ...(isServerFailing ? withoutResponse(second) : await tryOnce(second, attempt))];
  };

  const tryToPostpone = async (lines: readonly LineResult[]): Promise<boolean> => {
    try {
      await postpone(lines.map(({ line }) => line));
      lastPostponedAt = performance.now();
      return true;
    } catch (error) {
      if (mayLogRetry()) log.warn({ err: error }, 'cannot postpone failing lines: they are blocking other lines');
      return false;
    }
  };

  /**
   * Postpones or dead-letters failing lines. Does nothing unless OpenSearch has stored a line since this delivery
   * started.
   * @returns the lines to retry
   */
  const setAsideFailing = async (
    lines: readonly LineResult[],
    {
      isLastTry,
      areLinesInvalid,
      since: deliveryStartedAt,
    }: { isLastTry: boolean; areLinesInvalid: boolean; since: number },
  ) => {
    const { later: temporaryFailures = [], suspect: unexplainedFailures = [] } = groupByVerdict(lines);
    if (lastStoredAt < deliveryStartedAt) return lines;
    if (areLinesInvalid) await deadLetter(unexplainedFailures);
    const shouldPostpone =
      temporaryFailures.length > 0 && (isLastTry || performance.now() - lastPostponedAt < POSTPONE_IMMEDIATELY_MS);
    const isPostponed = shouldPostpone && (await tryToPostpone(temporaryFailures));
    return [...(isPostponed ? [] : temporaryFailures), ...(areLinesInvalid ? [] : unexplainedFailures)];
  };

  const deliver: Deliver = async (lines, signal) => {
    const nextWaitMs = createRestartBackoff();
    const deliveryStartedAt = performance.now();
    let remaining = lines;
    let triedAt = Number.POSITIVE_INFINITY;
    for (let tries = 1; remaining.length > 0; tries += 1) {
      const isLastTry = tries >= MAX_ATTEMPTS;
      // Treat the lines as invalid only if OpenSearch has stored other lines since the previous attempt.
      const areLinesInvalid = isLastTry && lastStoredAt >= triedAt;
      triedAt = performance.now();
      const failed = await tryOnce(remaining, { at: triedAt, signal });
      if (failed[0] !== undefined && failed[0].why !== NO_RESPONSE && mayLogRetry())
        log.warn(failureLogFields(failed[0]), 'OpenSearch temporarily rejected some lines: retrying');
      remaining = (await setAsideFailing(failed, { isLastTry, areLinesInvalid, since: deliveryStartedAt })).map(
        ({ line }) => line,
      );
      if (remaining.length > 0) await wait(nextWaitMs(0), undefined, { signal });
    }
  };

  return deliver;
}

function withoutResponse(lines: readonly LineToStore[]): readonly LineResult[] {
  return lines.map((line) => ({ line, why: NO_RESPONSE }));
}

function groupByVerdict(lines: readonly LineResult[]): Partial<Record<Verdict, readonly LineResult[]>> {
  return Object.groupBy(lines, ({ why }) => classifyResult(why));
}

/** Returns the log fields for a failure. Omits OpenSearch's error message, which quotes the line. */
function failureLogFields({ why: { status, error } }: LineResult) {
  return { statusCode: status, code: error?.type };
}

type Verdict =
  | 'stored'
  /** Permanently rejected: a retry cannot succeed. */
  | 'refused'
  /** A temporary failure: retry later. */
  | 'later'
  /** Unknown cause: the line itself may be triggering the failure. */
  | 'suspect';

/** Classifies the per-item results of an OpenSearch bulk request. */
function classifyResult({ status, error, isOfRequest = false }: BulkItemResult): Verdict {
  if (STORED_STATUSES.includes(status)) return 'stored';
  if (status === NO_RESPONSE.status || RETRYABLE_STATUSES.includes(status) || error?.type === INDEX_LIMIT_ERROR)
    return 'later';
  return (status === 400 || status === 413) && !isOfRequest ? 'refused' : 'suspect';
}
