/** One TLS connection to MySQL, with a deadline for every statement. */

import { connect } from 'node:net';
import type { QueryResult, ResultSetHeader } from 'mysql2';
import { ERRNO, hasErrno, MysqlError } from './errors.ts';
import { type MysqlLogin, parseMysqlUrl } from './login.ts';
import { type SessionTimeouts, setVariablesSql } from './session-variables.ts';

/** Commands allow their statements minutes, but should report an unreachable server sooner. */
const CONNECT_TIMEOUT_MS = 10_000;
const SERVER_STATUS_IN_TRANS = 1;

/** A SQL expression that is true on a replica, and on a former writer. */
export const IS_READ_ONLY = '(@@read_only or @@innodb_read_only)';

export interface Session {
  /** Runs a statement. mysql2 escapes the parameters and inserts them into its text. @throws MysqlError */
  query(text: string, parameters?: readonly unknown[]): Promise<QueryResult>;
  /**
   * Runs a statement that the server prepares once per connection. If the server has reached `max_prepared_stmt_count`,
   * it is sent as text. @throws MysqlError
   */
  execute(text: string, parameters: readonly unknown[]): Promise<QueryResult>;
  isOpen(): boolean;
  close(): void;
}

interface SessionOptions extends SessionTimeouts {
  readonly url: string;
  readonly login: MysqlLogin;
}

/** Connects and sets the session variables that the store relies on. @throws MysqlError */
export async function openSession(options: SessionOptions): Promise<Session> {
  const { url, login, timeoutMs } = options;
  // Imported lazily, because services on other stores do not need the driver.
  const { default: driver } = await import('mysql2');
  const { host, port, database } = parseMysqlUrl(url);
  const serverName = login.serverName ?? host;
  const { socketPath, authorityPem } = login;
  const address = socketPath === undefined ? { host, port, noDelay: true } : { path: socketPath };
  // File permissions identify the server of a Unix socket. TLS stays on, because users have REQUIRE SSL.
  const verify = socketPath === undefined || (authorityPem ?? login.serverName) !== undefined;
  // mysql2 gives Node no name to verify if the server is an IP address. Node then uses `_host`, or else `localhost`.
  const socket = Object.assign(connect(address), { _host: serverName });
  const connection = driver.createConnection({
    stream: socket,
    host: serverName,
    port,
    database,
    user: login.username,
    password: login.password,
    ssl: { verifyIdentity: verify, rejectUnauthorized: verify, ...(authorityPem ? { ca: authorityPem } : {}) },
    // FOUND_ROWS makes an UPDATE report the rows that matched, as SQLite does, instead of those that changed.
    flags: ['FOUND_ROWS', '-LOCAL_FILES'],
    // The result of `sum` is a DECIMAL, which would arrive as a string.
    decimalNumbers: true,
    connectTimeout: 0,
    trace: false,
  });
  // mysql2's own `destroy` waits for the peer, which may be unreachable.
  const destroy = () => void socket.destroy();
  connection.on('error', destroy).on('end', destroy);

  const withDeadline = (
    start: (done: (error: Error | null, result?: unknown) => void) => void,
    deadlineMs = timeoutMs,
  ) =>
    new Promise<QueryResult>((resolve, reject) => {
      const done = (cause: Error | null, result?: unknown) => {
        clearTimeout(timer);
        if (cause === null) return resolve(result as QueryResult);
        const error = new MysqlError(cause);
        // After a switchover, only a new connection resolves the endpoint's name to the new writer.
        if (error.isInterrupted || error.isReadOnly) destroy();
        reject(error);
      };
      const timer = setTimeout(() => done(new Error(`MySQL did not respond within ${deadlineMs} ms`)), deadlineMs);
      start(done);
    });
  let isClosing = false;
  const session: Session = {
    query: (text, parameters = []) => withDeadline((done) => connection.query(text, parameters as unknown[], done)),
    execute: (text, parameters) =>
      withDeadline((done) => connection.execute(text, parameters as string[], done)).catch((error: unknown) => {
        if (!hasErrno(error, ERRNO.tooManyPreparedStatements)) throw error;
        return session.query(text, parameters);
      }),
    isOpen: () => !isClosing && !socket.destroyed,
    close: () => {
      // Without the QUIT packet, the server would log an aborted connection.
      if (session.isOpen()) connection.end(() => undefined);
      isClosing = true;
      setImmediate(destroy);
    },
  };
  try {
    await withDeadline((done) => connection.connect(done), Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
    const { serverStatus } = (await session.query(setVariablesSql(options))) as ResultSetHeader;
    // A transaction that `init_connect` has left open would keep later statements from committing.
    if (serverStatus & SERVER_STATUS_IN_TRANS) await session.query('commit');
  } catch (error) {
    destroy();
    throw error;
  }
  return session;
}

export async function isWritable(session: Session): Promise<boolean> {
  const rows = await session.query(`select 1 from dual where ${IS_READ_ONLY}`);
  return Array.isArray(rows) && rows.length === 0;
}
