/**
 * Runs one HAProxy per load balancer in the templates, each in a network namespace with the load balancer's addresses.
 */

import { join } from 'node:path';
import type { Moto } from '../../moto/moto.ts';
import { turns } from '../network/turns.ts';
import type { Balancers, Network, TargetHealth, World } from '../world.ts';
import type { Timing } from './configuration.ts';
import { type Balancer, readBalancers } from './declared.ts';
import type { TargetsByGroup } from './held-targets.ts';
import { type RunningBalancer, startBalancer } from './proxy.ts';
import { readTargets } from './targets.ts';

/** The sandbox has a private `/run`. */
const FOLDER = '/run/balancers';
const LOOK_EVERY_MS = 1000;

export interface BalancersOptions extends Partial<Timing> {
  readonly network: Network;
}

export async function openBalancers(
  world: World,
  { network, checksAsDeclared = false }: BalancersOptions,
): Promise<Balancers> {
  const proxies = new Map<string, RunningBalancer>();
  let health: readonly TargetHealth[] = [];
  /** Prevents health polling while a proxy is being reconfigured. */
  const inTurn = turns();

  const start = async (balancer: Balancer): Promise<RunningBalancer> => {
    await network.addHost(balancer.name, balancer.links);
    const folder = join(FOLDER, balancer.name);
    return startBalancer(balancer, { folder, authority: world.authority, timing: { checksAsDeclared } });
  };
  const follow = async () => {
    const balancers = readBalancers(world.registry);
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
  const look = async () => {
    health = (await Promise.all([...proxies.values()].map((proxy) => proxy.look()))).flat();
  };

  await inTurn(follow);
  await inTurn(look);
  const timer = setInterval(
    () => void inTurn(look).catch((error) => console.error(`load balancers: ${error}`)),
    LOOK_EVERY_MS,
  );
  return {
    refresh: () => inTurn(follow),
    health: () => health,
    close: async () => {
      clearInterval(timer);
      await inTurn(async () => {
        await Promise.all([...proxies.values()].map((proxy) => proxy.close()));
        for (const name of proxies.keys()) await network.removeHost(name);
        proxies.clear();
      });
    },
  };
}

/** Returns the registered targets by region. */
async function targetsOf(moto: Moto, balancers: readonly Balancer[]): Promise<ReadonlyMap<string, TargetsByGroup>> {
  const regions = [...new Set(balancers.map(({ region }) => region))].map(async (region) => {
    const groups = balancers.filter((one) => one.region === region).flatMap((one) => one.groups);
    return [region, await readTargets(moto, region, groups)] as const;
  });
  return new Map(await Promise.all(regions));
}
