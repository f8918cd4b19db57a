/**
 * A baseline worker for the Cassandra benchmarks. It executes CQL statements with the plain driver and reports their
 * rate.
 */

import cassandra from 'cassandra-driver';
import { cassandraLoginSchema } from '../../../app/cassandra/admin/logins.ts';
import { readJsonSecret } from '../../../app/platform/secrets.ts';
import type { Values } from '../../../app/storage/cassandra/client.ts';
import type { CassandraStoreSettings } from '../../../app/storage/cassandra/driver.ts';
import { handleParentRequests } from '../parent-requests.ts';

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

export type CassandraBaselineWork =
  | { readonly kind: 'connect'; readonly settings: CassandraStoreSettings }
  /** Runs the sequences round-robin for `ms`. */
  | { readonly kind: 'repeat'; readonly sequences: readonly Sequence[]; readonly inFlight: number; readonly ms: number }
  /** Runs each sequence once. */
  | { readonly kind: 'once'; readonly sequences: readonly Sequence[]; readonly inFlight: number };

let client: cassandra.Client | undefined;

handleParentRequests(async (work: CassandraBaselineWork) => ({ perSecond: await run(work) }));

/** Returns the number of sequences completed per second, or 0 for `connect`. */
async function run(work: CassandraBaselineWork): Promise<number> {
  if (work.kind === 'connect') {
    client = await connect(work.settings);
    return 0;
  }
  const { sequences, inFlight } = work;
  const startedAt = performance.now();
  let count = 0;
  const isDone = () => (work.kind === 'once' ? count >= sequences.length : performance.now() - startedAt >= work.ms);
  const worker = async () => {
    while (!isDone()) {
      const sequence = sequences[count % sequences.length] ?? [];
      count += 1;
      for (const step of sequence) await Promise.all(step.map(execute));
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return (1000 * count) / (performance.now() - startedAt);
}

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

async function execute({ cql, parameters, consistency, serialConsistency }: CqlStatement): Promise<void> {
  const levels = cassandra.types.consistencies;
  const result = await client?.execute(cql, parameters as cassandra.ArrayOrObject, {
    prepare: true,
    consistency: levels[consistency],
    ...(serialConsistency === undefined ? {} : { serialConsistency: levels[serialConsistency] }),
  });
  if (serialConsistency !== undefined && result?.wasApplied() !== true) throw new Error(`was not applied: ${cql}`);
}
