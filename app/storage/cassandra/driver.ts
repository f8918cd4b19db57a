/**
 * Configures and connects cassandra-driver, with TLS, the role's credentials, and policies that use only the local data
 * center.
 */

import type cassandra from 'cassandra-driver';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../platform/log/log.ts';
import type { StoreSettings } from '../settings.ts';
import { type ClosableClient, type ClosableClientOptions, closableClient } from './closable-client.ts';
import type { DriverNodeState } from './driver-errors.ts';
import { openRoleLogin, type RoleLogin } from './role-login.ts';
import { createSilenceCheck, SILENCE_CHECK_MS } from './silent-connections.ts';

export type CassandraStoreSettings = Extract<StoreSettings, { readonly STORE: 'cassandra' }>;

/** The part of the driver that the store uses. */
export interface CassandraDriver {
  readonly client: Pick<cassandra.Client, 'execute'>;
  /** Returns the local nodes: the contact points and the nodes that the driver discovered. */
  nodes(): readonly DriverNodeState[];
  /** For each local node, returns the address that was dialed and the address that the node reports for itself. */
  reportedAddresses(): Promise<readonly { readonly dialled: string; readonly own: string }[]>;
  /** Returns the contact points that belong to another data center. */
  remoteContactPoints(): readonly { readonly address: string; readonly dataCentre: string }[];
  /** Data centres in which a keyspace has replicas, by name. */
  dataCentres(keyspace: string): readonly string[];
  shutdown(): Promise<void>;
}

/**
 * The newest protocol version that both Cassandra 5 and the driver support. By default, the driver first tries a
 * DataStax-only version.
 */
const PROTOCOL_VERSION = 4;
/**
 * Reconnect backoff: short enough to detect a recovered node quickly, long enough not to flood a node that stays down.
 */
const RECONNECT_MS_MIN = 250;
const RECONNECT_MS_MAX = 10_000;
/** Idle time before a heartbeat is sent on a connection. */
const HEARTBEAT_MS = 5000;
/** Timed-out requests after which a connection is closed. A frozen node leaves its connections open. */
const MAX_TIMEOUTS_PER_CONNECTION = 8;
/**
 * Delay before an idempotent request is also sent to a second node. It is 100 times the typical latency, so requests
 * are not duplicated under normal load, and still short enough for the second response to help.
 */
const SPECULATION_DELAY_MS = 100;
const SPECULATIONS_MAX = 1;
/** Size of the prepared statement cache. */
const STATEMENTS_MAX = 500;
/** Maximum rows per response. A statement that matches more is a bug. */
export const ROWS_MAX = 5000;

const CONNECT_ERROR_PREFIX = 'There was an error when trying to connect to the host ';

/**
 * Connects to the local data center. Throws SecretUnavailable, or the driver's error if no node accepts the connection.
 * @param connectionErrors is updated with the last connection error of each node, keyed by address.
 */
export async function connectDriver(
  settings: CassandraStoreSettings,
  { log, connectionErrors }: { log: Log; connectionErrors: Map<string, unknown> },
): Promise<CassandraDriver> {
  // Imported lazily, so that only services on Cassandra load the driver.
  const { default: driver } = await import('cassandra-driver');
  const login = await openRoleLogin({ driver, reference: settings.CASSANDRA_ROLE_SECRET, log });
  const open = async () => {
    const opened = closableClient(driver, clientOptions(driver, { settings, login }));
    watchHostEvents(opened.client, { log, connectionErrors, login });
    await opened.connect();
    return opened;
  };
  const { client, close } = await openWithFallbackLogin(open, login);
  const silenceCheck = setInterval(createSilenceCheck(client, HEARTBEAT_MS), SILENCE_CHECK_MS).unref();
  const localHosts = () =>
    client.hosts.values().filter(({ datacenter }) => datacenter === settings.CASSANDRA_DATA_CENTRE);
  return {
    client,
    nodes: () => {
      const state = client.getState();
      // After losing all nodes, the driver reports the first node as up before it has connected to it.
      const isUp = (host: cassandra.Host) => host.isUp() && state.getOpenConnections(host) > 0;
      const states = new Map(localHosts().map((host) => [addressOf(host.address), isUp(host)]));
      const addresses = new Set([...settings.CASSANDRA_CONTACT_POINTS, ...states.keys()]);
      return [...addresses].map((address) => ({
        address,
        isUp: states.get(address) === true,
        reason: connectionErrors.get(address),
      }));
    },
    reportedAddresses: () =>
      Promise.all(
        localHosts()
          .filter((host) => host.isUp())
          .map(async (host) => {
            const query = client.execute('SELECT rpc_address FROM system.local', [], { host });
            const { rows } = await withTimeout(query, settings.CASSANDRA_REQUEST_MS_MAX);
            return { dialled: addressOf(host.address), own: String(rows[0]?.['rpc_address']) };
          }),
      ),
    remoteContactPoints: () =>
      client.hosts
        .values()
        .map(({ address, datacenter }) => ({ address: addressOf(address), dataCentre: datacenter }))
        .filter(
          ({ address, dataCentre }) =>
            dataCentre !== settings.CASSANDRA_DATA_CENTRE && settings.CASSANDRA_CONTACT_POINTS.includes(address),
        ),
    dataCentres: (keyspace) => {
      // `strategyOptions` is missing from the driver's types, but the driver keeps it up to date.
      const { [keyspace]: keyspaceMetadata } = client.metadata.keyspaces as Readonly<
        Record<string, { readonly strategyOptions?: Readonly<Record<string, string>> }>
      >;
      return Object.entries(keyspaceMetadata?.strategyOptions ?? {})
        .filter(([, replicas]) => Number(replicas) > 0)
        .map(([name]) => name);
    },
    shutdown: () => {
      clearInterval(silenceCheck);
      return close();
    },
  };
}

/**
 * Connects, and retries once if the failure made `login` switch to other credentials. During a password rotation,
 * Cassandra may still accept only the previous password.
 */
async function openWithFallbackLogin(open: () => Promise<ClosableClient>, login: RoleLogin): Promise<ClosableClient> {
  const credentialsVersion = await login.version();
  try {
    return await open();
  } catch (error) {
    if ((await login.version()) === credentialsVersion) throw error;
    return open();
  }
}

/** Logs node up and down events, and records connection errors. */
function watchHostEvents(
  client: cassandra.Client,
  { log, connectionErrors, login }: { log: Log; connectionErrors: Map<string, unknown>; login: RoleLogin },
): void {
  client.on('log', (level: string, _source: string, message: string, error: unknown) => {
    if (level !== 'warning' || !message.startsWith(CONNECT_ERROR_PREFIX)) return;
    const endpoint = message.slice(CONNECT_ERROR_PREFIX.length);
    connectionErrors.set(addressOf(endpoint), error);
    login.reportFailure(endpoint, error);
  });
  client.on('hostDown', ({ address }: cassandra.Host) => {
    const err = connectionErrors.get(addressOf(address));
    log.warn({ ringNode: addressOf(address), err }, 'Cassandra node is down');
  });
  const reportUp = ({ address }: cassandra.Host) => {
    connectionErrors.delete(addressOf(address));
    log.info({ ringNode: addressOf(address) }, 'Cassandra node is up again');
  };
  client.on('hostUp', reportUp);
  // After losing all nodes, the driver adds the first one that responds as a new host, and emits no `hostUp`.
  client.on('hostAdd', (host: cassandra.Host) => connectionErrors.has(addressOf(host.address)) && reportUp(host));
}

interface ClientDeps {
  readonly settings: CassandraStoreSettings;
  readonly login: RoleLogin;
}

function clientOptions(driver: typeof cassandra, { settings, login }: ClientDeps): ClosableClientOptions {
  const { policies, types } = driver;
  const requestTimeoutMs = settings.CASSANDRA_REQUEST_MS_MAX;
  return {
    applicationName: 'picl-idp',
    contactPoints: [...settings.CASSANDRA_CONTACT_POINTS],
    localDataCenter: settings.CASSANDRA_DATA_CENTRE,
    authProvider: login.provider,
    // The driver verifies nothing by default. A node's certificate contains its IP address, which Node checks against
    // the dialed address.
    sslOptions: {
      // The driver copies these options for each connection, so a getter lets new connections use a rotated CA.
      get ca() {
        return [login.caCertificates()];
      },
      rejectUnauthorized: true,
    },
    protocolOptions: { port: settings.CASSANDRA_PORT, maxVersion: PROTOCOL_VERSION },
    policies: {
      // Token-aware, and never connects to other data centers.
      loadBalancing: new policies.loadBalancing.DefaultLoadBalancingPolicy({
        localDc: settings.CASSANDRA_DATA_CENTRE,
      }),
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(RECONNECT_MS_MIN, RECONNECT_MS_MAX, false),
      retry: retryOnceOnNextHost(driver),
      speculativeExecution: new policies.speculativeExecution.ConstantSpeculativeExecutionPolicy(
        SPECULATION_DELAY_MS,
        SPECULATIONS_MAX,
      ),
    },
    pooling: {
      coreConnectionsPerHost: { [types.distance.local]: 1, [types.distance.remote]: 0 },
      heartBeatInterval: HEARTBEAT_MS,
      // In the worst case, every request goes to the same node twice. CassandraClient enforces the real limit.
      maxRequestsPerConnection: Math.min(2 * settings.CASSANDRA_REQUESTS_MAX, 32_000),
      warmup: true,
    },
    socketOptions: {
      connectTimeout: requestTimeoutMs,
      // Slightly below CassandraClient's timeout, so that the driver can report which node did not respond.
      readTimeout: Math.floor(0.95 * requestTimeoutMs),
      defunctReadTimeoutThreshold: MAX_TIMEOUTS_PER_CONNECTION,
    },
    maxPrepared: STATEMENTS_MAX,
    // The driver prepares statements on demand per node. Preparing on all nodes up front would wait for any node that
    // is down.
    prepareOnAllHosts: false,
    queryOptions: { prepare: true, fetchSize: ROWS_MAX, consistency: types.consistencies.localQuorum },
    monitorReporting: { enabled: false },
  };
}

/**
 * Retries an idempotent request once on another node, except after a client-side timeout. Never retries other requests.
 */
function retryOnceOnNextHost({ policies, errors }: typeof cassandra): cassandra.policies.retry.RetryPolicy {
  const policy = new policies.retry.RetryPolicy();
  const retryDecision = (info: cassandra.policies.retry.OperationInfo, consistency: cassandra.types.consistencies) =>
    info.nbRetry === 0 && info.executionOptions.isIdempotent()
      ? policy.retryResult(consistency, false)
      : policy.rethrowResult();
  return Object.assign(policy, {
    onUnavailable: retryDecision,
    onReadTimeout: retryDecision,
    onWriteTimeout: retryDecision,
    onRequestError: (
      info: cassandra.policies.retry.OperationInfo,
      consistency: cassandra.types.consistencies,
      error: Error,
    ) => (error instanceof errors.OperationTimedOutError ? policy.rethrowResult() : retryDecision(info, consistency)),
  });
}

function addressOf(endpoint: string): string {
  return endpoint.slice(0, endpoint.lastIndexOf(':'));
}
