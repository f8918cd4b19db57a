/**
 * A baseline worker for the Cassandra benchmarks. It executes CQL statements with the plain driver and reports their
 * rate.
 */

import cassandra from 'cassandra-driver';
import { cassandraLoginSchema } from '../../../app/cassandra/admin/logins.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import type { Values } from '../../../app/storage/cassandra/client.ts';
import type { CassandraStoreSettings } from '../../../app/storage/cassandra/driver.ts';
import { serveReplays } from '../store/replay.ts';

/** A consistency level, as the driver names it. */
type Consistency = 'localQuorum' | 'eachQuorum' | 'all' | 'serial' | 'localSerial';

export interface CqlStatement {
  readonly cql: string;
  readonly parameters: Values;
  readonly consistency: Consistency;
  /** Set for a conditional write (LWT). The worker fails if such a write is not applied. */
  readonly serialConsistency?: Consistency;
}

/**
 * The statements of one operation, grouped into steps. Steps run in order, and the statements within a step run
 * concurrently.
 */
export type Sequence = readonly (readonly CqlStatement[])[];

serveReplays(connect, async (client: cassandra.Client, sequence: Sequence) => {
  for (const step of sequence) await Promise.all(step.map((statement) => execute(client, statement)));
});

async function connect(settings: CassandraStoreSettings): Promise<cassandra.Client> {
  const { username, password, authorityPem } = await readJsonSecret(
    settings.CASSANDRA_ROLE_SECRET,
    cassandraLoginSchema,
  );
  const newClient = new cassandra.Client({
    contactPoints: [...settings.CASSANDRA_CONTACT_POINTS],
    localDataCenter: settings.CASSANDRA_DATA_CENTRE,
    authProvider: new cassandra.auth.PlainTextAuthProvider(username, password),
    sslOptions: { ca: [authorityPem], rejectUnauthorized: true },
    protocolOptions: { port: settings.CASSANDRA_PORT },
  });
  await newClient.connect();
  return newClient;
}

async function execute(
  client: cassandra.Client,
  { cql, parameters, consistency, serialConsistency }: CqlStatement,
): Promise<void> {
  const levels = cassandra.types.consistencies;
  const result = await client.execute(cql, parameters as cassandra.ArrayOrObject, {
    prepare: true,
    consistency: levels[consistency],
    ...(serialConsistency === undefined ? {} : { serialConsistency: levels[serialConsistency] }),
  });
  if (serialConsistency !== undefined && !result.wasApplied()) throw new Error(`was not applied: ${cql}`);
}
