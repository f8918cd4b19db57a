/**
 * Remembers when each account's devices last uploaded or downloaded passwords, for dates.ts. It is kept in memory, so
 * that a download writes nothing. What it does not know is reported as later than it was, which only weakens a date.
 */

import { LRUCache } from 'lru-cache';
import type { StoredRecord, Target } from '../../ports.ts';

/** About 3 MB. */
const ACCOUNTS_MAX = 10_000;

/** Times are in hundredths of a second since the epoch. Other collections than `passwords` are ignored. */
export interface DeviceActivity {
  /** Call it before the write. */
  noteUpload(target: Target): void;
  noteDownload(target: Target, records: readonly StoredRecord[]): void;
  /**
   * The last time that a device can have received or sent the record with this timestamp. Call it during an upload,
   * whose own device counts only if it has downloaded the record, and may therefore be sending it back unchanged.
   */
  transferredAt(owner: string, modified: number): number;
  /** The last download of any record. */
  downloadedAt(owner: string): number;
}

interface Activity {
  /** The session or token of the most recent device. */
  device: string | undefined;
  /** The earliest timestamp that it has downloaded since another device was active. */
  oldestDownloaded: number;
  otherDevicesActiveAt: number;
  activeAt: number;
  downloadedAt: number;
}

export function createDeviceActivity(now: () => number): DeviceActivity {
  /** Covers the time before this process started, and the evicted accounts. */
  let unknownUntil = now();
  const accounts = new LRUCache<string, Activity>({
    max: ACCOUNTS_MAX,
    dispose: ({ activeAt }) => {
      unknownUntil = Math.max(unknownUntil, activeAt);
    },
  });
  const activityOf = (owner: string): Activity =>
    accounts.get(owner) ?? {
      device: undefined,
      oldestDownloaded: Number.POSITIVE_INFINITY,
      otherDevicesActiveAt: unknownUntil,
      activeAt: unknownUntil,
      downloadedAt: unknownUntil,
    };
  const noteRequest = ({ collection, owner, sessionId, tokenId }: Target): Activity | undefined => {
    if (collection !== 'passwords' || owner === undefined) return undefined;
    const activity = activityOf(owner);
    const device = sessionId ?? tokenId;
    if (device !== activity.device) {
      activity.device = device;
      activity.oldestDownloaded = Number.POSITIVE_INFINITY;
      activity.otherDevicesActiveAt = activity.activeAt;
    }
    activity.activeAt = Math.max(activity.activeAt, now());
    accounts.set(owner, activity);
    return activity;
  };
  return {
    noteUpload: (target) => void noteRequest(target),
    noteDownload: (target, records) => {
      const activity = records.length === 0 ? undefined : noteRequest(target);
      if (activity === undefined) return;
      activity.downloadedAt = activity.activeAt;
      for (const { modified } of records) activity.oldestDownloaded = Math.min(activity.oldestDownloaded, modified);
    },
    transferredAt: (owner, modified) => {
      const { oldestDownloaded, downloadedAt, otherDevicesActiveAt } = activityOf(owner);
      return Math.max(modified, otherDevicesActiveAt, modified >= oldestDownloaded ? downloadedAt : 0);
    },
    downloadedAt: (owner) => activityOf(owner).downloadedAt,
  };
}
