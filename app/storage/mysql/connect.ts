/** Connects services and operator commands to MySQL. */

import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { cachedCall } from '../../platform/concurrency/bounded-calls.ts';
import { readJsonSecret, readPreviousJsonSecret, SecretUnavailable } from '../../platform/settings/secrets.ts';
import type { StoreSettings } from '../settings.ts';
import type { SqlConnection } from '../sql/dialect/dialect.ts';
import { openMysql } from '../sql/dialect/mysql.ts';
import { ERRNO, hasErrno, type MysqlError } from './errors.ts';
import { withFix } from './fixes.ts';
import { type MysqlLogin, mysqlLoginSchema, readCa } from './login.ts';
import { assertMysqlSchema } from './migrate.ts';
import { createPool, type Pool, type PoolOptions } from './pool.ts';
import { assertSupportedServer } from './server-check.ts';
import { isWritable, openSession, type Session } from './session.ts';
import type { SessionTimeouts } from './session-variables.ts';

export type MysqlSettings = Extract<StoreSettings, { readonly STORE: 'mysql' }>;

/** All regions share one event feed, so that a new writer region delivers the events that the old one left. */
export const MYSQL_FEED = 'global';

/** A writer that loses power or its network keeps its locks for this long. Readers hold no locks. */
const WAIT_TIMEOUT_SECONDS = { writer: 10, reader: 120, operator: 600 } as const;
/** The longest time until an endpoint resolves to the new writer. */
const SWITCHOVER_MS = 300_000;
const SECRET_RELOAD = { intervalMs: 5000, timeoutMs: 2000, now: Date.now } as const;
const OPERATOR_POOL = { connectionsMax: 4, waitingMax: 1024, idleMs: 60_000 } as const;

/**
 * Opens a service's connection pool, and checks the server and the schema.
 * @throws MysqlUnsupported, MigrationRefused, DatabaseIncomplete, MysqlError or SecretUnavailable
 */
export async function connectMysql(
  settings: MysqlSettings,
  { readOnly }: { readOnly: boolean },
): Promise<SqlConnection> {
  const isReusable = createWriterCheck();
  // A new connection is always used, but shows whether the endpoint is writable.
  const checkSession = async (session: Session) => void (await isReusable(session));
  const pool = await openServicePool(settings, { readOnly, checkSession, isReusable });
  const connection = openMysql(pool);
  try {
    await assertSupportedServer(connection.database);
    await assertMysqlSchema(connection.database);
  } catch (error) {
    pool.close();
    throw withFix(error);
  }
  return connection;
}

/**
 * Detects connections to a former writer, whose reads are outdated. Only a new connection resolves the endpoint's name
 * again. An endpoint that stays read-only is a replica, whose connections are kept.
 */
function createWriterCheck(): (session: Session) => Promise<boolean> {
  let hasBeenWritable = false;
  let readOnlySince: number | undefined;
  return async (session) => {
    if (await isWritable(session)) {
      hasBeenWritable = true;
      readOnlySince = undefined;
      return true;
    }
    readOnlySince ??= performance.now();
    return !hasBeenWritable || performance.now() - readOnlySince > SWITCHOVER_MS;
  };
}

interface ServicePoolOptions extends Pick<PoolOptions, 'isReusable'>, Pick<SessionTimeouts, 'rowLockWaitSeconds'> {
  readonly readOnly: boolean;
  /** Throws if a new connection must not be used. @default - none is rejected */
  readonly checkSession?: (session: Session) => Promise<void>;
}

/** Creates a service's pool, which connects on first use. @throws SecretUnavailable */
export async function openServicePool(
  settings: MysqlSettings,
  { readOnly, checkSession, isReusable, rowLockWaitSeconds }: ServicePoolOptions,
): Promise<Pool> {
  const { MYSQL_URL: url, MYSQL_REQUEST_MS_MAX: timeoutMs } = settings;
  const waitTimeoutSeconds = WAIT_TIMEOUT_SECONDS[readOnly ? 'reader' : 'writer'];
  return createPool({
    open: await withRotatingLogin(settings.MYSQL_ROLE_SECRET, async (login) => {
      const session = await openSession({ url, login, timeoutMs, waitTimeoutSeconds, rowLockWaitSeconds });
      await checkSession?.(session).catch((error: unknown) => {
        session.close();
        throw error;
      });
      return session;
    }),
    isReusable,
    connectionsMax: settings.MYSQL_CONNECTIONS_MAX,
    waitingMax: settings.MYSQL_WAITING_MAX,
    maxWaitMs: timeoutMs / 2,
    idleMs: (waitTimeoutSeconds * 1000) / 2,
  });
}

/** Opens a small pool for migrations and other operator commands. It connects on first use, and checks nothing. */
export function connectAsOperator(url: string, login: MysqlLogin, timeoutMs = 60_000): SqlConnection {
  const open = () => openSession({ url, login, timeoutMs, waitTimeoutSeconds: WAIT_TIMEOUT_SECONDS.operator });
  return openMysql(createPool({ ...OPERATOR_POOL, open, maxWaitMs: timeoutMs }));
}

/**
 * Returns a function that connects with the login in a secret. If the login or the server's certificate is rejected,
 * it tries the secret's newest and previous versions, so that a rotation needs no restart.
 */
async function withRotatingLogin(
  reference: string,
  open: (login: MysqlLogin) => Promise<Session>,
): Promise<() => Promise<Session>> {
  const readLogin = async () => withCaText(await readJsonSecret(reference, mysqlLoginSchema), reference);
  let current = await readLogin();
  const readVersions = cachedCall(SECRET_RELOAD, () =>
    Promise.all([readLogin(), readPreviousJsonSecret(reference, mysqlLoginSchema)]),
  );
  return async () => {
    const tried = current;
    try {
      return await open(tried);
    } catch (error) {
      if (!hasErrno(error, ERRNO.accessDenied) && (error as MysqlError).code !== 'HANDSHAKE_SSL_ERROR') throw error;
      const other = (await readVersions()).find(
        (version) => version !== undefined && !isDeepStrictEqual(version, tried),
      );
      if (other === undefined) throw error;
      current = other;
      return open(other);
    }
  };
}

/** Reads the CA file, if the secret names one. */
async function withCaText(login: MysqlLogin, reference: string): Promise<MysqlLogin> {
  if (login.authorityPem === undefined) return login;
  const fail = (problem: string): never => {
    throw new SecretUnavailable(`secret ${reference}: ${problem}`);
  };
  return { ...login, authorityPem: await readCa(login.authorityPem, dirname(reference.replace(/^file:/, '')), fail) };
}
