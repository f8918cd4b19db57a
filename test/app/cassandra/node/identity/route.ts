/** Test program that runs one routing step in the current network namespace. Arguments: ADDRESS SUBNET MAC [STEP]. */

import { readCassandraNodeConfig } from '../../../../../app/cassandra/node/config.ts';
import { createObserver } from '../../../../../app/cassandra/node/health/observer.ts';
import { createRouteRestorer } from '../../../../../app/cassandra/node/identity/keep-routes.ts';
import { excludeFromNetworkd, writeNodeRoute } from '../../../../../app/cassandra/node/identity/node-route.ts';
import { addressInSubnet, ensureRouted, waitForLink } from '../../../../../app/cassandra/node/identity/routing.ts';
import type { ManagementClient } from '../../../../../app/cassandra/node/management/client.ts';
import { systemClock } from '../../../../../app/platform/concurrency/waiting.ts';
import { createLogger } from '../../../../../app/platform/log/log.ts';
import { RING_NODE } from '../settings.ts';

const [address = '', subnet = '', macAddress = '', step = 'route'] = process.argv.slice(2);
const route = { macAddress, ...addressInSubnet(address, subnet), storagePort: 7000 };

if (step === 'route') {
  await ensureRouted(
    await waitForLink(macAddress, { timeoutMs: 50, intervalMs: 10, clock: systemClock }),
    route,
    route,
  );
  await writeNodeRoute(route);
} else if (step === 'exclude') {
  await excludeFromNetworkd(macAddress);
} else if (step === 'restore-twice') {
  const restore = createRouteRestorer(route, createLogger({ service: 'test' }));
  await restore();
  await restore();
} else {
  console.log(await routingCheck());
}

/** @returns why the routing check of `/health` fails, or an empty string. */
async function routingCheck(): Promise<string> {
  const folders = { RING_NODE_DATA_FOLDER: '/run/missing', RING_NODE_CONFIGURATION_FOLDER: '/run/missing' };
  const config = readCassandraNodeConfig({ ...RING_NODE, ...folders, RING_NODE_SECRET: 'file:/run/missing' });
  const management = { request: () => Promise.reject(new Error('no Cassandra')) } as unknown as ManagementClient;
  const { checks } = await createObserver({ config, management, now: Date.now }).health();
  const found = checks.find(({ check }) => check.includes('network interface'));
  if (found === undefined) throw new Error('/health has no routing check');
  return found.why ?? '';
}
