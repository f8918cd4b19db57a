/** Tracks how far this region's replica has followed the writer, and waits for it. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../../platform/log/log.ts';
import type { Position } from './position.ts';

/** All waiting requests of a process share one poll. */
const POLL_INTERVAL_MS = 5;
const POLL_INTERVAL_BEHIND_MS = 100;
/** After this long without a writer, old data is all that there is, so the replica serves reads again. */
const WRITER_LOST_MS = 10_000;
const HEALTHY_LAG_MICROS = 30_000_000;

export interface Replica {
  /** The highest epoch that this process has seen anywhere. */
  epoch(): number;
  noteEpoch(epoch: number): void;
  /** The position that was last read from the replica. */
  applied(): Position;
  /** Reads the replica's position. Never rejects. */
  refresh(): Promise<void>;
  /** Waits for a position that the writer has just reported. @returns false on a timeout, or if its epoch has ended. */
  waitFor(position: Position): Promise<boolean>;
  /** Whether the last wait timed out, so that a write could not be acknowledged. */
  isBehind(): boolean;
  /** Whether the writer is known to have newer data, so that the replica must not serve reads. */
  isStale(): boolean;
  isHealthy(): boolean;
}

interface ReplicaOptions {
  readonly readPosition: () => Promise<Position>;
  readonly waitMs: number;
  /** Monotonic ms. */
  readonly now: () => number;
  readonly log: Log;
}

export function trackReplica({ readPosition, waitMs, now, log }: ReplicaOptions): Replica {
  /** Each checks whether its wait is over. Their number is bounded by the rate of commands times `waitMs`. */
  const waiters = new Set<() => void>();
  let applied: Position = { epoch: 0, micros: 0 };
  let highestEpoch = 0;
  let writer = { micros: 0, respondedAt: 0 };
  /** `isConfirmed`: the writer responded after the timeout. Otherwise the writer's failure may have caused it. */
  let behind: { isConfirmed: boolean } | undefined;
  let isPolling = false;

  const noteEpoch = (epoch: number) => {
    highestEpoch = Math.max(highestEpoch, epoch);
  };
  const refresh = async () => {
    // An unreachable replica makes no progress, which the waits then report.
    applied = await readPosition().catch(() => applied);
    noteEpoch(applied.epoch);
  };
  const poll = async () => {
    isPolling = true;
    while (waiters.size > 0) {
      await refresh();
      for (const check of waiters) check();
      if (waiters.size > 0) await sleep(behind ? POLL_INTERVAL_BEHIND_MS : POLL_INTERVAL_MS);
    }
    isPolling = false;
  };
  const setBehind = (isBehind: boolean) => {
    if (isBehind && !behind) log.warn({ ms: waitMs }, 'the MySQL replica is behind');
    if (!isBehind && behind) log.info('the MySQL replica has caught up');
    behind = isBehind ? (behind ?? { isConfirmed: false }) : undefined;
  };
  // A server in an earlier epoch may be the former writer, with rows that the current writer never had.
  const isSuperseded = () => applied.epoch < highestEpoch;
  const isStale = () => isSuperseded() || (behind?.isConfirmed === true && now() - writer.respondedAt < WRITER_LOST_MS);

  return {
    epoch: () => highestEpoch,
    noteEpoch,
    applied: () => applied,
    refresh,
    waitFor: async ({ epoch, micros }) => {
      noteEpoch(epoch);
      if (epoch < highestEpoch) return false;
      writer = { micros, respondedAt: now() };
      if (behind) behind.isConfirmed = true;
      return new Promise((resolve) => {
        const finish = (hasArrived: boolean) => {
          clearTimeout(timer);
          waiters.delete(check);
          if (epoch === highestEpoch) setBehind(!hasArrived);
          resolve(hasArrived);
        };
        const check = () => {
          // A later epoch proves nothing: a promotion may have lost the write.
          if (epoch < highestEpoch) finish(false);
          else if (applied.epoch === epoch && applied.micros >= micros) finish(true);
        };
        const timer = setTimeout(finish, waitMs, false);
        waiters.add(check);
        if (!isPolling) void poll();
      });
    },
    isBehind: () => behind !== undefined || isSuperseded(),
    isStale,
    isHealthy: () => {
      if (!behind || !isStale()) return true;
      return !isSuperseded() && writer.micros - applied.micros <= HEALTHY_LAG_MICROS;
    },
  };
}
