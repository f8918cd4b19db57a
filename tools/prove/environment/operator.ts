/** A Cassandra session with the operator role, for test statements that services may not run. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import type cassandraDriver from 'cassandra-driver';
import { retry } from '../../../app/platform/concurrency/waiting.ts';
import { closableClient } from '../../../app/storage/cassandra/closable-client.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';

export interface OperatorSession {
  /** Runs an idempotent statement, retrying while the cluster is busy. @returns the driver's raw rows. */
  execute(cql: string, parameters?: readonly unknown[]): Promise<readonly Readonly<Record<string, unknown>>[]>;
  close(): Promise<void>;
}

const RECONNECT_MS = 2000;
const READ_TIMEOUT_MS = 30_000;
/** On a two-core host, the cluster can be unresponsive for this long while nodes are being killed. */
const RETRY_TIMEOUT_MS = 120_000;
const RETRY_DELAY_MS = 250;
/**
 * How long the driver waits for schema agreement. One second is enough for the live nodes. Waiting longer would not
 * help, because nodes that are down cannot agree.
 */
const SCHEMA_AGREEMENT_SECONDS = 1;

/** Connects to a region as operator. */
export async function openOperatorSession(cluster: TestCluster, region: string): Promise<OperatorSession> {
  const { default: cassandra } = await import('cassandra-driver');
  const file = join(cluster.description.secretsFolder, 'ring-role/operator.json');
  const readCredentials = () => JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
  const { authorityPem } = readCredentials();
  const nodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
  const { client, close } = closableClient(cassandra, {
    contactPoints: nodes.map(({ address }) => address),
    localDataCenter: region,
    protocolOptions: { port: nodes[0]?.cqlPort ?? 0, maxSchemaAgreementWaitSeconds: SCHEMA_AGREEMENT_SECONDS },
    // A getter rereads the password for each connection, because some scenarios rotate it.
    authProvider: Object.defineProperty(
      new cassandra.auth.PlainTextAuthProvider(readCredentials()['username'] ?? '', ''),
      'password',
      { get: () => readCredentials()['password'] },
    ),
    policies: { reconnection: new cassandra.policies.reconnection.ConstantReconnectionPolicy(RECONNECT_MS) },
    sslOptions: { ca: [authorityPem ?? ''], rejectUnauthorized: true },
    socketOptions: { readTimeout: READ_TIMEOUT_MS },
    queryOptions: { consistency: cassandra.types.consistencies.localQuorum, prepare: true },
  });
  await client.connect();
  return {
    execute: async (cql, parameters = []) => {
      const deadline = Date.now() + RETRY_TIMEOUT_MS;
      const { rows } = await retry(() => client.execute(cql, [...parameters], { isIdempotent: true }), {
        shouldRetry: (error) => isTransient(error, cassandra) && Date.now() <= deadline,
        pause: () => wait(RETRY_DELAY_MS),
      });
      return rows;
    },
    close,
  };
}

/** Whether an error is transient, as opposed to a rejected statement. */
function isTransient(error: unknown, { errors, types }: typeof cassandraDriver): boolean {
  const { overloaded, readTimeout, writeTimeout, unavailableException, isBootstrapping } = types.responseErrorCodes;
  const codes = [overloaded, readTimeout, writeTimeout, unavailableException, isBootstrapping];
  if (error instanceof errors.ResponseError) return codes.includes(error.code);
  return error instanceof errors.OperationTimedOutError || error instanceof errors.NoHostAvailableError;
}
