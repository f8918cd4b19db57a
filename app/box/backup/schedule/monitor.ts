/** Tells an uptime monitor whether the backups have a problem. The URL is public, so it reveals nothing else. */

import type { RequestListener } from 'node:http';
import { cachedCall } from '../../../platform/concurrency/bounded-calls.ts';
import type { BackupScheduler } from './scheduler.ts';
import { hasProblem } from './status.ts';

/** The cache keeps strangers from loading the backup folder's disk. */
const CACHE_OPTIONS = { intervalMs: 2000, timeoutMs: 10_000, now: () => performance.now() };

export function createBackupMonitor(backups: BackupScheduler): RequestListener {
  const readStatus = cachedCall(CACHE_OPTIONS, () => backups.refreshStatus());
  return async (_request, response) => {
    const isFailing = await readStatus().then(hasProblem, () => true);
    response.writeHead(isFailing ? 503 : 200, { 'content-type': 'application/json', 'cache-control': 'no-store' });
    response.end('{}');
  };
}
