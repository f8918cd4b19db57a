/**
 * The health check of a service that writes to MySQL. It commits a test write, because a full disk leaves reads and
 * rollbacks working: a commit waits indefinitely for space in the binary log, and a table fails only when it must grow.
 */

import { singleFlight } from '../../platform/concurrency/bounded-calls.ts';
import { MINUTE_MS } from '../../platform/durations.ts';
import { outsideRequests } from '../../platform/http/request-id.ts';
import { StoreUnavailable } from '../errors.ts';
import { MysqlError } from './errors.ts';
import { fixOf } from './fixes.ts';

/** Anyone can request a heartbeat, and each test write adds to the binary log. */
const PROBE_INTERVAL_MS = 10_000;
const PROBE_AFTER_FAILURE_MS = 2000;
/** Shorter than the heartbeat's own timeout, whose error would not name the fix. */
const PROBE_TIMEOUT_MS = 4000;
/** Each table has its own free pages, so a test write can succeed while another table cannot grow. */
const DISK_FULL_HOLD_MS = MINUTE_MS;
const DEFAULT_FIX =
  'Check that the server is running and is not overloaded, and that the disks of its data and binary logs are not full';

export interface WriteProbe {
  /** @throws StoreUnavailable, whose message names the fix */
  check(): Promise<void>;
  /** Receives the error of a failed operation. If MySQL caused it, the next test write is early and large. */
  noteFailure(error: unknown): void;
}

/**
 * @param write commits a transaction that inserts rows and deletes them again. Two rules apply to their keys:
 * - The first row must be small and keep its key, which no other process uses. A blocked commit outlives its
 *   connection, and its lock then keeps later test writes from each occupying another of the server's connections.
 * - A large row must have a new key. InnoDB turns an insert into an update if a deleted row with that key is not yet
 *   purged. Rolling back the update of a large value needs free space, and MySQL crashes if there is none.
 */
export function createWriteProbe(write: (options: { readonly isLarge: boolean }) => Promise<void>): WriteProbe {
  let hasFailed = false;
  let latest: { readonly at: number; readonly result: Promise<void> } | undefined;
  let diskFull: { readonly at: number; readonly error: MysqlError } | undefined;

  const writeOnce = singleFlight(PROBE_TIMEOUT_MS, () => {
    const isLarge = hasFailed;
    hasFailed = false;
    return outsideRequests(() => write({ isLarge }));
  });
  const probe = () =>
    writeOnce().catch((error: unknown) => {
      hasFailed = true;
      throw cannotWrite(error);
    });

  return {
    check: async () => {
      const at = performance.now();
      if (diskFull !== undefined && at - diskFull.at < DISK_FULL_HOLD_MS) throw cannotWrite(diskFull.error);
      const intervalMs = hasFailed ? PROBE_AFTER_FAILURE_MS : PROBE_INTERVAL_MS;
      if (latest === undefined || at - latest.at >= intervalMs) latest = { at, result: probe() };
      await latest.result;
    },
    noteFailure: (error) => {
      const cause = findMysqlError(error);
      hasFailed ||= cause !== undefined;
      if (cause?.isDiskFull) diskFull = { at: performance.now(), error: cause };
    },
  };
}

/** Describes a failed write, with its fix. */
export function cannotWrite(cause: unknown): StoreUnavailable {
  const error = findMysqlError(cause);
  const fix = error?.isDiskFull ? 'Its disk is full: free space or enlarge it' : error && fixOf(error);
  return new StoreUnavailable(`MySQL cannot commit a write. ${fix ?? DEFAULT_FIX}`, { cause });
}

function findMysqlError(error: unknown): MysqlError | undefined {
  if (error instanceof MysqlError) return error;
  return error instanceof Error ? findMysqlError(error.cause) : undefined;
}
