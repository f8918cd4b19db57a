/**
 * Entry point of the log router, which receives a region's logs, queues them on disk, and forwards them to OpenSearch,
 * S3 and CloudWatch.
 */

import { runService } from '../../platform/process/lifecycle.ts';
import { readLogRouterConfig } from './config.ts';
import { listenForLines } from './line-server.ts';
import { openQueue } from './queue/open-queue.ts';
import { startSenders } from './senders.ts';

await runService({
  name: 'log-router',
  logLevel: process.env['LOG_ROUTER_LOG_LEVEL'],
  start: async ({ log, environment }) => {
    const config = readLogRouterConfig(environment);
    const queue = await openQueue({
      folder: config.LOG_ROUTER_QUEUE_FOLDER,
      bytesMax: config.LOG_ROUTER_QUEUE_BYTES_MAX,
      now: Date.now,
      log,
    });
    const stopSenders = await startSenders({ config, environment, queue, log });
    // Listen last, because the load balancer's health check only tests whether this port is open.
    const server = await listenForLines({
      host: config.LOG_ROUTER_LISTEN_HOST,
      port: config.LOG_ROUTER_PORT,
      certificate: config.LOG_ROUTER_CERTIFICATE,
      append: queue.append,
      log,
    });
    log.info({ port: server.port }, 'listening');
    return {
      ports: { relp: server.port },
      stop: async () => {
        await server.close();
        await stopSenders();
        await queue.close();
      },
    };
  },
});
