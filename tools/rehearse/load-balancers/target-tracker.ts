/**
 * Adds, drains and removes the targets of an HAProxy that emulates a load balancer for `npm run rehearse`. It uses the
 * runtime API, so other requests are not disturbed.
 * Each target is a server in two backends: the health-checked backend, and a fail-open backend that is used while no
 * target is healthy.
 */

import type { TargetHealth } from '../world.ts';
import type { TargetGroup } from './declared.ts';
import {
  failOpenBackend,
  healthCheckIntervalMs,
  nameOfTarget,
  serverOptions,
  type Target,
  type Timing,
} from './haproxy-config.ts';
import { command, readServers } from './runtime-api.ts';

/** A target with its AWS target ID. */
export interface RegisteredTarget extends Target {
  readonly id: string;
}

/** Keyed by target group name. */
export type TargetsByGroup = ReadonlyMap<string, readonly RegisteredTarget[]>;

export interface TargetTracker {
  /** Registers a group's new targets and starts draining the deregistered ones. */
  reconcile(group: TargetGroup, targets: readonly RegisteredTarget[]): Promise<void>;
  /** Returns target health, and removes targets that have finished draining. */
  pollHealth(): Promise<readonly TargetHealth[]>;
  /** Returns the targets that are not draining, for the configuration of a reloaded process. */
  activeTargets(): TargetsByGroup;
  /** After a reload, drops draining targets and the targets of removed groups. */
  prune(groups: readonly TargetGroup[]): void;
}

interface TrackedTarget {
  readonly group: TargetGroup;
  readonly target: RegisteredTarget;
  readonly since: number;
  wasUp: boolean;
  /** When a draining target is removed, even with requests in flight. An idle target is removed sooner. */
  drainDeadline: number | undefined;
}

const ADDED = 'New server registered.';

export function createTargetTracker(socket: string, timing: Timing): TargetTracker {
  const tracked = new Map<string, TrackedTarget>();
  const activeEntries = () => [...tracked.values()].filter(({ drainDeadline }) => drainDeadline === undefined);

  const register = async (group: TargetGroup, target: RegisteredTarget) => {
    const key = keyOf(group, target);
    const own = tracked.get(key);
    if (own?.drainDeadline === undefined && own?.target.id === target.id) return;
    const failOpenServer = `${failOpenBackend(group.name)}/${nameOfTarget(target)}`;
    if (own === undefined) {
      await runChecked(socket, `add server ${key} ${serverOptions(group, target, timing, true)}`, ADDED);
      await runChecked(socket, `add server ${failOpenServer} ${serverOptions(group, target, timing, false)}`, ADDED);
    }
    // HAProxy treats a newly enabled server as healthy. Mark it down first, so that it must pass its checks before it
    // receives requests.
    const steps = ['state drain', 'health down', 'state ready'].map((step) => `set server ${key} ${step}`);
    await runChecked(socket, [`enable health ${key}`, ...steps, `set server ${failOpenServer} state ready`].join(';'));
    tracked.set(key, { group, target, since: Date.now(), wasUp: false, drainDeadline: undefined });
  };
  const drain = async (one: TrackedTarget) => {
    const backends = [one.group.name, failOpenBackend(one.group.name)];
    const steps = backends.map((backend) => `set server ${backend}/${nameOfTarget(one.target)} state drain`);
    await runChecked(socket, steps.join(';'));
    one.drainDeadline = Date.now() + one.group.deregistrationDelaySeconds * 1000;
  };
  const remove = async (key: string, { group, target }: TrackedTarget) => {
    const responses = [group.name, failOpenBackend(group.name)].map((backend) => {
      const server = `${backend}/${nameOfTarget(target)}`;
      const steps = [`set server ${server} state maint`, `shutdown sessions server ${server}`, `del server ${server}`];
      return command(socket, ...steps);
    });
    // HAProxy rejects the deletion while a connection is closing. The next poll retries.
    if ((await Promise.all(responses)).every((response) => /Server deleted|No such server/.test(response)))
      tracked.delete(key);
  };

  return {
    reconcile: async (group, targets) => {
      for (const target of targets) await register(group, target);
      const names = new Set(targets.map((target) => keyOf(group, target)));
      const gone = activeEntries().filter(
        (one) => one.group.name === group.name && !names.has(keyOf(group, one.target)),
      );
      for (const one of gone) await drain(one);
    },
    pollHealth: async () => {
      const servers = await readServers(socket);
      for (const [key, one] of tracked) {
        one.wasUp ||= servers.get(key)?.isUp === true;
        if (one.drainDeadline === undefined) continue;
        const isBusy = [key, `${failOpenBackend(one.group.name)}/${nameOfTarget(one.target)}`].some(
          (server) => (servers.get(server)?.busyWith ?? 0) > 0,
        );
        if (!isBusy || one.drainDeadline < Date.now()) await remove(key, one);
      }
      return [...tracked].map(([key, one]) => healthOf(one, servers.get(key)?.isUp === true, timing));
    },
    activeTargets: () => {
      const byGroup = Map.groupBy(activeEntries(), ({ group }) => group.name);
      return new Map([...byGroup].map(([name, own]) => [name, own.map(({ target }) => target)]));
    },
    prune: (groups) => {
      for (const [key, { group, drainDeadline }] of tracked) {
        if (drainDeadline !== undefined || !groups.some(({ name }) => name === group.name)) tracked.delete(key);
      }
    },
  };
}

function keyOf({ name }: TargetGroup, target: Target): string {
  return `${name}/${nameOfTarget(target)}`;
}

function healthOf(
  { group, target, since, wasUp, drainDeadline }: TrackedTarget,
  isUp: boolean,
  timing: Timing,
): TargetHealth {
  const place = { targetGroupArn: group.arn, targetId: target.id, port: target.port };
  if (drainDeadline !== undefined) return { ...place, state: 'draining' };
  const isNew = !wasUp && Date.now() - since < healthCheckIntervalMs(group.check, timing) * group.check.unhealthyAfter;
  const state = isUp ? 'healthy' : isNew ? 'initial' : 'unhealthy';
  return { ...place, state };
}

async function runChecked(socket: string, text: string, wanted = ''): Promise<void> {
  const response = await command(socket, text);
  if (response !== wanted) throw new Error(`HAProxy returned "${response}" for ${text}`);
}
