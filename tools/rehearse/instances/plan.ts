/**
 * Pure functions that compute the steps to reconcile the containers of a rehearsal (the local emulation of AWS) with
 * the EC2 instances in moto (the AWS API mock).
 */

import type { NetworkInterface, TargetHealth } from '../types.ts';
import type { Instance } from './instances.ts';

const ROLE_TAG = 'picl-idp:role';
const FIXED_NAME_TAG = 'picl-idp:machine';
/** The role of Cassandra nodes. They are numbered across regions, so their names need no region suffix. */
const CASSANDRA_ROLE = 'ring-node';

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
  readonly links: readonly Pick<NetworkInterface, 'macAddress' | 'elasticAddress'>[];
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
export function nextSteps(instances: readonly Instance[], containers: readonly ContainerState[]): readonly Step[] {
  const steps = containers.flatMap((container) => nextStepFor(container, instances) ?? []);
  const usedNames = new Set(containers.map(({ name }) => name));
  const trackedIds = new Set(containers.map(({ instance }) => instance.id));
  for (const instance of instances) {
    if (trackedIds.has(instance.id) || instance.state !== 'running') continue;
    const name = chooseInstanceName(instance, usedNames);
    // The previous instance with this name is still shutting down.
    if (name === undefined) continue;
    usedNames.add(name);
    steps.push({ step: 'boot', name, instance });
  }
  return steps;
}

function nextStepFor(container: ContainerState, instances: readonly Instance[]): Step | undefined {
  const { name, state, isHeld } = container;
  const instance = instances.find(({ id }) => id === container.instance.id);
  if (state === 'busy') return undefined;
  if (instance === undefined) return { step: 'remove', name, instance: container.instance };
  if (state === 'given up') return undefined;
  if (state === 'ended') return { step: 'replace', name, instance };
  if (instance.state === 'stopped') {
    if (state === 'up') return { step: 'shut down', name, instance };
    return isHeld ? undefined : { step: 'replace', name, instance };
  }
  if (state === 'down') return { step: 'boot', name, instance };
  const isUpToDate =
    instance.interfaces.every(({ macAddress, elasticAddress }) =>
      container.links.some((link) => link.macAddress === macAddress && link.elasticAddress === elasticAddress),
    ) && haveSameItems(instance.volumeIds, container.volumeIds);
  return isUpToDate ? undefined : { step: 'adjust', name, instance };
}

function haveSameItems(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((item) => right.includes(item));
}

/**
 * Returns a display name: either a fixed one (`ring-1`, `log-router-1.us-east-1`), or the role with its lowest free
 * number (`webhead-2.us-east-1`).
 * @returns undefined if the fixed name is still in use.
 */
export function chooseInstanceName(
  { tags, region }: Pick<Instance, 'tags' | 'region'>,
  usedNames: ReadonlySet<string>,
): string | undefined {
  const role = tags[ROLE_TAG] ?? 'machine';
  const suffix = role === CASSANDRA_ROLE ? '' : `.${region}`;
  const fixedName = tags[FIXED_NAME_TAG]?.split('/').at(-1);
  if (fixedName !== undefined) return usedNames.has(`${fixedName}${suffix}`) ? undefined : `${fixedName}${suffix}`;
  for (let number = 1; ; number += 1) {
    const name = `${role}-${number}${suffix}`;
    if (!usedNames.has(name)) return name;
  }
}

/** Picks the first available subnet with the fewest instances for a group's next launch. */
export function chooseLaunchSubnet(
  subnetIds: readonly string[],
  instanceSubnetIds: readonly string[],
  isLost: (subnetId: string) => boolean = () => false,
): string | undefined {
  const availableSubnets = subnetIds.filter((subnetId) => !isLost(subnetId));
  const instanceCount = (subnetId: string) => instanceSubnetIds.filter((usedId) => usedId === subnetId).length;
  return (availableSubnets.length > 0 ? availableSubnets : subnetIds).toSorted(
    (a, b) => instanceCount(a) - instanceCount(b),
  )[0];
}

/** Returns whether one of the target groups reports the instance as unhealthy. */
export function isUnhealthy(
  { id, interfaces }: Pick<Instance, 'id' | 'interfaces'>,
  targetGroupArns: readonly string[],
  health: readonly TargetHealth[],
): boolean {
  const ids = [id, ...interfaces.map(({ address }) => address)];
  return health.some(
    (target) =>
      target.state === 'unhealthy' && targetGroupArns.includes(target.targetGroupArn) && ids.includes(target.targetId),
  );
}
