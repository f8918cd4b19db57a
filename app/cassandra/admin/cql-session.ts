/**
 * An operator's CQL session. It connects to a single endpoint, a node or the load balancer, and never to discovered
 * peers.
 */

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type cassandra from 'cassandra-driver';
import {
  type ClosableClient,
  type ClosableClientOptions,
  closableClient,
} from '../../storage/cassandra/closable-client.ts';
import { mayHaveApplied } from '../../storage/cassandra/driver-errors.ts';
import { STATEMENT_TIMEOUT_MS } from '../../storage/cassandra/migrate.ts';
import type { SchemaSession } from '../../storage/cassandra/schema-version.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { CqlContact } from './cluster-plan.ts';
import { LoginRefused, toConnectError } from './connect-error.ts';
import { type CassandraLogin, withoutPreviousCredentials } from './logins.ts';

export type Consistency = 'all' | 'each-quorum' | 'local-quorum';
type Row = Readonly<Record<string, unknown>>;

export interface CqlSession extends SchemaSession {
  /** @param options.consistency @default local-quorum */
  read(
    cql: string,
    parameters?: readonly unknown[],
    options?: { readonly consistency?: Consistency },
  ): Promise<readonly Row[]>;
  /** Runs a non-LWT write at LOCAL_QUORUM, without retries. */
  write(cql: string, parameters: readonly unknown[]): Promise<void>;
  close(): Promise<void>;
}

export type OpenCqlSession = (contact: CqlContact, login: CassandraLogin) => Promise<CqlSession>;

const CONNECT_TIMEOUT_MS = 5000;
const READ_TIMEOUT_MS = 15_000;
/**
 * Disables the driver's wait for schema agreement. Callers use `awaitAgreement` instead, which reports the nodes that
 * lag.
 */
const SCHEMA_AGREEMENT_WAIT_SECONDS = 0;
/** Page size. Larger than any table that operator commands read in full. */
const PAGE_SIZE = 5000;
/** The newest protocol that Cassandra 5 and the driver have in common. */
const PROTOCOL_VERSION = 4;

/**
 * Logs in with the current password. Falls back to the previous one, with a warning on standard error.
 * @throws LoginRefused; StoreUnavailable explaining why the connection failed.
 */
export const openCqlSession: OpenCqlSession = async (contact, login) => {
  const { default: driver } = await import('cassandra-driver');
  const { client, close } = await connectWithFallback(driver, contact, login);
  const { allowed: driverLevels, levels } = consistencyLevels(driver);
  const execute = async (
    cql: string,
    parameters: readonly unknown[],
    options: cassandra.QueryOptions & { readonly isConditional?: boolean },
  ): Promise<readonly Row[]> => {
    const { isConditional = false, ...queryOptions } = options;
    const result = await client.execute(cql, [...parameters], queryOptions).catch((error: unknown) => {
      // A parameter type mismatch is a programming error, and nothing was sent.
      if (error instanceof TypeError) throw error;
      // The error is not passed on as cause: it quotes the statement, which may contain a role's password.
      const message = error instanceof Error ? error.message : String(error);
      throw new StoreUnavailable(`the CQL statement failed: ${message}`, {
        outcomeUnknown: mayHaveApplied(error, { isConditional }),
      });
    });
    return (result.rows ?? []).map((row) => plainRow(driver, row));
  };
  return {
    read: (cql, parameters = [], { consistency = 'local-quorum' } = {}) =>
      execute(cql, parameters, { prepare: parameters.length > 0, consistency: levels[consistency] }),
    write: async (cql, parameters) => {
      await execute(cql, parameters, { prepare: true, consistency: levels['local-quorum'] });
    },
    change: async (cql) => {
      await execute(cql, [], { readTimeout: STATEMENT_TIMEOUT_MS });
    },
    // Runs an LWT, or a SELECT at SERIAL consistency.
    executeSerial: (cql, parameters) => {
      const isRead = cql.startsWith('SELECT');
      return execute(cql, parameters, {
        prepare: true,
        consistency: isRead ? driverLevels.serial : driverLevels.quorum,
        serialConsistency: driverLevels.serial,
        isConditional: !isRead,
      });
    },
    close,
  };
};

function consistencyLevels({ types: { consistencies: driverLevels } }: typeof cassandra) {
  const levels: Readonly<Record<Consistency, cassandra.types.consistencies>> = {
    all: driverLevels.all,
    'each-quorum': driverLevels.eachQuorum,
    'local-quorum': driverLevels.localQuorum,
  };
  return { allowed: driverLevels, levels };
}

/** Returns the raw driver client, for arbitrary statements. Throws like `openCqlSession`. */
export async function connectAsOperator(
  contact: CqlContact,
  login: CassandraLogin,
): Promise<ClosableClient & { readonly driver: typeof cassandra }> {
  const { default: driver } = await import('cassandra-driver');
  return { ...(await connectWithFallback(driver, contact, login)), driver };
}

async function connectWithFallback(
  driver: typeof cassandra,
  contact: CqlContact,
  login: CassandraLogin,
): Promise<ClosableClient> {
  try {
    return await connect(driver, contact, login);
  } catch (error) {
    if (!(error instanceof LoginRefused) || login.before === undefined) throw error;
    const connected = await connect(driver, contact, { ...withoutPreviousCredentials(login), ...login.before }).catch(
      () => {
        throw error;
      },
    );
    console.error(
      `Cassandra does not have the new password of role ${login.username} yet, so the previous one was used: run picl-idp cluster init to update it`,
    );
    return connected;
  }
}

/** Tries each resolved address, because one of the load balancer's zones may be down. */
async function connect(driver: typeof cassandra, contact: CqlContact, login: CassandraLogin): Promise<ClosableClient> {
  await contact.beforeConnect?.();
  const { host, port } = (await contact.route?.()) ?? contact;
  const routed = { ...contact, host, port };
  const addresses = await resolveAddresses(routed);
  let lastError: unknown;
  for (const address of addresses) {
    const closable = closableClient(driver, clientOptions(driver, { contact: routed, login, address }));
    try {
      await closable.connect();
      return closable;
    } catch (error) {
      lastError = error;
    }
  }
  throw toConnectError(lastError, { contact, login });
}

async function resolveAddresses(contact: CqlContact): Promise<readonly string[]> {
  if (isIP(contact.host) !== 0) return [contact.host];
  try {
    return (await lookup(contact.host, { all: true, family: 4 })).map(({ address }) => address);
  } catch (cause) {
    throw toConnectError(cause, { contact });
  }
}

function clientOptions(
  { auth, policies }: typeof cassandra,
  { contact, login, address }: { contact: CqlContact; login: CassandraLogin; address: string },
): ClosableClientOptions {
  const name = contact.certificateName ?? (isIP(contact.host) === 0 ? contact.host : undefined);
  return {
    applicationName: 'picl-idp operator',
    contactPoints: [address],
    authProvider: new auth.PlainTextAuthProvider(login.username, login.password),
    sslOptions: {
      ca: [login.authorityPem],
      rejectUnauthorized: true,
      // Without a name, Node checks the certificate against the address that it connects to.
      ...(name === undefined ? {} : { servername: name }),
    },
    protocolOptions: {
      port: contact.port,
      maxVersion: PROTOCOL_VERSION,
      maxSchemaAgreementWaitSeconds: SCHEMA_AGREEMENT_WAIT_SECONDS,
    },
    policies: {
      // The driver discovers all nodes, but the operator may be able to reach only this endpoint.
      loadBalancing: new policies.loadBalancing.AllowListPolicy(new policies.loadBalancing.RoundRobinPolicy(), [
        `${address}:${contact.port}`,
      ]),
      retry: new policies.retry.FallthroughRetryPolicy(),
    },
    socketOptions: { connectTimeout: CONNECT_TIMEOUT_MS, readTimeout: READ_TIMEOUT_MS },
    prepareOnAllHosts: false,
    isMetadataSyncEnabled: false,
    queryOptions: { fetchSize: PAGE_SIZE },
    monitorReporting: { enabled: false },
  };
}

/**
 * Converts Longs to numbers, and other driver objects such as addresses and UUIDs to strings. Maps and lists are
 * unchanged.
 */
function plainRow({ types }: typeof cassandra, row: cassandra.types.Row): Row {
  const toPlainValue = (value: unknown): unknown => {
    if (value instanceof types.Long) return value.toNumber();
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return Object.getPrototypeOf(value) === Object.prototype ? value : String(value);
  };
  return Object.fromEntries(row.keys().map((name) => [name, toPlainValue(row[name])]));
}
