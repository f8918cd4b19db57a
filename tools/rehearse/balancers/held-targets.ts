/**
 * Adds, drains and removes the targets of a running HAProxy through its runtime API, without disturbing other requests.
 */

import type { TargetHealth } from '../world.ts';
import { allOf, checkEveryMs, nameOfTarget, serverOptions, type Target, type Timing } from './configuration.ts';
import { command, readServers } from './control.ts';
import type { TargetGroup } from './declared.ts';

/** A target with its AWS target ID. */
export interface RegisteredTarget extends Target {
  readonly id: string;
}

/** Keyed by target group name. */
export type TargetsByGroup = ReadonlyMap<string, readonly RegisteredTarget[]>;

export interface HeldTargets {
  /** Registers a group's new targets and starts draining the deregistered ones. */
  follow(group: TargetGroup, targets: readonly RegisteredTarget[]): Promise<void>;
  /** Returns target health, and removes targets that have finished draining. */
  look(): Promise<readonly TargetHealth[]>;
  /** Returns the targets that are not draining, for the configuration of a reloaded process. */
  staying(): TargetsByGroup;
  /** After a reload, drops draining targets and the targets of removed groups. */
  forgetOthers(groups: readonly TargetGroup[]): void;
}

interface Held {
  readonly group: TargetGroup;
  readonly target: RegisteredTarget;
  readonly since: number;
  wasUp: boolean;
  /** When a draining target is removed, even with requests in flight. An idle target is removed sooner. */
  leavesAt: number | undefined;
}

const ADDED = 'New server registered.';

export function holdTargets(socket: string, timing: Timing): HeldTargets {
  const held = new Map<string, Held>();
  const stayingOnes = () => [...held.values()].filter(({ leavesAt }) => leavesAt === undefined);

  const take = async (group: TargetGroup, target: RegisteredTarget) => {
    const key = keyOf(group, target);
    const own = held.get(key);
    if (own?.leavesAt === undefined && own?.target.id === target.id) return;
    const whole = `${allOf(group.name)}/${nameOfTarget(target)}`;
    if (own === undefined) {
      await order(socket, `add server ${key} ${serverOptions(group, target, timing, true)}`, ADDED);
      await order(socket, `add server ${whole} ${serverOptions(group, target, timing, false)}`, ADDED);
    }
    // HAProxy treats a newly enabled server as healthy. Mark it down first, so that it must pass its checks before it
    // receives requests.
    const steps = ['state drain', 'health down', 'state ready'].map((step) => `set server ${key} ${step}`);
    await order(socket, [`enable health ${key}`, ...steps, `set server ${whole} state ready`].join(';'));
    held.set(key, { group, target, since: Date.now(), wasUp: false, leavesAt: undefined });
  };
  const takeOut = async (one: Held) => {
    const backends = [one.group.name, allOf(one.group.name)];
    const steps = backends.map((backend) => `set server ${backend}/${nameOfTarget(one.target)} state drain`);
    await order(socket, steps.join(';'));
    one.leavesAt = Date.now() + one.group.leavesSeconds * 1000;
  };
  const letGo = async (key: string, { group, target }: Held) => {
    const answers = [group.name, allOf(group.name)].map((backend) => {
      const server = `${backend}/${nameOfTarget(target)}`;
      const steps = [`set server ${server} state maint`, `shutdown sessions server ${server}`, `del server ${server}`];
      return command(socket, ...steps);
    });
    // HAProxy rejects the deletion while a connection is closing. The next poll retries.
    if ((await Promise.all(answers)).every((answer) => /Server deleted|No such server/.test(answer))) held.delete(key);
  };

  return {
    follow: async (group, targets) => {
      for (const target of targets) await take(group, target);
      const names = new Set(targets.map((target) => keyOf(group, target)));
      const gone = stayingOnes().filter((one) => one.group.name === group.name && !names.has(keyOf(group, one.target)));
      for (const one of gone) await takeOut(one);
    },
    look: async () => {
      const servers = await readServers(socket);
      for (const [key, one] of held) {
        one.wasUp ||= servers.get(key)?.isUp === true;
        if (one.leavesAt === undefined) continue;
        const isBusy = [key, `${allOf(one.group.name)}/${nameOfTarget(one.target)}`].some(
          (server) => (servers.get(server)?.busyWith ?? 0) > 0,
        );
        if (!isBusy || one.leavesAt < Date.now()) await letGo(key, one);
      }
      return [...held].map(([key, one]) => healthOf(one, servers.get(key)?.isUp === true, timing));
    },
    staying: () => {
      const byGroup = Map.groupBy(stayingOnes(), ({ group }) => group.name);
      return new Map([...byGroup].map(([name, own]) => [name, own.map(({ target }) => target)]));
    },
    forgetOthers: (groups) => {
      for (const [key, { group, leavesAt }] of held) {
        if (leavesAt !== undefined || !groups.some(({ name }) => name === group.name)) held.delete(key);
      }
    },
  };
}

function keyOf({ name }: TargetGroup, target: Target): string {
  return `${name}/${nameOfTarget(target)}`;
}

function healthOf({ group, target, since, wasUp, leavesAt }: Held, isUp: boolean, timing: Timing): TargetHealth {
  const place = { targetGroupArn: group.arn, targetId: target.id, port: target.port };
  if (leavesAt !== undefined) return { ...place, state: 'draining' };
  const isNew = !wasUp && Date.now() - since < checkEveryMs(group.check, timing) * group.check.unhealthyAfter;
  const state = isUp ? 'healthy' : isNew ? 'initial' : 'unhealthy';
  return { ...place, state };
}

async function order(socket: string, text: string, wanted = ''): Promise<void> {
  const answer = await command(socket, text);
  if (answer !== wanted) throw new Error(`HAProxy returned "${answer}" for ${text}`);
}
