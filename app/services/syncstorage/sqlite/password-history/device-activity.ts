/**
 * Remembers when each account's devices last uploaded or downloaded passwords, for dates.ts. It is kept in memory, so
 * that a download writes nothing. What it does not know is reported as later than it was, which only weakens a date.
 */

import { LRUCache } from 'lru-cache';
import type { Target } from '../../ports.ts';

/** About 3 MB. */
const ACCOUNTS_MAX = 10_000;

/** Times are in hundredths of a second since the epoch. */
export interface DeviceActivity {
  /** Call it before the write. It ignores other collections. */
  noteUpload(target: Target): void;
  /** Call it for a response that has records. It ignores other collections. */
  noteDownload(target: Target): void;
  /** The last upload or download by any device but the most recent one, which is the writer during an upload. */
  otherDevicesActiveAt(owner: string): number;
  downloadedAt(owner: string): number;
}

interface Activity {
  /** The session or token of the most recent device. */
  readonly device: string | undefined;
  readonly activeAt: number;
  readonly otherDevicesActiveAt: number;
  readonly downloadedAt: number;
}

export function createDeviceActivity(now: () => number): DeviceActivity {
  /** Covers the time before this process started, and the evicted accounts. */
  let unknownUntil = now();
  const accounts = new LRUCache<string, Activity>({
    max: ACCOUNTS_MAX,
    noDisposeOnSet: true,
    dispose: ({ activeAt }) => {
      unknownUntil = Math.max(unknownUntil, activeAt);
    },
  });
  const activityOf = (owner: string): Activity =>
    accounts.peek(owner) ?? {
      device: undefined,
      activeAt: unknownUntil,
      otherDevicesActiveAt: unknownUntil,
      downloadedAt: unknownUntil,
    };
  const note = ({ collection, owner, sessionId, tokenId }: Target, isDownload: boolean) => {
    if (collection !== 'passwords' || owner === undefined) return;
    const last = activityOf(owner);
    const device = sessionId ?? tokenId;
    const activeAt = Math.max(last.activeAt, now());
    accounts.set(owner, {
      device,
      activeAt,
      otherDevicesActiveAt: device === last.device ? last.otherDevicesActiveAt : last.activeAt,
      downloadedAt: isDownload ? activeAt : last.downloadedAt,
    });
  };
  return {
    noteUpload: (target) => note(target, false),
    noteDownload: (target) => note(target, true),
    otherDevicesActiveAt: (owner) => activityOf(owner).otherDevicesActiveAt,
    downloadedAt: (owner) => activityOf(owner).downloadedAt,
  };
}
