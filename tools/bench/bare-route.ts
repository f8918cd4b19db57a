/**
 * A baseline server for `npm run bench`. Its plain Fastify routes return constants, which shows the framework's maximum
 * throughput.
 */

import cluster from 'node:cluster';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import fastify from 'fastify';
import { COLLECTION_NAMES } from '../loadtest/sample-records.ts';
import { handleParentRequests } from './parent-requests.ts';

export interface BaselineServerOptions {
  /** The number of server processes. @default one per core */
  readonly processes?: number;
}

const STATUS_RESPONSE = { email: 'somebody@example.org', verified: true, emailVerified: true, sessionVerified: true };
/** Same shape as the storage service's `info/collections` response. */
const COLLECTIONS_RESPONSE = Object.fromEntries(
  COLLECTION_NAMES.map((name, index) => [name, 1_700_000_000.12 + index]),
);

if (cluster.isPrimary) {
  handleParentRequests(async ({ processes = availableParallelism() }: BaselineServerOptions) => {
    for (let count = 0; count < processes; count += 1) cluster.fork();
    const [, { port }] = await once(cluster, 'listening');
    return { url: `http://127.0.0.1:${port}` };
  });
} else {
  const app = fastify();
  app.get('/v1/recovery_email/status', async () => STATUS_RESPONSE);
  app.get('/1.5/:uid/info/collections', async () => COLLECTIONS_RESPONSE);
  await app.listen({ host: '127.0.0.1', port: 0 });
}
