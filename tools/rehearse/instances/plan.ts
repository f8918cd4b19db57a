/**
 * Pure functions that compute the steps to reconcile the containers of a rehearsal (the local emulation of AWS) with
 * the EC2 instances in moto (the AWS API mock).
 */

import type { Link, TargetHealth } from '../world.ts';
import type { Instance } from './instances.ts';

const ROLE_TAG = 'picl-idp:role';
const MACHINE_TAG = 'picl-idp:machine';
/** The role of Cassandra nodes. They are numbered across regions, so their names need no region suffix. */
const NUMBERED_ACROSS_REGIONS = 'ring-node';

/** The local state of an instance's container. */
export interface ContainerState {
  readonly name: string;
  /** Moto's description of the instance when it was first seen. */
  readonly instance: Instance;
  /**
   * `busy`: a step is in progress.
   * `down`: shut down because the instance is stopped in moto.
   * `ended`: exited or crashed.
   * `given up`: terminated and awaiting removal.
   */
  readonly state: 'busy' | 'up' | 'down' | 'ended' | 'given up';
  /** An operator stopped the instance, so Auto Scaling must not replace it. */
  readonly isHeld: boolean;
  readonly links: readonly Pick<Link, 'macAddress' | 'elasticAddress'>[];
  readonly volumeIds: readonly string[];
}

export interface Step {
  readonly name: string;
  readonly instance: Instance;
  /**
   * `boot`: starts a new or stopped container.
   * `adjust`: applies the interfaces, volumes and Elastic IP from moto.
   * `replace`: terminates the instance in moto, which launches another.
   * `remove`: cleans up after a terminated instance.
   */
  readonly step: 'boot' | 'adjust' | 'shut down' | 'replace' | 'remove';
}

/** Returns the next step for each instance that needs one. */
export function nextSteps(instances: readonly Instance[], machines: readonly ContainerState[]): readonly Step[] {
  const steps = machines.flatMap((machine) => stepOf(machine, instances) ?? []);
  const taken = new Set(machines.map(({ name }) => name));
  const known = new Set(machines.map(({ instance }) => instance.id));
  for (const instance of instances) {
    if (known.has(instance.id) || instance.state !== 'running') continue;
    const name = nameOf(instance, taken);
    // The previous instance with this name is still shutting down.
    if (name === undefined) continue;
    taken.add(name);
    steps.push({ step: 'boot', name, instance });
  }
  return steps;
}

function stepOf(machine: ContainerState, instances: readonly Instance[]): Step | undefined {
  const { name, state, isHeld } = machine;
  const instance = instances.find(({ id }) => id === machine.instance.id);
  if (state === 'busy') return undefined;
  if (instance === undefined) return { step: 'remove', name, instance: machine.instance };
  if (state === 'given up') return undefined;
  if (state === 'ended') return { step: 'replace', name, instance };
  if (instance.state === 'stopped') {
    if (state === 'up') return { step: 'shut down', name, instance };
    return isHeld ? undefined : { step: 'replace', name, instance };
  }
  if (state === 'down') return { step: 'boot', name, instance };
  const isUpToDate =
    instance.interfaces.every(({ macAddress, elasticAddress }) =>
      machine.links.some((link) => link.macAddress === macAddress && link.elasticAddress === elasticAddress),
    ) && isSame(instance.volumeIds, machine.volumeIds);
  return isUpToDate ? undefined : { step: 'adjust', name, instance };
}

function isSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((one) => others.includes(one));
}

/**
 * Returns a display name: either a fixed one (`ring-1`, `log-router-1.us-east-1`), or the role with its lowest free
 * number (`webhead-2.us-east-1`).
 * @returns undefined if the fixed name is still in use.
 */
export function nameOf(
  { tags, region }: Pick<Instance, 'tags' | 'region'>,
  taken: ReadonlySet<string>,
): string | undefined {
  const role = tags[ROLE_TAG] ?? 'machine';
  const suffix = role === NUMBERED_ACROSS_REGIONS ? '' : `.${region}`;
  const fixedName = tags[MACHINE_TAG]?.split('/').at(-1);
  if (fixedName !== undefined) return taken.has(`${fixedName}${suffix}`) ? undefined : `${fixedName}${suffix}`;
  for (let number = 1; ; number += 1) {
    const name = `${role}-${number}${suffix}`;
    if (!taken.has(name)) return name;
  }
}

/** Picks the first available subnet with the fewest instances for a group's next launch. */
export function subnetForNext(
  subnetIds: readonly string[],
  used: readonly string[],
  isLost: (subnetId: string) => boolean = () => false,
): string | undefined {
  const open = subnetIds.filter((subnetId) => !isLost(subnetId));
  const count = (subnetId: string) => used.filter((one) => one === subnetId).length;
  return (open.length > 0 ? open : subnetIds).toSorted((one, other) => count(one) - count(other))[0];
}

/** Returns whether one of the target groups reports the instance as unhealthy. */
export function isUnhealthy(
  { id, interfaces }: Pick<Instance, 'id' | 'interfaces'>,
  targetGroupArns: readonly string[],
  health: readonly TargetHealth[],
): boolean {
  const ids = [id, ...interfaces.map(({ address }) => address)];
  return health.some(
    (one) => one.state === 'unhealthy' && targetGroupArns.includes(one.targetGroupArn) && ids.includes(one.targetId),
  );
}
