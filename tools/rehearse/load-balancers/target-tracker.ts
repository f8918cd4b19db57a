/**
 * Adds, drains and removes the targets of an HAProxy that emulates a load balancer for `npm run rehearse`. It uses the
 * runtime API, so other requests are not disturbed.
 * Each target is a server in two backends: the health-checked backend, and a fail-open backend that is used while no
 * target is healthy.
 */

import type { TargetHealth } from '../types.ts';
import type { TargetGroup } from './declared.ts';
import {
  failOpenBackend,
  type HealthCheckTiming,
  healthCheckIntervalMs,
  serverOptions,
  type Target,
  targetServerName,
} from './haproxy-config.ts';
import { readServers, sendRuntimeCommands } from './runtime-api.ts';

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
  readonly registeredAt: number;
  wasUp: boolean;
  /** When a draining target is removed, even with requests in flight. An idle target is removed sooner. */
  drainDeadline: number | undefined;
}

const SERVER_ADDED_RESPONSE = 'New server registered.';

export function createTargetTracker(socket: string, timing: HealthCheckTiming): TargetTracker {
  const tracked = new Map<string, TrackedTarget>();
  const activeEntries = () => [...tracked.values()].filter(({ drainDeadline }) => drainDeadline === undefined);

  const register = async (group: TargetGroup, target: RegisteredTarget) => {
    const key = serverKey(group, target);
    const existing = tracked.get(key);
    if (existing?.drainDeadline === undefined && existing?.target.id === target.id) return;
    const failOpenServer = `${failOpenBackend(group.name)}/${targetServerName(target)}`;
    if (existing === undefined) {
      await runChecked(
        socket,
        `add server ${key} ${serverOptions(group, target, timing, true)}`,
        SERVER_ADDED_RESPONSE,
      );
      await runChecked(
        socket,
        `add server ${failOpenServer} ${serverOptions(group, target, timing, false)}`,
        SERVER_ADDED_RESPONSE,
      );
    }
    // HAProxy treats a newly enabled server as healthy. Mark it down first, so that it must pass its checks before it
    // receives requests.
    const commands = ['state drain', 'health down', 'state ready'].map((step) => `set server ${key} ${step}`);
    await runChecked(
      socket,
      [`enable health ${key}`, ...commands, `set server ${failOpenServer} state ready`].join(';'),
    );
    tracked.set(key, { group, target, registeredAt: Date.now(), wasUp: false, drainDeadline: undefined });
  };
  const drain = async (entry: TrackedTarget) => {
    const backends = [entry.group.name, failOpenBackend(entry.group.name)];
    const commands = backends.map((backend) => `set server ${backend}/${targetServerName(entry.target)} state drain`);
    await runChecked(socket, commands.join(';'));
    entry.drainDeadline = Date.now() + entry.group.deregistrationDelaySeconds * 1000;
  };
  const remove = async (key: string, { group, target }: TrackedTarget) => {
    const responses = [group.name, failOpenBackend(group.name)].map((backend) => {
      const server = `${backend}/${targetServerName(target)}`;
      const commands = [
        `set server ${server} state maint`,
        `shutdown sessions server ${server}`,
        `del server ${server}`,
      ];
      return sendRuntimeCommands(socket, ...commands);
    });
    // HAProxy rejects the deletion while a connection is closing. The next poll retries.
    if ((await Promise.all(responses)).every((response) => /Server deleted|No such server/.test(response)))
      tracked.delete(key);
  };

  return {
    reconcile: async (group, targets) => {
      for (const target of targets) await register(group, target);
      const registeredKeys = new Set(targets.map((target) => serverKey(group, target)));
      const deregistered = activeEntries().filter(
        (entry) => entry.group.name === group.name && !registeredKeys.has(serverKey(group, entry.target)),
      );
      for (const one of deregistered) await drain(one);
    },
    pollHealth: async () => {
      const servers = await readServers(socket);
      for (const [key, entry] of tracked) {
        entry.wasUp ||= servers.get(key)?.isUp === true;
        if (entry.drainDeadline === undefined) continue;
        const isBusy = [key, `${failOpenBackend(entry.group.name)}/${targetServerName(entry.target)}`].some(
          (server) => (servers.get(server)?.activeSessions ?? 0) > 0,
        );
        if (!isBusy || entry.drainDeadline < Date.now()) await remove(key, entry);
      }
      return [...tracked].map(([key, entry]) => toTargetHealth(entry, servers.get(key)?.isUp === true, timing));
    },
    activeTargets: () => {
      const byGroup = Map.groupBy(activeEntries(), ({ group }) => group.name);
      return new Map([...byGroup].map(([name, entries]) => [name, entries.map(({ target }) => target)]));
    },
    prune: (groups) => {
      for (const [key, { group, drainDeadline }] of tracked) {
        if (drainDeadline !== undefined || !groups.some(({ name }) => name === group.name)) tracked.delete(key);
      }
    },
  };
}

function serverKey({ name }: TargetGroup, target: Target): string {
  return `${name}/${targetServerName(target)}`;
}

function toTargetHealth(
  { group, target, registeredAt, wasUp, drainDeadline }: TrackedTarget,
  isUp: boolean,
  timing: HealthCheckTiming,
): TargetHealth {
  const identity = { targetGroupArn: group.arn, targetId: target.id, port: target.port };
  if (drainDeadline !== undefined) return { ...identity, state: 'draining' };
  const isAwaitingFirstChecks =
    !wasUp && Date.now() - registeredAt < healthCheckIntervalMs(group.check, timing) * group.check.unhealthyThreshold;
  const state = isUp ? 'healthy' : isAwaitingFirstChecks ? 'initial' : 'unhealthy';
  return { ...identity, state };
}

async function runChecked(socket: string, commandLine: string, expectedResponse = ''): Promise<void> {
  const response = await sendRuntimeCommands(socket, commandLine);
  if (response !== expectedResponse) throw new Error(`HAProxy returned "${response}" for ${commandLine}`);
}
