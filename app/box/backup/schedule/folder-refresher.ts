/** Rereads the backup folder for a status request, without letting a sleeping or hung disk block the caller. */

import { singleFlight, withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import { type BackupFolder, describeFailure } from './backup-folder.ts';
import type { BackupStatus } from './status.ts';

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
  failure(): BackupStatus['failure'];
}

/** @param onRefreshed is called after each successful refresh */
export function createFolderRefresher(
  folder: BackupFolder,
  now: () => number,
  onRefreshed: () => void,
): FolderRefresher {
  let latestRefresh = Promise.resolve();
  let failure: BackupStatus['failure'];

  const recordSuccess = () => {
    failure = undefined;
    onRefreshed();
  };
  const recordError = (error: unknown) => {
    failure = { at: now(), reason: describeFailure(error) };
  };
  const recordHang = () => {
    failure = { at: now(), reason: `${folder.path} does not respond: check its disk or share` };
  };

  const startOrJoinRefresh = singleFlight(CALLER_TIMEOUT_MS, () => {
    const recorded = folder.refresh().then(recordSuccess, recordError);
    const hangTimer = setTimeout(recordHang, UNRESPONSIVE_AFTER_MS);
    latestRefresh = recorded.finally(() => clearTimeout(hangTimer));
    return latestRefresh;
  });

  return {
    refresh: () => startOrJoinRefresh().catch(() => undefined),
    waitUntilIdle: () => withTimeout(latestRefresh, UNRESPONSIVE_AFTER_MS),
    failure: () => failure,
  };
}
