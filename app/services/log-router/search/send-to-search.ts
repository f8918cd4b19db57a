/** The queue consumer that indexes log lines in OpenSearch. */

import { setTimeout as wait } from 'node:timers/promises';
import { DAY_MS } from '../../../platform/durations.ts';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import { toLogDocument } from '../documents.ts';
import type { QueuedFrame, QueueReader } from '../queue/reader.ts';
import type { LineToStore, SearchClient } from './client.ts';
import type { Deliver } from './deliver.ts';

/** Frame bytes per bulk request. The resulting documents are about the same size. */
const BULK_BYTES = 2 ** 20;
/**
 * The number of concurrent bulk requests. Several are needed to keep OpenSearch busy, because a cross-region round trip
 * takes longer than indexing one batch.
 */
export const MAX_CONCURRENT_BULKS = 4;
/** Delay after the reader has caught up, so that lines accumulate into fewer, larger requests. */
const LINGER_MS = 250;
/** Poll interval for the index template. Nothing is sent until it exists. */
const TEMPLATE_INTERVAL_MS = 5000;
const LOG_EVERY_MS = 60_000;

interface SearchSenderOptions {
  readonly reader: QueueReader;
  readonly client: SearchClient;
  readonly deliver: Deliver;
  /** Retention in days. Older lines are skipped, because their index has been deleted. */
  readonly daysKept: number;
  /** Delay between reads. @default none while there is a backlog */
  readonly pauseMs?: number;
  /** Poll interval for the index template. @default 5 s */
  readonly templateIntervalMs?: number;
  readonly now: () => number;
  readonly signal: AbortSignal;
  readonly log: Log;
}

/** Indexes lines until `signal` aborts. Unacknowledged lines are resent after the next start. */
export async function sendToSearch(options: SearchSenderOptions): Promise<void> {
  const { reader, deliver, daysKept, pauseMs, now, signal } = options;
  await waitForTemplate(options);
  /** Bulk requests in queue order. A request's position is committed only after all earlier requests have finished. */
  const bulks: { readonly end: number; readonly sent: Promise<void>; isDone: boolean }[] = [];

  const send = (frames: readonly QueuedFrame[], end: number) => {
    const timeRange = { oldest: now() - daysKept * DAY_MS, newest: now() + DAY_MS };
    const lines = frames.map((frame) => toIndexableLine(frame, timeRange)).filter((line) => line !== undefined);
    const sent = deliver(lines, signal).then(async () => {
      bulk.isDone = true;
      // Remove the finished requests at the head of the list. The position of the last of them is committed below.
      const firstPending = bulks.findIndex(({ isDone }) => !isDone);
      const [lastFinished] = bulks.splice(0, firstPending === -1 ? bulks.length : firstPending).slice(-1);
      // Collapse consecutive finished requests into the last of them, so that the list stays short.
      const compacted = bulks.filter(({ isDone }, index) => !(isDone && bulks[index + 1]?.isDone));
      bulks.splice(0, bulks.length, ...compacted);
      if (lastFinished !== undefined) await reader.finish(lastFinished.end);
    });
    const bulk = { end, sent, isDone: false };
    bulks.push(bulk);
    // Avoid an unhandled rejection. The promise is awaited below.
    sent.catch(() => undefined);
  };

  while (!signal.aborted) {
    const frames = await reader.read(BULK_BYTES);
    const lastFrame = frames.at(-1);
    if (lastFrame === undefined) continue;
    send(frames, lastFrame.end);
    // Count only unfinished requests toward the limit. Later requests must keep flowing, because `deliver` gives up on
    // a failing line only after it sees other lines succeed.
    const inFlight = bulks.filter(({ isDone }) => !isDone).map(({ sent }) => sent);
    if (inFlight.length >= MAX_CONCURRENT_BULKS) await ignoreAbortError(Promise.race(inFlight), signal);
    const waitMs = pauseMs ?? (totalBytes(frames) < BULK_BYTES / 2 ? LINGER_MS : 0);
    if (waitMs > 0) await ignoreAbortError(wait(waitMs, undefined, { signal }), signal);
  }
  await Promise.allSettled(bulks.map(({ sent }) => sent));
}

/**
 * Waits until the index template exists. An index created without the template would permanently have the wrong field
 * types.
 */
async function waitForTemplate(options: SearchSenderOptions): Promise<void> {
  const { client, templateIntervalMs = TEMPLATE_INTERVAL_MS, signal, log } = options;
  const mayLog = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  while (!signal.aborted) {
    try {
      if (await client.hasTemplate()) return;
      if (mayLog())
        log.error('OpenSearch has no index template: lines stay queued until an operator runs picl-idp logs init');
    } catch (error) {
      if (!signal.aborted && mayLog())
        log.warn({ err: error }, 'cannot check the OpenSearch index template: lines stay queued');
    }
    await ignoreAbortError(wait(templateIntervalMs, undefined, { signal }), signal);
  }
}

function toIndexableLine(
  frame: QueuedFrame,
  { oldest, newest }: { readonly oldest: number; readonly newest: number },
): LineToStore | undefined {
  const { id, writtenAt, members } = toLogDocument(frame);
  if (writtenAt < oldest) return undefined;
  // An instance with a skewed clock must not create an index for a future day.
  return {
    id,
    writtenAt: writtenAt > newest ? frame.arrivedAt : writtenAt,
    text: JSON.stringify(members),
    source: frame,
  };
}

function totalBytes(frames: readonly QueuedFrame[]): number {
  return frames.reduce((bytes, { frame }) => bytes + frame.length, 0);
}

/** Awaits `work`, ignoring its error if `signal` has aborted. */
async function ignoreAbortError(work: Promise<unknown> | undefined, signal: AbortSignal): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
