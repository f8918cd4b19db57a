/**
 * A test service with two workers. While the file given as its argument exists, workers crash at startup. If that file
 * contains "no process", forking fails instead.
 */

import cluster from 'node:cluster';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { createHttpServer } from '../../../../app/platform/http/http-server.ts';
import { runService } from '../../../../app/platform/process/lifecycle.ts';
import { startProcessCluster } from '../../../../app/platform/process/process-cluster.ts';

const RESPONSE_DELAY_MS = 2;
const broken = process.argv[2] ?? '';
/** A NUL in an environment variable makes fork throw synchronously, as it does when the system is out of memory. */
const environment = {
  get TEST_VARIABLE() {
    return existsSync(broken) && readFileSync(broken, 'utf8') === 'no process' ? '\0' : '';
  },
};

await runService({
  name: cluster.isPrimary ? 'primary' : 'worker',
  logLevel: 'info',
  start: async ({ log }) => {
    if (!cluster.isPrimary) {
      if (existsSync(broken)) throw new Error('this release is broken');
      const app = createHttpServer({ bodyBytesMax: 1000, drainMs: 2000 });
      app.get('/', async () => {
        await wait(RESPONSE_DELAY_MS);
        return { pid: process.pid };
      });
      await app.listen({ host: '127.0.0.1', port: 0 });
      return { stop: () => app.drainAndClose() };
    }
    const workers = startProcessCluster({
      log,
      processes: 2,
      environment,
      onListening: (port) => log.info({ port }, 'listening'),
    });
    process.on('SIGHUP', () => void workers.rollWorkers().then(() => log.info('rolled')));
    return { stop: () => workers.stop() };
  },
});
