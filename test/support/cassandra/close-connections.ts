/** Destroys the Cassandra driver's sockets, which its public types omit. */

import type { Socket } from 'node:net';
import type { CassandraDriver } from '../../../app/storage/cassandra/driver.ts';

export function closeConnections({ client }: CassandraDriver): void {
  const { hosts } = client as unknown as { hosts: Map<string, { pool: { connections: { netClient: Socket }[] } }> };
  for (const { pool } of hosts.values()) for (const { netClient } of pool.connections) netClient.destroy();
}
