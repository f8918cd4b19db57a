/**
 * Runs one HAProxy per load balancer in the templates, each in a network namespace with the load balancer's addresses.
 */

import { join } from 'node:path';
import type { Moto } from '../../moto/moto.ts';
import { createSerialQueue } from '../network/change-queue.ts';
import type { EmulatedAccount, LoadBalancers, Network, TargetHealth } from '../world.ts';
import { type LoadBalancer, readLoadBalancers } from './declared.ts';
import type { Timing } from './haproxy-config.ts';
import { type RunningBalancer, startBalancer } from './proxy.ts';
import type { TargetsByGroup } from './target-tracker.ts';
import { readTargets } from './targets.ts';

/** The sandbox has a private `/run`. */
const FOLDER = '/run/balancers';
const POLL_INTERVAL_MS = 1000;

export interface LoadBalancersOptions extends Partial<Timing> {
  readonly network: Network;
}

export async function startLoadBalancers(
  world: EmulatedAccount,
  { network, checksAsDeclared = false }: LoadBalancersOptions,
): Promise<LoadBalancers> {
  const proxies = new Map<string, RunningBalancer>();
  let health: readonly TargetHealth[] = [];
  /** Prevents health polling while a proxy is being reconfigured. */
  const enqueue = createSerialQueue();

  const start = async (balancer: LoadBalancer): Promise<RunningBalancer> => {
    await network.addHost(balancer.name, balancer.links);
    const folder = join(FOLDER, balancer.name);
    return startBalancer(balancer, { folder, authority: world.authority, timing: { checksAsDeclared } });
  };
  const reconcile = async () => {
    const balancers = readLoadBalancers(world.registry);
    const gone = [...proxies].filter(([name]) => !balancers.some((one) => one.name === name));
    for (const [name, proxy] of gone) {
      await proxy.close();
      await network.removeHost(name);
      proxies.delete(name);
    }
    const targets = await targetsOf(world.moto, balancers);
    await Promise.all(
      balancers.map(async (balancer) => {
        const proxy = proxies.get(balancer.name) ?? (await start(balancer));
        proxies.set(balancer.name, proxy);
        await proxy.follow(balancer, targets.get(balancer.region) ?? new Map());
      }),
    );
  };
  const pollHealth = async () => {
    health = (await Promise.all([...proxies.values()].map((proxy) => proxy.pollHealth()))).flat();
  };

  await enqueue(reconcile);
  await enqueue(pollHealth);
  const timer = setInterval(
    () => void enqueue(pollHealth).catch((error) => console.error(`load balancers: ${error}`)),
    POLL_INTERVAL_MS,
  );
  return {
    refresh: () => enqueue(reconcile),
    health: () => health,
    close: async () => {
      clearInterval(timer);
      await enqueue(async () => {
        await Promise.all([...proxies.values()].map((proxy) => proxy.close()));
        for (const name of proxies.keys()) await network.removeHost(name);
        proxies.clear();
      });
    },
  };
}

/** Returns the registered targets by region. */
async function targetsOf(moto: Moto, balancers: readonly LoadBalancer[]): Promise<ReadonlyMap<string, TargetsByGroup>> {
  const regions = [...new Set(balancers.map(({ region }) => region))].map(async (region) => {
    const groups = balancers.filter((one) => one.region === region).flatMap((one) => one.groups);
    return [region, await readTargets(moto, region, groups)] as const;
  });
  return new Map(await Promise.all(regions));
}
