/** Rereads the backup folder for a status request, without letting a sleeping or hung disk block the caller. */

import { singleFlight, withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { BackupFolder } from './backup-folder.ts';
import { describeFailure } from './inspect-folder.ts';
import type { BackupFailure } from './status.ts';

/** How long a caller waits for a refresh, which then continues in the background. A metrics scrape waits longer. */
const CALLER_TIMEOUT_MS = 3000;
/** How long a refresh may take before the folder counts as unresponsive. A sleeping disk spins up within this time. */
const UNRESPONSIVE_AFTER_MS = 45_000;

interface FolderRefresher {
  /** Starts a refresh, or joins the pending one. Waits at most CALLER_TIMEOUT_MS, and never rejects. */
  refresh(): Promise<void>;
  /** Waits until the pending refresh, if any, has ended. @throws CallTimedOut after UNRESPONSIVE_AFTER_MS */
  waitUntilIdle(): Promise<void>;
  /** Returns why the latest refresh failed or hangs, or undefined if it succeeded. */
  failure(): BackupFailure | undefined;
  /** Call this after a backup has used the folder, because its outcome is more recent. */
  forgetFailure(): void;
}

interface RefresherOptions {
  readonly folder: BackupFolder;
  readonly log: Log;
  readonly now: () => number;
  /** Also called after a failed refresh, because a read-only folder can still reveal a damaged backup. */
  readonly onRefreshed: () => void;
}

export function createFolderRefresher({ folder, log, now, onRefreshed }: RefresherOptions): FolderRefresher {
  let latestRefresh = Promise.resolve();
  let failure: BackupFailure | undefined;

  const recordSuccess = () => {
    if (failure !== undefined) log.info(`${folder.path} is usable again`);
    failure = undefined;
  };
  const recordFailure = (reason: string) => {
    if (reason !== failure?.reason) log.error({ reason }, `${folder.path} is unusable`);
    failure = { kind: 'folder', at: now(), reason };
  };
  const recordError = (error: unknown) => recordFailure(describeFailure(error));
  const recordHang = () => recordFailure(`${folder.path} does not respond: check its disk or share`);
  if (folder.failureAtStart !== undefined) recordFailure(folder.failureAtStart);

  const startOrJoinRefresh = singleFlight(CALLER_TIMEOUT_MS, () => {
    const recorded = folder.refresh().then(recordSuccess, recordError).finally(onRefreshed);
    const hangTimer = setTimeout(recordHang, UNRESPONSIVE_AFTER_MS);
    latestRefresh = recorded.finally(() => clearTimeout(hangTimer));
    return latestRefresh;
  });

  return {
    refresh: () => startOrJoinRefresh().catch(() => undefined),
    waitUntilIdle: () => withTimeout(latestRefresh, UNRESPONSIVE_AFTER_MS),
    failure: () => failure,
    forgetFailure: () => {
      failure = undefined;
    },
  };
}
