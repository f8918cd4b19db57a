/** Changes the schema of a test cluster, using the operator role. */

import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { awaitAgreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import { openNodeSession } from './node-session.ts';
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
  const session = await openNodeSession(description, contactNode);
  try {
    for (const statement of statements) {
      await session.change(statement);
      await awaitAgreement(session, { nodes, ...systemClock });
    }
  } finally {
    await session.close();
  }
}
