/** Estimates how many users one storage node serves, for `picl-idp cost` and `sync evacuate`. */

import { twoRegionsOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import type { SyncDatabase } from '../../regions/shape.ts';
import { mixOfToday, type Population, type TrafficMix } from '../../regions/traffic.ts';
import { syncDatabaseBottlenecks } from './aurora.ts';
import { demand } from './capacity.ts';

/** More than any node serves. */
const USERS_MAX = 2 ** 30;

interface NodeSize {
  readonly instanceType: string;
  readonly machinesMax: number;
  readonly mysql: SyncDatabase;
}

/** The largest number of users for which neither the node's instances nor its database is a bottleneck. */
export function usersPerNode({ instanceType, machinesMax, mysql }: NodeSize, mix: TrafficMix): number {
  const fits = (users: number) => {
    const load = { users, mix };
    const { peak } = demand({ role: 'syncstorage', instanceType }, { accounts: load, sync: load });
    return peak <= machinesMax && syncDatabaseBottlenecks(mysql, load).length === 0;
  };
  let users = 0;
  for (let step = USERS_MAX / 2; step >= 1; step /= 2) if (fits(users + step)) users += step;
  return users;
}

/** Uses the settings in `regions/`, so it needs no templates. */
export function usersPerNodeByPopulation(environment: Environment, node: NodeSize): Record<Population, number> {
  const { idleTimeoutSeconds } = twoRegionsOf(environment);
  return {
    heavy: usersPerNode(node, mixOfToday('heavy', idleTimeoutSeconds)),
    mozilla: usersPerNode(node, mixOfToday('mozilla', idleTimeoutSeconds)),
  };
}
