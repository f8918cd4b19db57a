/**
 * Measures how many cores each role (service) uses during a load test, from local CPU time counters or from CloudWatch.
 */

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { timeoutOptions, withClient } from '../../../app/platform/aws.ts';
import { instanceTypeFacts } from '../../../regions/aws-facts.ts';
import type { Group } from './auto-scaling.ts';
import type { BusyCores, MeasureCpu } from './target.ts';

/** Linux counts CPU time in /proc in hundredths of a second. */
const TICK_MS = 10;
/** The services of a box that run as one process and do their work on its main thread. */
const SINGLE_THREADED_ROLES = ['syncstorage', 'dbwriter', 'tokenserver'];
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
 * Measures the processes of a box. SQLite blocks a service's thread until each commit is on disk, so a single-threaded
 * service's utilization also counts the share of samples in which it waits for the disk (state D).
 */
export function cpuOfBox(pid: number): MeasureCpu {
  return async (seconds, signal) => {
    const counters = (await readDescendantCounters(pid)).filter(({ role }) => SINGLE_THREADED_ROLES.includes(role));
    const diskWaits = new Map(counters.map(({ role }) => [role, 0]));
    let samples = 0;
    const timer = setInterval(async () => {
      samples += 1;
      for (const { id, role } of counters)
        if ((await readProcFile(`${id}/stat`)).includes(') D ')) diskWaits.set(role, (diskWaits.get(role) ?? 0) + 1);
    }, STATE_SAMPLE_MS);
    const measure = cpuFromCounters(() => readDescendantCounters(pid));
    const busy = await measure(seconds, signal).finally(() => clearInterval(timer));
    return busy.map((sample) => {
      const waits = diskWaits.get(sample.role);
      return waits === undefined ? sample : { ...sample, utilization: sample.cores + waits / Math.max(1, samples) };
    });
  };
}

const readProcFile = (path: string) => readFile(`/proc/${path}`, 'utf8').catch(() => '');

/**
 * Reads the CPU counters of all descendants of `pid`. A process's role is its script name, except that the password
 * hashing process (stretcher) counts toward the HTTP service (webhead). Returns an empty list if /proc is unavailable.
 */
async function readDescendantCounters(pid: number): Promise<readonly CpuCounter[]> {
  const children = (await readProcFile(`${pid}/task/${pid}/children`)).split(' ').filter(Boolean);
  const counters = children.map(async (id) => {
    const [command, stat] = await Promise.all([readProcFile(`${id}/cmdline`), readProcFile(`${id}/stat`)]);
    const role = /^[^\0]*mysqld\0/.test(command)
      ? 'mysql'
      : /([\w-]+)\.js\0/.exec(command)?.[1]?.replace('stretcher', 'webhead');
    const cpuMs = parseCpuMs(stat);
    return [
      ...(role === undefined || Number.isNaN(cpuMs) ? [] : [{ id, role, cpuMs }]),
      ...(await readDescendantCounters(Number(id))),
    ];
  });
  return (await Promise.all(counters)).flat();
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
