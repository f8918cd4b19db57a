/**
 * Measures how many cores each role (service) uses during a load test, from local CPU time counters or from CloudWatch.
 */

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { timeoutOptions, withClient } from '../../../app/platform/aws/aws.ts';
import { instanceTypeFacts } from '../../../regions/aws-facts.ts';
import type { Group } from './auto-scaling.ts';
import type { BusyCores, MeasureCpu } from './target.ts';

/** Linux counts CPU time in /proc in hundredths of a second. */
const TICK_MS = 10;
/** The processes of a box that exist once, and do their work on the main thread. */
const SINGLE_THREADED_ROLES = ['box', 'syncstorage', 'dbwriter', 'tokenserver'];
/** A prime, so that the samples do not fall in step with the load. */
const STATE_SAMPLE_MS = 47;

interface CpuCounter {
  /** A process ID or an instance ID. */
  readonly id: string;
  readonly role: string;
  /** Cumulative CPU time since the process or instance started. */
  readonly cpuMs: number;
}

export function cpuFromCounters(readCounters: () => Promise<readonly CpuCounter[]>): MeasureCpu {
  return async (seconds, signal) => {
    const initialCpuMs = new Map((await readCounters()).map(({ id, cpuMs }) => [id, cpuMs]));
    await sleep(1000 * seconds, undefined, { signal });
    return (await readCounters()).map(({ id, role, cpuMs }) => ({
      role,
      cores: (cpuMs - (initialCpuMs.get(id) ?? 0)) / 1000 / seconds,
    }));
  };
}

/**
 * Measures the processes of a box. The role `box` is its own process, which runs or supervises the services.
 * A single-threaded role's utilization is that of its main thread, and so excludes password hashes.
 */
export function cpuOfBox(pid: number): MeasureCpu {
  return async (seconds, signal) => {
    const limited = (await readTreeCounters(pid)).filter(({ role }) => SINGLE_THREADED_ROLES.includes(role));
    const [busy, utilizations] = await Promise.all([
      cpuFromCounters(() => readTreeCounters(pid))(seconds, signal),
      Promise.all(limited.map(async ({ id, role }) => [role, await measureMainThread(id, seconds, signal)] as const)),
    ]);
    const utilizationByRole = new Map(utilizations);
    return busy.map((sample) => {
      const utilization = utilizationByRole.get(sample.role);
      return utilization === undefined || Number.isNaN(utilization) ? sample : { ...sample, utilization };
    });
  };
}

/**
 * SQLite blocks the thread until each commit is on disk, so the result also counts the share of samples in which the
 * thread waits for the disk (state D).
 * @returns the share of the time in which the thread was busy, or NaN if the process has exited
 */
async function measureMainThread(pid: string, seconds: number, signal: AbortSignal): Promise<number> {
  const readStat = () => readProcFile(`${pid}/task/${pid}/stat`);
  const initialCpuMs = parseCpuMs(await readStat());
  let samples = 0;
  let diskWaits = 0;
  const timer = setInterval(async () => {
    samples += 1;
    if ((await readStat()).includes(') D ')) diskWaits += 1;
  }, STATE_SAMPLE_MS);
  await sleep(1000 * seconds, undefined, { signal }).finally(() => clearInterval(timer));
  return (parseCpuMs(await readStat()) - initialCpuMs) / 1000 / seconds + diskWaits / Math.max(1, samples);
}

const readProcFile = (path: string) => readFile(`/proc/${path}`, 'utf8').catch(() => '');

/**
 * Reads the CPU counters of a process and its descendants. A process's role is its script name, except that the password
 * hashing process (stretcher) counts toward the HTTP service (webhead). Returns an empty list if /proc is unavailable.
 */
async function readTreeCounters(pid: number): Promise<readonly CpuCounter[]> {
  const [command, stat, children] = await Promise.all([
    readProcFile(`${pid}/cmdline`),
    readProcFile(`${pid}/stat`),
    readProcFile(`${pid}/task/${pid}/children`),
  ]);
  const role = /^[^\0]*mysqld\0/.test(command)
    ? 'mysql'
    : /([\w-]+)\.js\0/.exec(command)?.[1]?.replace('stretcher', 'webhead');
  const cpuMs = parseCpuMs(stat);
  const own = role === undefined || Number.isNaN(cpuMs) ? [] : [{ id: String(pid), role, cpuMs }];
  const childPids = children.split(' ').filter(Boolean).map(Number);
  return [...own, ...(await Promise.all(childPids.map(readTreeCounters))).flat()];
}

export interface MeteredInstance {
  readonly service: 'EC2' | 'RDS';
  readonly region: string;
  readonly id: string;
  readonly role: string;
  readonly vcpus: number;
}

/**
 * Measures CPU use from each instance's `CPUUtilization` metric. Reading the counters on the instances would need SSM
 * commands, which the signing service's instances do not accept. Without detailed monitoring, the metric has one data
 * point per five minutes, so a shorter measurement has no result.
 */
export function cpuFromCloudWatch(
  readGroups: () => Promise<readonly Group[]>,
  databases: readonly MeteredInstance[] = [],
): MeasureCpu {
  return async (seconds, signal) => {
    const StartTime = new Date();
    await sleep(1000 * seconds, undefined, { signal });
    const { default: sdk } = await import('@aws-sdk/client-cloudwatch');
    const query = { MetricName: 'CPUUtilization', StartTime, EndTime: new Date(), Period: 300 };
    const samples: BusyCores[] = [];
    const servers = (await readGroups())
      .flatMap(({ instances }) => instances)
      .map(({ region, instanceId: id, role, type }) => ({
        service: 'EC2',
        region,
        id,
        role,
        ...instanceTypeFacts(type),
      }));
    for (const { service, region, id, role, vcpus } of [...servers, ...databases]) {
      const Dimensions = [{ Name: service === 'RDS' ? 'DBInstanceIdentifier' : 'InstanceId', Value: id }];
      const { Datapoints: points = [] } = await withClient(new sdk.CloudWatch({ region }), (client) =>
        client.getMetricStatistics(
          { ...query, Namespace: `AWS/${service}`, Dimensions, Statistics: ['Average'] },
          timeoutOptions(),
        ),
      );
      const percent = points.reduce((sum, { Average = 0 }) => sum + Average, 0) / points.length;
      if (points.length > 0) samples.push({ role, cores: (percent / 100) * vcpus, utilization: percent / 100 });
    }
    return samples;
  };
}

/** Returns the total CPU time in the text of `/proc/PID/stat`, or NaN if the text is empty. */
export function parseCpuMs(stat: string): number {
  // Fields 11 and 12 are utime and stime. Counting starts after the process name, which can contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return TICK_MS * (Number(fields[11]) + Number(fields[12]));
}
