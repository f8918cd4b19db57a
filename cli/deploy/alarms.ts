/** Chooses the CloudWatch alarms that count against a new release, and watches them after the deploy. */

import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import type { Checks } from '../../app/probe/checks/checklist.ts';
import { stackName } from '../../lib/model/names.ts';
import { hasFailure, hasPassed } from '../smoke-test/checks.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { BadRelease, type Context } from './context.ts';
import { readStacks } from './deployed-stacks.ts';
import { withoutStaticChecks } from './repeat-smoke-test.ts';

/**
 * Matches the logical ids of the service-health alarms: those on a service's 5xx responses (`Fail`), its latency
 * (`Slow`) and its zones without a healthy instance (`GoneInSlot`), and on crash loops (`ProcessesEnd`). The CDK
 * appends the hash.
 */
export const SERVICE_HEALTH_ALARM = /^Alarms(\w+s(Fail|Slow|GoneInSlot\d)|ProcessesEnd)[0-9A-F]{8}$/;
/** The alarms that an outage of Sync storage can set off: its own, and the crash loop alarm that all services share. */
const SYNC_STORAGE_ALARM = /^Alarms(Sync|ProcessesEnd)/;
const SYNC_STORAGE_5XX_ALARM = /^AlarmsSync\w+sFail/;
const SYNC_STORAGE_CHECKS: readonly string[] = ['first sync', 'Sync record', 'Sync uploads'];
const ALARM_POLL_MS = 20_000;

interface Alarm {
  /** The logical id in the template. */
  readonly id: string;
  readonly name: string;
  readonly isFiring: boolean;
}

/** The part of a region's health before the deploy that decides which alarms are watched. */
interface AlarmBaseline {
  /** The results of the smoke test. */
  readonly checks: Checks;
  /** The logical ids of the alarms that were not firing. */
  readonly quietAlarms: readonly string[];
}

/**
 * Returns the logical ids of the alarms that count against the release. Alarms lag, so an outage that began before the
 * deploy can still set off one that was not firing then. Any alarm that such an outage could explain is left out.
 */
export function alarmsToWatch({ checks, quietAlarms }: AlarmBaseline): readonly string[] {
  // Broken static content is not an outage of a service, so it explains no alarm.
  const failedChecks = withoutStaticChecks(checks).filter(({ verdict }) => verdict === 'failed');
  if (failedChecks.length === 0) return quietAlarms;
  const wasOnlySyncStorageDown = failedChecks.every(({ name }) => SYNC_STORAGE_CHECKS.includes(name));
  if (wasOnlySyncStorageDown) return quietAlarms.filter((id) => !SYNC_STORAGE_ALARM.test(id));
  // Any other outage could explain every alarm.
  return [];
}

/**
 * Adjusts the baselines of an environment with two storage nodes. The users of a failing node fail over to the
 * other one, which responds with 503. So if a node may have been failing before the deploy, this removes the storage
 * 5xx alarms from every region's baseline, and they do not count against the release.
 */
export function withoutFailoverAlarms<Baseline extends AlarmBaseline>(
  baselineByRegion: Readonly<Record<string, Baseline>>,
): Readonly<Record<string, Baseline>> {
  if (!Object.values(baselineByRegion).some(mayHaveFailingSyncNode)) return baselineByRegion;
  const adjusted: Record<string, Baseline> = {};
  for (const [region, baseline] of Object.entries(baselineByRegion)) {
    const quietAlarms = baseline.quietAlarms.filter((id) => !SYNC_STORAGE_5XX_ALARM.test(id));
    adjusted[region] = { ...baseline, quietAlarms };
  }
  return adjusted;
}

function mayHaveFailingSyncNode({ checks }: AlarmBaseline): boolean {
  const hasServiceOutage = hasFailure(withoutStaticChecks(checks));
  const isSyncKnownToWork = hasPassed(checks, 'Sync record');
  return hasServiceOutage && !isSyncKnownToWork;
}

/** Polls the alarms with these logical ids for `--watch` seconds. @throws BadRelease as soon as one fires. */
export async function watchAlarms(context: Context, region: string, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  const { clock } = context.services;
  const idsByName = await readAlarmIdsByName(context, region);
  const deadline = clock.now() + context.options.watch * 1000;
  context.reporter.log(`watching ${ids.length} alarms in ${region} for ${context.options.watch} s`);
  for (;;) {
    const alarms = await describeAlarms(region, idsByName);
    const firing = alarms.filter(({ id, isFiring }) => isFiring && ids.includes(id));
    if (firing.length > 0) throw new BadRelease(`an alarm fired: ${firing.map(({ name }) => name).join('; ')}`);
    if (clock.now() >= deadline) return;
    await clock.sleep(Math.min(ALARM_POLL_MS, deadline - clock.now()));
  }
}

/** Reads the current state of a region's service-health alarms. */
export async function readAlarms(context: Context, region: string): Promise<readonly Alarm[]> {
  return describeAlarms(region, await readAlarmIdsByName(context, region));
}

/** Returns the logical id of each deployed service-health alarm, by alarm name. */
async function readAlarmIdsByName({ environment }: Context, region: string): Promise<ReadonlyMap<string, string>> {
  const stacks = await readStacks(region, (name) => name === stackName(environment, { name: region }, 'monitoring'));
  const alarms = resourcesOf(stacks, 'AWS::CloudWatch::Alarm').filter(({ id }) => SERVICE_HEALTH_ALARM.test(id));
  return new Map(alarms.map(({ id, resource }) => [String(resource.Properties?.['AlarmName']), id]));
}

async function describeAlarms(region: string, idsByName: ReadonlyMap<string, string>): Promise<readonly Alarm[]> {
  if (idsByName.size === 0) return [];
  const { MetricAlarms = [] } = await withClient(new CloudWatch({ region }), (client) =>
    client.describeAlarms({ AlarmNames: [...idsByName.keys()], MaxRecords: 100 }, timeoutOptions()),
  );
  return MetricAlarms.map(({ AlarmName = '', StateValue }) => ({
    id: idsByName.get(AlarmName) ?? '',
    name: AlarmName,
    isFiring: StateValue === 'ALARM',
  }));
}
