/**
 * Tracks the containers of a rehearsal (the local emulation of AWS), and reconciles them with the EC2 instances in moto
 * (the AWS API mock).
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { EmulatedAccount, LoadBalancers, Network } from '../world.ts';
import { findUnhealthyInstances, replaceInstance } from './auto-scaling.ts';
import { createConcurrencyLimiter } from './concurrency-limiter.ts';
import { cgroupOf } from './container.ts';
import { raiseCpuPriority } from './cpu-priority.ts';
import type { InstanceContainer } from './instance-container.ts';
import { type Instance, readInstances, releaseInterfaces } from './instances.ts';
import { type ContainerState, nextSteps, type Step } from './plan.ts';

/** The delay after a failed step, and the minimum time from boot to replacement. It prevents tight crash loops. */
const PAUSE_MS = 5000;
/** The maximum number of concurrent boots. More would only compete for CPU. */
const BOOTS_MAX = 4;
/**
 * How long an instance must be unhealthy before it is replaced. Real Auto Scaling also reacts with a delay. On a busy
 * host, immediate replacements would cause more instances to fail their health checks.
 */
const REPLACE_AFTER_MS = 30_000;

interface Member {
  readonly name: string;
  /** Moto's description of the instance when it was first seen. */
  readonly instance: Instance;
  /** The instance's container. Undefined until the image and launch settings have been resolved. */
  local: InstanceContainer | undefined;
  /** The step in progress. */
  work: Promise<void> | undefined;
  /** Not booted yet, or shut down because the instance is stopped in moto. */
  isDown: boolean;
  /** An operator stopped the instance, so Auto Scaling must not replace it. */
  isHeld: boolean;
  /** The instance is terminated, and its container is about to be removed. */
  isTerminated: boolean;
  /** Whether the load balancer reported it healthy at the last poll. */
  isHealthy: boolean;
  /** When the instance started failing its Auto Scaling health checks, in ms since the epoch. */
  unhealthySince?: number | undefined;
  /** The last error that was logged, to suppress repeats. */
  lastError: string;
}

export interface Fleet {
  readonly members: ReadonlyMap<string, Member>;
  /** Compares the containers with moto once and starts the required steps. A member is busy until its step finishes. */
  look(): Promise<void>;
  /** Stops booting containers and shuts them all down gracefully. */
  close(): Promise<void>;
}

interface FleetDeps {
  readonly network: Pick<Network, 'isLost'>;
  readonly balancers: LoadBalancers;
  /** Runs services only in this region. @default - all regions */
  readonly only: string | undefined;
  readonly prepare: (name: string, instance: Instance) => Promise<InstanceContainer>;
  /** Called after each step, and when a container exits. */
  readonly onStep: () => void;
}

/** State shared between the steps and the reconciliation loop. */
interface FleetState {
  readonly members: Map<string, Member>;
  /** The instances from the last poll. */
  instances: readonly Instance[];
  isClosing: boolean;
}

type Steps = { readonly [Name in Step['step']]: (member: Member, instance: Instance) => Promise<void> };

export function createFleet(world: EmulatedAccount, deps: FleetDeps): Fleet {
  const { moto, registry } = world;
  const { balancers, only, onStep } = deps;
  const isWanted = ({ region, tags }: Instance) =>
    only === undefined || region === only || tags['picl-idp:role'] === 'ring-node';
  const members = new Map<string, Member>();
  const state: FleetState = { members, instances: [], isClosing: false };
  const steps = createSteps(world, deps, state);

  function begin({ step, name, instance }: Step): void {
    const member = members.get(name) ?? newMember(name, instance);
    members.set(name, member);
    member.work = runStep(step, member, instance).finally(() => {
      member.work = undefined;
      onStep();
    });
  }

  async function runStep(step: Step['step'], member: Member, instance: Instance): Promise<void> {
    try {
      await steps[step](member, instance);
    } catch (error) {
      if (state.isClosing) return;
      const fault = `${member.name} could not ${step}: ${error instanceof Error ? error.message : error}`;
      if (fault !== member.lastError) process.stderr.write(`instances: ${fault}\n`);
      member.lastError = fault;
      await sleep(PAUSE_MS);
    }
  }

  return {
    members,
    look: async () => {
      const regions = new Set(registry.ofType('AWS::EC2::VPC').map(({ stack }) => stack.region));
      const elastic = new Set(registry.ofType('AWS::EC2::EIP').map(({ physicalId }) => physicalId));
      const instances: Instance[] = [];
      for (const region of regions) {
        instances.push(...(await readInstances(moto, region, elastic)).filter(isWanted));
      }
      state.instances = instances;
      for (const step of nextSteps(instances, [...members.values()].map(containerStateOf))) begin(step);

      prioritizeHealthy(members.values(), balancers);
      const up = [...members.values()].filter((member) => containerStateOf(member).state === 'up');
      const memberOf = ({ id }: Instance) => up.find(({ instance }) => instance.id === id);
      const bootedAt = (instance: Instance) => memberOf(instance)?.local?.bootedAt ?? Date.now();
      const unhealthy = await findUnhealthyInstances({ moto, balancers }, instances.filter(memberOf), bootedAt);
      for (const member of members.values()) {
        const instance = unhealthy.find((one) => memberOf(one) === member);
        member.unhealthySince = instance && (member.unhealthySince ?? Date.now());
        const isDue = Date.now() - (member.unhealthySince ?? Date.now()) >= REPLACE_AFTER_MS;
        if (instance !== undefined && isDue && member.work === undefined)
          begin({ step: 'replace', name: member.name, instance });
      }
    },
    close: async () => {
      state.isClosing = true;
      const end = async (member: Member) => {
        await member.local?.end('shut down');
        // Stop the container again afterwards, because a boot may have been in progress.
        await member.work;
        await member.local?.end('shut down');
        await member.local?.remove();
      };
      await Promise.all([...members.values()].map(end));
    },
  };
}

function createSteps({ moto }: EmulatedAccount, { network, prepare, onStep }: FleetDeps, state: FleetState): Steps {
  const limitBoots = createConcurrencyLimiter(BOOTS_MAX);
  return {
    boot: async (member, instance) => {
      const local = member.local ?? (await prepare(member.name, instance));
      member.local = local;
      const boot = async () => {
        if (!state.isClosing) await local.boot(instance, onStep);
      };
      await limitBoots(boot).catch(async (error: unknown) => {
        await local.end('killed');
        throw error;
      });
      member.isDown = false;
    },
    adjust: async ({ local }, instance) => local?.adjust(instance),
    'shut down': async (member) => {
      await member.local?.end('shut down');
      member.isDown = true;
    },
    replace: async (member, instance) => {
      await member.local?.end('killed');
      await sleep(Math.max(0, (member.local?.bootedAt ?? Date.now()) + PAUSE_MS - Date.now()));
      await replaceInstance({ moto, network }, instance, state.instances);
      member.isTerminated = true;
    },
    remove: async ({ name, local, instance: { id, region } }) => {
      await local?.end('shut down');
      await releaseInterfaces(moto, { id, region });
      await local?.remove();
      state.members.delete(name);
    },
  };
}

/**
 * Raises an instance's CPU priority each time it becomes healthy, because restarted processes have the low boot
 * priority.
 */
function prioritizeHealthy(members: Iterable<Member>, balancers: LoadBalancers): void {
  const healthy = new Set(balancers.health().flatMap(({ state, targetId }) => (state === 'healthy' ? targetId : [])));
  for (const member of members) {
    const addresses = member.local?.description.links.map(({ address }) => address) ?? [];
    const wasHealthy = member.isHealthy;
    member.isHealthy = [member.instance.id, ...addresses].some((id) => healthy.has(id));
    // A load generator has no health check and can start work at any time. At low priority it would fall behind.
    const isGenerator = member.local !== undefined && member.instance.tags['picl-idp:role'] === 'generator';
    if ((member.isHealthy && !wasHealthy) || isGenerator) raiseCpuPriority(cgroupOf(member.name));
  }
}

function newMember(name: string, instance: Instance): Member {
  return {
    name,
    instance,
    local: undefined,
    work: undefined,
    isDown: true,
    isHeld: false,
    isTerminated: false,
    isHealthy: false,
    lastError: '',
  };
}

function containerStateOf({ name, instance, local, work, isDown, isHeld, isTerminated }: Member): ContainerState {
  const runs = local?.leader !== undefined;
  const state = work !== undefined ? 'busy' : isTerminated ? 'given up' : runs ? 'up' : isDown ? 'down' : 'ended';
  return { name, instance, state, isHeld, links: local?.description.links ?? [], volumeIds: local?.volumeIds ?? [] };
}
