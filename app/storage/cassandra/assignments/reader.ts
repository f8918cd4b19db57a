/** Reads which Sync storage node a user is assigned to, from the local Cassandra data center. */

import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import type { AssignmentReader, ServiceUser, UserLookupResult } from '../../assignment-ports.ts';
import type { CassandraClient, NamedValues, Row } from '../client.ts';
import { resolveAssignment, storedAssignment } from './assignment-row.ts';
import { createNodeList, type NodeListSnapshot } from './node-list.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

interface UserSources {
  readonly read: (cql: string, keys: NamedValues) => Promise<readonly Row[]>;
  readonly nodesOf: (service: string) => Promise<NodeListSnapshot>;
}

export async function findUser(
  { service, email }: ServiceUser,
  { read, nodesOf }: UserSources,
): Promise<UserLookupResult> {
  const pattern = SERVICE_PATTERNS[service];
  if (pattern === undefined) return { pattern, user: undefined };
  const [[row], nodes] = await Promise.all([
    read(ASSIGNMENT_STATEMENTS.readAssignment, { service, email }),
    nodesOf(service),
  ]);
  return { pattern, user: resolveAssignment(storedAssignment(row), nodes) };
}

/** Creates a reader on a connected client. Closing the reader closes the client. */
export function createCassandraAssignmentReader({
  client,
  now,
}: {
  client: Pick<CassandraClient, 'read' | 'close'>;
  now: () => number;
}): AssignmentReader {
  const { nodesOf } = createNodeList({ client, now });
  return {
    findUser: (user) => findUser(user, { read: client.read, nodesOf }),
    ping: async () =>
      void (await client.read(ASSIGNMENT_STATEMENTS.readAssignment, { service: 'none', email: 'none' })),
    close: () => client.close(),
  };
}
