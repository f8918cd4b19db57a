/** `cassandra-node health`: a long-running service that serves health checks, logs metrics and tracks repairs. */

import { Command } from 'commander';
import { runService } from '../../../platform/process/lifecycle.ts';
import { readCassandraNodeConfig } from '../config.ts';
import { markJoined } from '../configuration/joining.ts';
import { recordLastSeenTime } from '../configuration/volume.ts';
import { createManagementClient, managementUrl } from '../management/client.ts';
import { createRepairScheduler } from '../repair/scheduler.ts';
import { eachMinute } from './each-minute.ts';
import { logEachMinute } from './minute-report.ts';
import { createObserver } from './observer.ts';
import { createHealthServer } from './server.ts';

export function healthCommand({ now }: { readonly now: () => number }): Command {
  return new Command('health')
    .description("Serves health checks on the node's address, and logs metrics every minute.")
    .action(() =>
      runService({ name: 'ring-node', logLevel: undefined, start: (context) => startHealth(context, now) }),
    );
}

async function startHealth(
  { log, environment }: Parameters<Parameters<typeof runService>[0]['start']>[0],
  now: () => number,
) {
  const config = readCassandraNodeConfig(environment);
  const management = createManagementClient({ url: managementUrl(config.RING_NODE_MANAGEMENT_PORT) });
  const observer = createObserver({ config, management, now });
  const app = createHealthServer({ observer, log });
  const { RING_NODE_ADDRESS: host, RING_NODE_HEALTH_PORT: port, RING_NODE_DATA_FOLDER: folder } = config;
  await app.listen({ host, port });
  log.info({ host, port }, 'listening');
  const stopReporting = logEachMinute({
    observer,
    log,
    // Called every minute while the node is a cluster member.
    markSeen: async () => {
      await recordLastSeenTime(folder, now());
      await markJoined(folder);
    },
  });
  const stopRepairs = eachMinute(createRepairScheduler({ management, address: host, dataFolder: folder, log, now }), {
    onError: (error) => log.error({ err: error }, 'repair scheduling failed'),
  });
  return {
    stop: async () => {
      stopReporting();
      stopRepairs();
      await app.drainAndClose();
      await management.close();
    },
  };
}
