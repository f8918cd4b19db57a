/** Changes the schema of a test cluster, using the operator role. */

import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { cassandraLoginSchema } from '../../../app/cassandra/admin/logins.ts';
import { readJsonSecret } from '../../../app/platform/secrets.ts';
import { awaitAgreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import { secretFile } from '../../../cli/keys/file-store.ts';
import { systemClock } from '../../../cli/project/this-process.ts';
import type { TestClusterDescription } from './plan.ts';

/**
 * Runs DDL statements, and waits for schema agreement after each.
 * @param regions the regions whose nodes must agree. Defaults to the cluster's initial regions.
 */
export async function changeSchema(
  description: TestClusterDescription,
  statements: readonly string[],
  { regions = description.regions }: Partial<Pick<TestClusterDescription, 'regions'>> = {},
): Promise<void> {
  const nodes = regions.flatMap((region) => region.nodes.map(({ address }) => address));
  const [contactNode] = description.regions.flatMap((region) => region.nodes);
  if (contactNode === undefined) throw new RangeError('the cluster has no nodes');
  const session = await openCqlSession(
    { host: contactNode.address, port: contactNode.cqlPort, certificateName: undefined },
    await readJsonSecret(`file:${secretFile(description.secretsFolder, 'ring-role/operator')}`, cassandraLoginSchema),
  );
  try {
    for (const statement of statements) {
      await session.change(statement);
      await awaitAgreement(session, { nodes, ...systemClock });
    }
  } finally {
    await session.close();
  }
}
