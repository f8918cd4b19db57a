/** Estimates how many instances a load needs, and whether an environment's maximum size can serve it. */

import { INSTANCE_TYPES } from '../../regions/aws-facts.ts';
import type { StackResource } from '../assembly.ts';
import type { InstanceGroup } from '../instance-groups.ts';
import { BOX_VOLUME_USE_MAX, CPU_MS, TARGET_UTILIZATION } from './assumptions.ts';
import { SECONDS_PER_MONTH } from './prices.ts';
import { estimateTraffic, type Load, storedGb } from './traffic.ts';

export interface Loads {
  /** The accounts service and the token server. */
  readonly accounts: Load;
  readonly sync: Load;
}

const GB_PER_GIB = 2 ** 30 / 1e9;

/** The vCPUs that a role needs at the average rate, with the headroom that Auto Scaling keeps. */
function averageVcpus(role: string, loads: Loads): number {
  const accounts = estimateTraffic(loads.accounts, 'accounts');
  const tokens = estimateTraffic(loads.accounts, 'tokens');
  const storage = estimateTraffic(loads.sync, 'storage');
  const services = {
    webhead: accounts.requests * CPU_MS.request + accounts.passwordHashes * CPU_MS.passwordHash,
    keysigner: accounts.signatures * CPU_MS.signature,
    dbwriter: (accounts.commands + tokens.commands) * CPU_MS.command,
    tokenserver: tokens.requests * CPU_MS.request,
    syncstorage: storage.requests * CPU_MS.syncRequest,
  };
  const box = Object.values(services).reduce((sum, ms) => sum + ms);
  const monthlyMs: Partial<Record<string, number>> = { ...services, box };
  return (monthlyMs[role] ?? 0) / 1000 / SECONDS_PER_MONTH / TARGET_UTILIZATION;
}

/** @returns the instances needed on average and at the peak, unrounded. Both are 0 for an unknown instance type. */
function demand({ role, instanceType }: InstanceGroup, loads: Loads) {
  const average = averageVcpus(role, loads) / (INSTANCE_TYPES[instanceType]?.vcpus ?? Number.POSITIVE_INFINITY);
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

/**
 * Lists what is too small. Each region must serve the whole peak, because the other may fail. The capacity of the
 * accounts' database is not known, and so not checked.
 */
export function findBottlenecks(
  groups: readonly InstanceGroup[],
  resources: readonly StackResource[],
  loads: Loads,
): readonly string[] {
  const bottlenecks = new Set<string>();
  for (const group of groups) {
    const { role, instanceType, machinesMax } = group;
    const needed = Math.ceil(demand(group, loads).peak);
    if (needed > machinesMax)
      bottlenecks.add(`${role}: the peak needs the CPUs of ${needed} x ${instanceType}, the maximum is ${machinesMax}`);
  }
  const databaseVcpus = Math.ceil(averageVcpus('syncstorage', loads) * loads.sync.mix.peakToAverage);
  const volumeGib = boxVolumeGib(storedGb(loads.sync));
  for (const { stack, resource } of resources) {
    const { DBInstanceClass: dbClass, Size: size } = resource.Properties ?? {};
    if (stack.layer === 'syncdb' && typeof dbClass === 'string' && databaseVcpus > auroraVcpus(dbClass))
      bottlenecks.add(`Sync database: the peak needs ${databaseVcpus} vCPUs, ${dbClass} has ${auroraVcpus(dbClass)}`);
    if (stack.layer === 'box' && resource.Type === 'AWS::EC2::Volume' && volumeGib > Number(size))
      bottlenecks.add(`box: the Sync data needs a volume of ${volumeGib} GiB, volumeGiB is ${size}`);
  }
  return [...bottlenecks];
}

/** The smallest volume on which a box can hold and back up this much Sync data. */
export function boxVolumeGib(dataGb: number): number {
  return Math.ceil(dataGb / GB_PER_GIB / BOX_VOLUME_USE_MAX);
}

/** For example 2 for `db.r7g.large`, 4 for `xlarge` and 8 for `2xlarge`. */
export function auroraVcpus(dbClass: string): number {
  const multiple = /\.(\d*)xlarge$/.exec(dbClass)?.[1];
  return multiple === undefined ? 2 : 4 * Number(multiple || 1);
}
