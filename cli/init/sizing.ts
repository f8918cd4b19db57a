/** Chooses the cheapest sizes that serve a number of users, in the model of `picl-idp cost`. */

import { DEFAULT_STORAGE_CAPACITY } from '../../app/box/plan/built-in-storage.ts';
import type { ClusterSize, OneMachine, TwoRegions } from '../../regions/schema.ts';
import { BOX_VOLUME_GIB_MAX, type SyncDatabase } from '../../regions/shape.ts';
import { mixOfToday, type Population } from '../../regions/traffic.ts';
import { cheapestSyncDatabase } from '../cost/aurora.ts';
import { boxBottlenecks, boxVolumeGib, demand } from '../cost/capacity.ts';
import { type Load, storedGb } from '../cost/traffic.ts';

export interface Audience {
  /** @default - the smallest sizes */
  readonly users?: number | undefined;
  readonly population?: Population | undefined;
}

/** The accounts database is not modeled. The plan's criteria size it for this many. */
export const ACCOUNTS_MAX = 2_000_000;
const BOX_VOLUME_GIB_MIN = 10;
const INSTANCES = { min: 3, smallestMax: 6, max: 100 };
const SMALL_CLUSTER_USERS_MAX = 100_000;

// Both survive a zone outage. Burstable instances have unlimited credits, so they are never throttled.
const SMALL = {
  webhead: 'c7g.medium',
  service: 't4g.small',
  ring: { instanceType: 'm7g.large', volumeGiB: 20, replicationFactor: 3 },
  search: { instanceType: 't3.small.search', machines: 3, volumeGiB: 20, daysKept: 14 },
};
const LARGE: typeof SMALL = {
  webhead: 'c7g.large',
  service: 'c7g.medium',
  ring: { instanceType: 'm7g.xlarge', volumeGiB: 200, replicationFactor: 3 },
  search: { instanceType: 't3.medium.search', machines: 3, volumeGiB: 100, daysKept: 14 },
};

export interface ClusterSizes extends Pick<TwoRegions, 'clusters' | 'ring' | 'search'> {
  readonly storage: ClusterSize;
  /** Undefined if no single database carries the load. */
  readonly syncDatabase: SyncDatabase | undefined;
}

function loadOf({ users = 0, population }: Audience): Load {
  return { users, mix: mixOfToday(population) };
}

export function fitsBox(audience: Audience): boolean {
  return boxBottlenecks(loadOf(audience), BOX_VOLUME_GIB_MAX).length === 0;
}

export function fitsOneSyncNode(audience: Audience): boolean {
  return sizeClusters(audience).syncDatabase !== undefined;
}

/** Returns the most users of the population that pass the check, rounded down to two digits. */
export function mostUsers(fits: (audience: Audience) => boolean, population: Population | undefined): number {
  let users = ACCOUNTS_MAX;
  while (users > 0 && !fits({ users, population })) users -= 10 ** Math.max(0, String(users - 1).length - 2);
  return users;
}

/** Within one storage thread, two vCPUs suffice. More memory caches more of the data. */
export function sizeBox(audience: Audience): OneMachine {
  const volumeGiB = Math.max(BOX_VOLUME_GIB_MIN, boxVolumeGib(storedGb(loadOf(audience))));
  // The smallest box holds the default number, so a lower estimate is no reason to turn users away.
  const users = Math.max(DEFAULT_STORAGE_CAPACITY, audience.users ?? 0);
  return { instanceType: volumeGiB > 50 ? 't4g.medium' : 't4g.small', volumeGiB, users };
}

export function sizeClusters(audience: Audience): ClusterSizes {
  const load = loadOf(audience);
  const { webhead, service, ring, search } = load.users > SMALL_CLUSTER_USERS_MAX ? LARGE : SMALL;
  const sizeOf = (role: string, instanceType: string): ClusterSize => {
    // Unused capacity is free, so the maximum leaves room for twice the peak.
    const needed = 2 * Math.ceil(demand({ role, instanceType }, { accounts: load, sync: load }).peak);
    const machinesMax = Math.min(INSTANCES.max, Math.max(INSTANCES.smallestMax, needed));
    return { instanceType, machinesMin: INSTANCES.min, machinesMax };
  };
  return {
    clusters: {
      webhead: sizeOf('webhead', webhead),
      keysigner: sizeOf('keysigner', service),
      dbwriter: sizeOf('dbwriter', service),
      tokenserver: sizeOf('tokenserver', service),
    },
    ring,
    search: load.users > ACCOUNTS_MAX / 2 ? { ...search, volumeGiB: 2 * search.volumeGiB } : search,
    // Storage uses one vCPU, so a larger type would add no capacity.
    storage: sizeOf('syncstorage', 'c7g.medium'),
    syncDatabase: cheapestSyncDatabase(load),
  };
}
