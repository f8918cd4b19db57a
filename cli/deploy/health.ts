/**
 * Decides whether a release has made a region less healthy. It compares these signals with their state before the
 * deploy: the smoke test, an existing user, the log routers (the instances that receive the services' logs and metrics),
 * and the alarms.
 */

import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import { timeoutOptions, withClient } from '../../app/platform/aws.ts';
import { explain } from '../../app/platform/explain.ts';
import { stackName } from '../../lib/names.ts';
import { servingRegionsIn } from '../plan/plan.ts';
import {
  type Checks,
  checkText,
  hasFailure,
  hasFinalFailure,
  hasPassed,
  isInconclusive,
  keepEarlierFailures,
  listProblems,
} from '../smoke-test/checks.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { BadRelease, type Context, DeployRefused, type Outcome } from './context.ts';
import { readStacks } from './deployed-stacks.ts';
import { countUnhealthyRouters, ROUTER_BOOT_MS } from './log-routers.ts';

export interface Health {
  readonly checks: Checks;
  /** The logical ids of the service-health alarms that were not firing. Unlike names, these ids never change. */
  readonly quietAlarms: readonly string[];
  /** Absent if their health could not be read. */
  readonly unhealthyRouters?: number | undefined;
}

/**
 * Matches the logical ids of the alarms on a service's 5xx responses (`Fail`), its latency (`Slow`) and its zones
 * without a healthy instance (`GoneInSlot`), and on crash loops (`ProcessesEnd`). The CDK appends the hash.
 */
export const SERVICE_HEALTH_ALARM = /^Alarms(\w+s(Fail|Slow|GoneInSlot\d)|ProcessesEnd)[0-9A-F]{8}$/;
/** The alarms that an outage of Sync storage can set off: its own, and the crash loop alarm that all services share. */
const SYNC_STORAGE_ALARM = /^Alarms(Sync|ProcessesEnd)/;
const SYNC_STORAGE_5XX_ALARM = /^AlarmsSync\w+sFail/;
const SYNC_STORAGE_CHECKS: readonly string[] = ['Sync record', 'Sync uploads'];
/** These checks load static content. If they fail while all others pass, waiting for a boot will not fix them. */
const STATIC_CHECKS: readonly string[] = ['discovery', 'sign-in page', 'invitation link'];
/** A single failed request must neither roll back a release nor count as an existing outage. */
export const SMOKE_ATTEMPTS = 3;
export const RETRY_MS = 10_000;
const ALARM_POLL_MS = 20_000;
/** A stack is complete before a new region's instances, or a box, have booted. */
export const BOOT_TIMEOUT_MS = 10 * 60_000;

/** Whether `--smoke-test-regions` includes the region. By default, it includes all. */
export function isSelectedForSmokeTest({ options }: Context, region: string): boolean {
  return options.smokeTestRegions?.includes(region) ?? true;
}

/** Measures a region before it changes. @throws DeployRefused if this host could not check the release there. */
export async function readHealth(context: Context, region: string): Promise<Health> {
  const checks = await smokeTest(context, region, 0);
  if (isInconclusive(checks))
    throw new DeployRefused(
      `the smoke test cannot run in ${region}: ${listProblems(checks).join('; ')}. Fix that, or leave the region out of --smoke-test-regions`,
    );
  const alarms = await readAlarms(region, await readAlarmIdsByName(context, region));
  const problems = [...listProblems(checks), ...alarms.filter(({ isFiring }) => isFiring).map(({ name }) => name)];
  const unhealthyRouters = await countUnhealthyRouters(context, region).catch(warnAboutRouters(context));
  if (unhealthyRouters) problems.push(routersText(unhealthyRouters));
  for (const problem of problems) context.reporter.log(`${region}, before the deploy: ${problem}`);
  return { checks, unhealthyRouters, quietAlarms: alarms.filter(({ isFiring }) => !isFiring).map(({ id }) => id) };
}

/**
 * @param before undefined if the region did not serve before.
 * @returns the failures that the deploy did not cause.
 * @throws BadRelease for a new failure. Error if the smoke test could not run.
 */
export async function verifyRegion(context: Context, region: string, before?: Health): Promise<readonly string[]> {
  // When CloudFormation replaces a cluster's instances, it waits until the new ones are healthy. It does not wait for
  // the health of a box's new instance, or of a region's first instances.
  const isBox = 'oneMachine' in context.environment.shape;
  const mayBeBooting = isBox || before === undefined;
  const smokeChecks = await smokeTest(context, region, mayBeBooting ? BOOT_TIMEOUT_MS : 0);
  if (before !== undefined) requireNoRegression(region, findRegressions(before.checks, smokeChecks));
  const userChecks = (await context.verifyExistingUser?.(region, smokeChecks)) ?? [];
  const checks = [...smokeChecks, ...userChecks];
  if (before !== undefined) {
    requireNoRegression(
      region,
      userChecks.filter(({ verdict }) => verdict === 'failed'),
    );
    // The routers publish the metric of crash loops, so they must work throughout the watch.
    await requireRouters(context, region, before);
    await watchAlarms(context, region, alarmsToWatch(before));
    await requireRouters(context, region, before);
  }
  const problems = listProblems(checks);
  if (isInconclusive(checks)) throw new Error(`the smoke test could not finish in ${region}: ${problems.join('; ')}`);
  const passed = checks.filter(({ verdict }) => verdict === 'passed').map(({ name }) => name);
  context.reporter.log(`${region} passed: ${passed.join(', ') || 'no check'}`);
  const skipped = checks.filter(({ verdict }) => verdict === 'skipped').map(checkText);
  if (skipped.length > 0) context.reporter.log(`${region} skipped: ${skipped.join('; ')}`);
  return problems.map((problem) => `${region}: ${problem}`);
}

/** @throws BadRelease if there is a regression. */
function requireNoRegression(region: string, regressions: Checks): void {
  if (regressions.length > 0)
    throw new BadRelease(`the smoke test failed in ${region}: ${regressions.map(checkText).join('; ')}`);
}

/** Tests an environment that needs no change, because matching templates do not show that it serves. */
export async function reportUnchanged(
  context: Context,
  { deployed }: { readonly deployed: readonly AssembledStack[] },
  summary: string,
): Promise<Outcome> {
  const selectedRegions = servingRegionsIn(deployed).filter((region) => isSelectedForSmokeTest(context, region));
  const regions = context.options.plan ? [] : selectedRegions;
  const failures: string[] = [];
  const notes: string[] = [];
  for (const region of regions) {
    const checks = await context.reporter.step(`smoke-test ${region}`, () => smokeTest(context, region, 0));
    for (const problem of listProblems(checks)) {
      if (isInconclusive(checks)) notes.push(`repeat the smoke test, which could not finish in ${region}: ${problem}`);
      else failures.push(`${region}: ${problem}`);
    }
    failures.push(...(await checkRouters(context, region)));
  }
  if (failures.length > 0)
    return { outcome: 'unchanged', summary: `${summary}. It is not healthy`, cause: failures.join('; '), notes };
  const isTested = regions.length > 0 && notes.length === 0;
  const tested = isTested ? `It passed the smoke test in ${regions.join(', ')}` : 'Its health was not tested';
  return { outcome: 'unchanged', summary: `${summary}. ${tested}`, notes };
}

/** For a region without earlier health to compare with. @returns the failure, if there is one. */
export async function checkRouters(context: Context, region: string, waitMs = 0): Promise<readonly string[]> {
  const unhealthy = await countUnhealthyRouters(context, region, { waitMs }).catch(warnAboutRouters(context));
  return unhealthy ? [`${region}: ${routersText(unhealthy)}`] : [];
}

/** @throws BadRelease if more log routers are unhealthy than before. */
async function requireRouters(context: Context, region: string, { unhealthyRouters }: Health): Promise<void> {
  if (unhealthyRouters === undefined) return;
  const options = { tolerated: unhealthyRouters, waitMs: ROUTER_BOOT_MS };
  const unhealthy = await countUnhealthyRouters(context, region, options);
  if (unhealthy > unhealthyRouters) throw new BadRelease(`${routersText(unhealthy)} in ${region}`);
}

function routersText(unhealthy: number): string {
  return unhealthy === 1 ? '1 log router is not healthy' : `${unhealthy} log routers are not healthy`;
}

/**
 * Returns an error handler that only warns. Checking the log routers needs `elasticloadbalancing:DescribeTargetHealth`,
 * which the operator's or CI's IAM role may lack if it was set up for an earlier version of this package.
 */
function warnAboutRouters({ reporter }: Context): (error: unknown) => undefined {
  return (error) => void reporter.log(`warning: cannot check the log routers: ${explain(error)}`);
}

/**
 * Returns the alarms that count against the release. Alarms lag, so an outage that began before the deploy can still
 * set off one that was quiet then. Any alarm that such an outage could explain is left out.
 */
export function alarmsToWatch({ checks, quietAlarms }: Health): readonly string[] {
  // Broken static content is not an outage of a service, so it explains no alarm.
  const failedChecks = withoutStaticChecks(checks).filter(({ verdict }) => verdict === 'failed');
  if (failedChecks.length === 0) return quietAlarms;
  const isOnlySyncStorageDown = failedChecks.every(({ name }) => SYNC_STORAGE_CHECKS.includes(name));
  return isOnlySyncStorageDown ? quietAlarms.filter((id) => !SYNC_STORAGE_ALARM.test(id)) : [];
}

/**
 * For two storage nodes. The users of a failing node fail over to the other one, which responds with 503. So if a node
 * may have been failing before the deploy, no region's storage 5xx alarm counts against the release.
 */
export function withoutFailoverAlarms(baseline: Readonly<Record<string, Health>>): Readonly<Record<string, Health>> {
  const mayFailOver = ({ checks }: Health) =>
    hasFailure(withoutStaticChecks(checks)) && !hasPassed(checks, 'Sync record');
  if (!Object.values(baseline).some(mayFailOver)) return baseline;
  const entries = Object.entries(baseline).map(([region, health]) => {
    const quietAlarms = health.quietAlarms.filter((id) => !SYNC_STORAGE_5XX_ALARM.test(id));
    return [region, { ...health, quietAlarms }] as const;
  });
  return Object.fromEntries(entries);
}

/** In a region that was already failing, only a check that used to pass counts against the release. */
function findRegressions(before: Checks, after: Checks): Checks {
  const wasHealthy = !hasFailure(before);
  return after.filter(({ name, verdict }) => {
    if (verdict === 'failed') return wasHealthy || hasPassed(before, name);
    // One skipped check counts too. Without a test account, most other checks cannot run, so the release is untested.
    const hasNoTestAccount = name === 'create account' && verdict === 'skipped';
    return hasNoTestAccount && hasPassed(before, name);
  });
}

function withoutStaticChecks(checks: Checks): Checks {
  return checks.filter(({ name }) => !STATIC_CHECKS.includes(name));
}

/**
 * Repeats the smoke test until it passes, with at least `SMOKE_ATTEMPTS` attempts before it gives up. Only a
 * final failure ends it sooner.
 * @param bootTimeoutMs how long to keep trying beyond that, while the services may still be booting.
 */
async function smokeTest(
  { environment, services, reporter }: Context,
  region: string,
  bootTimeoutMs: number,
): Promise<Checks> {
  const bootDeadline = services.clock.now() + bootTimeoutMs;
  let combined: Checks = [];
  const attempts: Checks[] = [];
  for (;;) {
    const { checks } = await services.runSmokeTest(environment, region);
    const [problem] = listProblems(checks);
    if (problem === undefined) return checks;
    combined = keepEarlierFailures(checks, combined);
    if (hasFinalFailure(checks)) return combined;
    attempts.push(checks);
    if (attempts.length >= SMOKE_ATTEMPTS) {
      // If the services were up in all recent attempts, waiting for the rest of the boot timeout would not help.
      const hasBooted = attempts.slice(-SMOKE_ATTEMPTS).every(areServicesUp);
      if (hasBooted || services.clock.now() >= bootDeadline) return combined;
    }
    reporter.log(`${region}, attempt ${attempts.length}: ${problem}`);
    await services.clock.sleep(RETRY_MS);
  }
}

/** Whether the checks found no problem except in static content. */
function areServicesUp(checks: Checks): boolean {
  return listProblems(withoutStaticChecks(checks)).length === 0;
}

async function watchAlarms(context: Context, region: string, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  const { clock } = context.services;
  const idsByName = await readAlarmIdsByName(context, region);
  const deadline = clock.now() + context.options.watch * 1000;
  context.reporter.log(`watching ${ids.length} alarms in ${region} for ${context.options.watch} s`);
  for (;;) {
    const firing = (await readAlarms(region, idsByName)).filter(({ id, isFiring }) => isFiring && ids.includes(id));
    if (firing.length > 0) throw new BadRelease(`an alarm fired: ${firing.map(({ name }) => name).join('; ')}`);
    if (clock.now() >= deadline) return;
    await clock.sleep(Math.min(ALARM_POLL_MS, deadline - clock.now()));
  }
}

/** @returns the logical id of each deployed service-health alarm, by alarm name. */
async function readAlarmIdsByName({ environment }: Context, region: string): Promise<ReadonlyMap<string, string>> {
  const stacks = await readStacks(region, (name) => name === stackName(environment, { name: region }, 'monitoring'));
  const alarms = resourcesOf(stacks, 'AWS::CloudWatch::Alarm').filter(({ id }) => SERVICE_HEALTH_ALARM.test(id));
  return new Map(alarms.map(({ id, resource }) => [String(resource.Properties?.['AlarmName']), id]));
}

async function readAlarms(
  region: string,
  idsByName: ReadonlyMap<string, string>,
): Promise<readonly { id: string; name: string; isFiring: boolean }[]> {
  if (idsByName.size === 0) return [];
  const { MetricAlarms = [] } = await withClient(new CloudWatch({ region }), (client) =>
    client.describeAlarms({ AlarmNames: [...idsByName.keys()], MaxRecords: 100 }, timeoutOptions()),
  );
  return MetricAlarms.map(({ AlarmName: name = '', StateValue }) => ({
    id: idsByName.get(name) ?? '',
    name,
    isFiring: StateValue === 'ALARM',
  }));
}
