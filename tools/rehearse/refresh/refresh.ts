/**
 * Emulates Auto Scaling instance refreshes for `npm run rehearse`, because moto (the AWS API mock) lacks them. A
 * refresh replaces a group's instances when a deployment changes its launch template.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import type { CreatedResource } from '../../trial/resource-registry.ts';
import type { EmulatedAccount, LoadBalancers, Network } from '../types.ts';
import { createGroup, type RefreshedGroup } from './group.ts';
import { computeCapacityLimits, nextRefreshAction, type Preferences } from './plan.ts';

const POLL_INTERVAL_MS = 1000;
/** Divisor for the instance warm-up time, during which nothing observable happens in a rehearsal. */
const WARM_UP_SPEEDUP = 10;

const percentage = z.coerce.number();
/** A rolling update is emulated as a refresh that terminates first and ignores health checks, as our templates use it. */
const policySchema = z.union([
  z
    .object({
      AutoScalingInstanceRefresh: z.object({
        Preferences: z.object({
          MinHealthyPercentage: percentage,
          MaxHealthyPercentage: percentage,
          InstanceWarmup: z.coerce.number(),
          SkipMatching: z.boolean().default(false),
        }),
      }),
    })
    .transform(({ AutoScalingInstanceRefresh: { Preferences } }) => ({
      minHealthyPercentage: Preferences.MinHealthyPercentage,
      maxHealthyPercentage: Preferences.MaxHealthyPercentage,
      warmUpSeconds: Preferences.InstanceWarmup,
      skipMatching: Preferences.SkipMatching,
    })),
  z
    .object({
      AutoScalingRollingUpdate: z.object({
        MinInstancesInService: z.literal(0),
        PauseTime: z.string().regex(/^PT\d+M$/),
      }),
    })
    .transform(({ AutoScalingRollingUpdate: { PauseTime } }) => ({
      minHealthyPercentage: 0,
      maxHealthyPercentage: 100,
      warmUpSeconds: 60 * Number(PauseTime.replace(/\D/g, '')),
      skipMatching: true,
      ignoresHealth: true,
    })),
]);

interface RefreshPreferences extends Preferences {
  readonly warmUpSeconds: number;
  /** Whether to keep instances that already use the current launch template. */
  readonly skipMatching: boolean;
  readonly ignoresHealth?: boolean;
}

export interface Refresh {
  readonly id: string;
  readonly region: string;
  readonly groupName: string;
  /** In ms since the epoch. */
  readonly startedAt: number;
  readonly endedAt: number | undefined;
  readonly status: 'InProgress' | 'Cancelling' | 'Cancelled' | 'Successful' | 'Failed';
  readonly percentageComplete: number;
}

type MutableRefresh = { -readonly [Name in keyof Refresh]: Refresh[Name] };

export interface Refreshes {
  /** The newest first. */
  readonly all: readonly Refresh[];
  /**
   * Refreshes an updated group according to its update policy, and waits without a timeout. Does nothing if the group
   * has no such policy.
   * @throws Error if the refresh is cancelled.
   */
  applyUpdatePolicy(group: CreatedResource): Promise<void>;
  /**
   * Starts a refresh.
   * @throws Error if one is already in progress.
   */
  start(groupRef: Pick<Refresh, 'region' | 'groupName'>, preferences: RefreshPreferences): Refresh;
  /**
   * Cancels a group's refresh after its current step.
   * @returns undefined if no refresh is in progress.
   */
  cancel(groupRef: Pick<Refresh, 'region' | 'groupName'>): Refresh | undefined;
}

interface RefreshDeps {
  readonly balancers: LoadBalancers;
  readonly network: Pick<Network, 'isLost'>;
  /** Applies the deployment's changes so far to the network and DNS. */
  readonly syncNetwork: () => Promise<void>;
  readonly report: (line: string) => void;
  /** If set, services run only in this region, so other regions have no instances to replace. */
  readonly only: string | undefined;
}

export function createRefreshes(
  emulator: EmulatedAccount,
  { syncNetwork, report, only: onlyRegion, ...deps }: RefreshDeps,
): Refreshes {
  const runs: MutableRefresh[] = [];
  const findActive = ({ region, groupName }: Pick<Refresh, 'region' | 'groupName'>) =>
    runs.find((run) => run.region === region && run.groupName === groupName && run.endedAt === undefined);

  const startRefresh = (
    { region, groupName }: Pick<Refresh, 'region' | 'groupName'>,
    preferences: RefreshPreferences,
  ): { readonly run: MutableRefresh; readonly ended: Promise<void> } => {
    const activeRun = findActive({ region, groupName });
    if (activeRun !== undefined)
      throw new Error(`An Instance Refresh is already in progress and blocks the execution of this Instance Refresh.`);
    const run: MutableRefresh = {
      id: randomUUID(),
      region,
      groupName,
      startedAt: Date.now(),
      endedAt: undefined,
      status: 'InProgress',
      percentageComplete: 0,
    };
    runs.unshift(run);
    const group = createGroup(emulator, {
      region,
      groupName,
      ...deps,
      ...preferences,
      warmUpSeconds: preferences.warmUpSeconds / WARM_UP_SPEEDUP,
    });
    const ended = replaceAll(run, { group, preferences, report })
      .catch((error: unknown) => {
        run.status = 'Failed';
        throw error;
      })
      .finally(() => {
        run.endedAt = Date.now();
      });
    return { run, ended };
  };

  return {
    all: runs,
    applyUpdatePolicy: async ({ resource, stack: { region }, physicalId: groupName }) => {
      if (resource.Type !== 'AWS::AutoScaling::AutoScalingGroup' || resource.UpdatePolicy === undefined) return;
      if (onlyRegion !== undefined && region !== onlyRegion) return;
      const preferences = policySchema.parse(resource.UpdatePolicy);
      await syncNetwork();
      const { run, ended } = startRefresh({ region, groupName }, preferences);
      await ended;
      if (run.status !== 'Successful') throw new Error(`the instance refresh of ${groupName} was cancelled`);
    },
    start: (groupRef, preferences) => {
      const { run, ended } = startRefresh(groupRef, preferences);
      ended.catch((error: unknown) => report(`refresh of ${groupRef.groupName}: ${String(error)}`));
      return run;
    },
    cancel: (groupRef) => {
      const run = findActive(groupRef);
      if (run !== undefined) run.status = 'Cancelling';
      return run;
    },
  };
}

async function replaceAll(
  run: MutableRefresh,
  {
    group,
    preferences,
    report,
  }: { readonly group: RefreshedGroup; readonly preferences: Preferences; readonly report: (line: string) => void },
): Promise<void> {
  const desiredCapacity = await group.desiredCapacity();
  const capacityLimits = computeCapacityLimits(desiredCapacity, preferences);
  let lastLine = '';
  while (run.status === 'InProgress') {
    const members = await group.listMembers();
    const replacedCount = members.filter(({ isNew, isReady }) => isNew && isReady).length;
    run.percentageComplete =
      desiredCapacity === 0 ? 100 : Math.min(100, Math.floor((replacedCount * 100) / desiredCapacity));
    const line = `  ${run.groupName}: ${replacedCount} of ${desiredCapacity} instances replaced`;
    if (line !== lastLine) report(line);
    lastLine = line;
    const action = nextRefreshAction(members, capacityLimits);
    if (action.step === 'done') {
      run.status = 'Successful';
      return;
    }
    if (action.step === 'start') await group.start();
    else if (action.step === 'end') await group.end(action.id);
    else await sleep(POLL_INTERVAL_MS);
  }
  // After a cancellation, Auto Scaling keeps the replaced instances and restores the desired capacity.
  await group.scaleTo(desiredCapacity);
  run.status = 'Cancelled';
}
