/**
 * Connects a service to Cassandra in its region, validates the schema and settings, and starts polling for fences (an
 * operator's declaration that a region is lost).
 */

import { createLogThrottle, type Log } from '../../platform/log/log.ts';
import { type CassandraClient, createCassandraClient } from './client.ts';
import { createMicrosecondClock } from './clock.ts';
import { type Confirmations, createConfirmations } from './confirmation.ts';
import { type CassandraDriver, type CassandraStoreSettings, connectDriver } from './driver.ts';
import { addressMismatch, causeOf, type DiagnosisContext, diagnoseDriverError } from './driver-errors.ts';
import { type CassandraFailure, cassandraUnavailable } from './errors.ts';
import { type Fences, openFences } from './fences.ts';
import { checkSchema } from './schema-version.ts';

interface ConnectOptions {
  readonly settings: CassandraStoreSettings;
  /** Milliseconds since 1970, for the timestamps of writes. */
  readonly now: () => number;
  readonly log: Log;
}

export interface CassandraConnection {
  /** Closing the client also stops the fence polling. */
  readonly client: CassandraClient;
  /** Cross-region reads, which check that a rejection is not based on stale local data. */
  readonly confirmations: Confirmations;
}

/** Minimum interval between log entries for the same kind of failure. */
const LOG_INTERVAL_MS = 60_000;

/**
 * Connects to Cassandra. Requires a local quorum, a schema that is compatible with this release, and contact points
 * that are the nodes' own addresses.
 * @throws StoreUnavailable with the problem and the fix, which `findCassandraFailure` can extract.
 */
export async function connectCassandra({ settings, now, log }: ConnectOptions): Promise<CassandraConnection> {
  const connectionErrors = new Map<string, unknown>();
  const { CASSANDRA_DATA_CENTRE: dataCentre, CASSANDRA_ROLE_SECRET: roleSecret } = settings;
  const nodes = settings.CASSANDRA_CONTACT_POINTS;
  let driver: CassandraDriver | undefined;
  try {
    driver = await connectDriver(settings, { log, connectionErrors });
    return await initialize(driver, { settings, now, log });
  } catch (error) {
    const contactPointStates = nodes.map((address) => ({
      address,
      isUp: false,
      reason: connectionErrors.get(address),
    }));
    const context: DiagnosisContext = { dataCentre, roleSecret, nodes: driver?.nodes() ?? contactPointStates };
    await driver?.shutdown();
    const failure = diagnoseDriverError(error, context);
    throw failure === undefined ? error : cassandraUnavailable(failure, { cause: causeOf(error) });
  }
}

async function initialize(
  driver: CassandraDriver,
  { settings, now, log }: ConnectOptions,
): Promise<CassandraConnection> {
  const dataCentre = settings.CASSANDRA_DATA_CENTRE;
  checkContactPoints(await driver.reportedAddresses(), driver.remoteContactPoints(), dataCentre);

  const logFailure = createFailureLogger({ now, log });
  let isInitialized = false;
  const client = createCassandraClient({
    driver,
    dataCentre,
    roleSecret: settings.CASSANDRA_ROLE_SECRET,
    requestsMax: settings.CASSANDRA_REQUESTS_MAX,
    requestTimeoutMs: settings.CASSANDRA_REQUEST_MS_MAX,
    timestamp: createMicrosecondClock({ now }),
    // During startup, failures are thrown to the caller instead of logged here.
    report: (failure, error) => isInitialized && logFailure(failure, error),
  });
  await checkSchema(client);
  const fences = await openFences({ client, log });
  isInitialized = true;
  const confirmations = createConfirmations({
    client,
    fences,
    dataCentre,
    perAddressMax: settings.CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX,
    inFlightMax: settings.CASSANDRA_CONFIRMATIONS_MAX,
    now,
  });
  return { client: withFenceCheck(client, { fences, dataCentre }), confirmations };
}

/** Rejects contact points that would send requests to arbitrary nodes, or silently to another region. */
function checkContactPoints(
  reported: Awaited<ReturnType<CassandraDriver['reportedAddresses']>>,
  remoteNodes: ReturnType<CassandraDriver['remoteContactPoints']>,
  dataCentre: string,
): void {
  const mismatch = reported.find(({ dialled, own }) => dialled !== own);
  if (mismatch !== undefined) throw cassandraUnavailable(addressMismatch(mismatch.dialled, mismatch.own));
  const [remoteNode] = remoteNodes;
  if (remoteNode === undefined) return;
  throw cassandraUnavailable({
    kind: 'data-centre',
    what: `Cassandra node ${remoteNode.address} is in data center ${remoteNode.dataCentre}, not in ${dataCentre}`,
    remedy: 'set CASSANDRA_DATA_CENTRE to this region, and list only its nodes in CASSANDRA_CONTACT_POINTS',
  });
}

/** Rejects all requests while this region is fenced. Other regions continue without it, so its data may be stale. */
function withFenceCheck(
  client: CassandraClient,
  { fences, dataCentre }: { fences: Fences; dataCentre: string },
): CassandraClient {
  const throwIfFenced = () => {
    if (!fences.isFenced(dataCentre)) return;
    const remedy = `repair the region's Cassandra nodes, then run picl-idp region unfence ${dataCentre}`;
    throw cassandraUnavailable({ kind: 'fenced', what: `region ${dataCentre} is fenced`, remedy });
  };
  return {
    ...client,
    read: async (...args) => {
      throwIfFenced();
      return client.read(...args);
    },
    write: async (...args) => {
      throwIfFenced();
      return client.write(...args);
    },
    executeSerial: async (...args) => {
      throwIfFenced();
      return client.executeSerial(...args);
    },
    close: async () => {
      fences.close();
      await client.close();
    },
  };
}

function createFailureLogger({ now, log }: Pick<ConnectOptions, 'now' | 'log'>) {
  const throttles = new Map<CassandraFailure['kind'], () => boolean>();
  return ({ kind, what, remedy }: CassandraFailure, error: unknown) => {
    const mayLog = throttles.getOrInsertComputed(kind, () => createLogThrottle({ intervalMs: LOG_INTERVAL_MS, now }));
    if (mayLog())
      log.error({ fault: kind, reason: what, remedy, err: causeOf(error) }, 'Cassandra requests are failing');
  };
}
