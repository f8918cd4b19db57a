/** Estimates how many instances a load needs, and whether an environment's maximum size can serve it. */

import { usableVcpus } from '../../lib/model/server-role.ts';
import { INSTANCE_TYPES } from '../../regions/aws-facts.ts';
import type { InstanceGroup } from '../topology/instance-groups.ts';
import { BOX_STORAGE_THREAD_MS, BOX_VOLUME_USE_MAX, CPU_MS, SYNC_CPU_MS, TARGET_UTILIZATION } from './assumptions.ts';
import { BURSTABLE_BASELINES, SECONDS_PER_MONTH } from './prices.ts';
import { estimateTraffic, type Load, storedGb } from './traffic.ts';

export interface Loads {
  /** The accounts service and the token server. */
  readonly accounts: Load;
  readonly sync: Load;
}

const GB_PER_GIB = 2 ** 30 / 1e9;
const MS_PER_MONTH = 1000 * SECONDS_PER_MONTH;

/** The vCPUs that Sync requests keep busy on average, in the storage service or in its MySQL database. */
export function busySyncVcpus(load: Load, part: keyof typeof SYNC_CPU_MS): number {
  const { requests, writes } = estimateTraffic(load, 'storage');
  return ((requests - writes) * SYNC_CPU_MS[part].read + writes * SYNC_CPU_MS[part].write) / MS_PER_MONTH;
}

/** The vCPUs that a role keeps busy on average. */
function busyVcpus(role: string, loads: Loads): number {
  const accounts = estimateTraffic(loads.accounts, 'accounts');
  const tokens = estimateTraffic(loads.accounts, 'tokens');
  const services = {
    webhead: accounts.requests * CPU_MS.request + accounts.passwordHashes * CPU_MS.passwordHash,
    keysigner: accounts.signatures * CPU_MS.signature,
    dbwriter: (accounts.commands + tokens.commands) * CPU_MS.command,
    tokenserver: tokens.requests * CPU_MS.request,
    syncstorage: busySyncVcpus(loads.sync, 'service') * MS_PER_MONTH,
  };
  const box = Object.values(services).reduce((sum, ms) => sum + ms);
  const monthlyMs: Partial<Record<string, number>> = { ...services, box };
  return (monthlyMs[role] ?? 0) / MS_PER_MONTH;
}

/**
 * @returns the instances needed on average and at the peak, unrounded, with the headroom that Auto Scaling keeps. Both are
 * 0 for an unknown instance type.
 */
export function demand({ role, instanceType }: Pick<InstanceGroup, 'role' | 'instanceType'>, loads: Loads) {
  const vcpus = INSTANCE_TYPES[instanceType]?.vcpus;
  const average = vcpus ? busyVcpus(role, loads) / TARGET_UTILIZATION / usableVcpus(role, vcpus) : 0;
  const { peakToAverage } = (role === 'syncstorage' ? loads.sync : loads.accounts).mix;
  return { average, peak: average * peakToAverage, peakToAverage };
}

/**
 * The instances that Auto Scaling adds to a group, averaged over a day. Half of the requests are assumed to arrive at the
 * peak rate.
 * @param loads the share of the group's region.
 */
export function addedInstances(group: InstanceGroup, loads: Loads): number {
  const { machinesMin, machinesMax } = group;
  const { average, peak, peakToAverage } = demand(group, loads);
  const added = (needed: number) => Math.max(0, Math.min(machinesMax, Math.ceil(needed)) - machinesMin);
  const peakTime = 0.5 / peakToAverage;
  return peakTime * added(peak) + (1 - peakTime) * added((0.5 * average) / (1 - peakTime));
}

/** The vCPUs that a group of burstable instances uses above its baseline, averaged over a day. */
export function surplusVcpus({ role, instanceType, machinesMin }: InstanceGroup, loads: Loads): number {
  const baseline = BURSTABLE_BASELINES[instanceType];
  if (baseline === undefined) return 0;
  return Math.max(0, busyVcpus(role, loads) - machinesMin * baseline * (INSTANCE_TYPES[instanceType]?.vcpus ?? 0));
}

/**
 * Lists the groups that are too small. Each region must serve the whole peak, because the other may fail. The capacity of
 * the accounts' database is not known, and so not checked.
 */
export function instanceBottlenecks(groups: readonly InstanceGroup[], loads: Loads): readonly string[] {
  const bottlenecks = new Set<string>();
  for (const group of groups) {
    const { role, instanceType, machinesMax } = group;
    const needed = Math.ceil(demand(group, loads).peak);
    if (needed > machinesMax)
      bottlenecks.add(`${role}: the peak needs the CPUs of ${needed} x ${instanceType}, the maximum is ${machinesMax}`);
  }
  return [...bottlenecks];
}

/** Lists the limits of a box that a larger instance does not lift. */
export function boxBottlenecks(load: Load, volumeGib: number): readonly string[] {
  const requests = estimateTraffic(load, 'storage').requests * load.mix.peakToAverage;
  const threads = (requests * BOX_STORAGE_THREAD_MS) / MS_PER_MONTH / TARGET_UTILIZATION;
  const neededGib = boxVolumeGib(storedGb(load));
  const usersMax = Math.floor(load.users / threads).toLocaleString('en-US');
  return [
    ...(threads > 1 ? [`box: the one thread of Sync storage serves ${usersMax} such users; use clusters`] : []),
    ...(neededGib > volumeGib
      ? [`box: the Sync data needs a volume of ${neededGib} GiB, volumeGiB is ${volumeGib}`]
      : []),
  ];
}

/** The smallest volume on which a box can hold and back up this much Sync data. */
export function boxVolumeGib(dataGb: number): number {
  return Math.ceil(dataGb / GB_PER_GIB / BOX_VOLUME_USE_MAX);
}
