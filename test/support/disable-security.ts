/** Turns account security off on a real Cassandra cluster. */

import { security } from '../../app/storage/cassandra/migrations/0008-security.ts';
import type { ClusterTarget } from '../../cli/cassandra/cluster/target.ts';
import { lazySession } from '../../cli/cassandra/ring/session.ts';

export async function disableSecurity(target: ClusterTarget): Promise<void> {
  const session = lazySession(target);
  const cql = "UPDATE picl_claims.schema_migrations SET compatible_with = ? WHERE number = ? IF state = 'done'";
  await session.executeSerial(cql, [security.compatibleWith, security.number]).finally(() => session.close());
}
