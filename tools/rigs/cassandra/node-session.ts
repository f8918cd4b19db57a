/** Opens an operator's CQL session whose requests are all coordinated by one node of a test cluster. */

import { type CqlSession, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { cassandraLoginSchema } from '../../../app/cassandra/admin/logins.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { secretFile } from '../../../cli/keys/file-store.ts';
import type { TestClusterDescription, TestNode } from './plan.ts';

export async function openNodeSession(description: TestClusterDescription, node: TestNode): Promise<CqlSession> {
  const loginFile = secretFile(description.secretsFolder, 'ring-role/operator');
  const login = await readJsonSecret(`file:${loginFile}`, cassandraLoginSchema);
  return openCqlSession({ host: node.address, port: node.cqlPort, certificateName: undefined }, login);
}
