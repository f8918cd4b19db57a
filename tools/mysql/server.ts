/** Starts a disposable MySQL server for tests, benchmarks and fault injection. */

import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOCAL_DATABASE, prepareLocalServer, waitForServer } from '../../app/box/mysql/local-server.ts';
import { findPorts } from '../../app/box/network/ports.ts';
import { startDatabase } from '../../app/box/processes/database-process.ts';
import { type CertifiedKey, createCa, createNodeCertificate } from '../../app/platform/certificates/certificates.ts';
import { connectAsOperator, type MysqlSettings } from '../../app/storage/mysql/connect.ts';
import type { MysqlLogin } from '../../app/storage/mysql/login.ts';
import { migrateMysql } from '../../app/storage/mysql/migrate.ts';
import { ensureRole, MYSQL_ROLES, type MysqlRole } from '../../app/storage/mysql/roles.ts';
import { MYSQL_DEFAULTS } from '../../app/storage/settings.ts';
import type { SqlConnection } from '../../app/storage/sql/dialect/dialect.ts';
import { findMysqld } from '../../cli/mysql/mysqld.ts';
import { installEnvironment } from '../test-environment.ts';

const LOG_CHARACTERS_MAX = 4000;
const USERS = [...MYSQL_ROLES, 'operator'] as const;
type User = MysqlRole | 'operator';

interface Credentials {
  readonly ca: CertifiedKey;
  readonly logins: Readonly<Record<User, MysqlLogin>>;
}

export interface MysqlServer extends Credentials {
  readonly url: string;
  readonly port: number;
  /** A private directory, which `stop` removes. */
  readonly folder: string;
  /** A connection with all privileges. */
  readonly operator: SqlConnection;
  settings(user: User): MysqlSettings;
  pid(): number | undefined;
  /** Sends SIGKILL, and waits for the exit. */
  kill(): Promise<void>;
  /** Starts the server again after `kill`. */
  start(): Promise<void>;
  stop(): Promise<void>;
}

interface ServerOptions {
  /** Where to create the server's directory. @default the system's temporary directory */
  readonly parent?: string;
  readonly variables?: Readonly<Record<string, string | number>>;
  /** Those of another server, to make this one its replica. @default new ones */
  readonly credentials?: Credentials;
  /** The names in the server's certificate, besides 127.0.0.1. @default mysql.test */
  readonly domainNames?: readonly [string, ...string[]];
  /** Whether to create the schema and the services' users. @default true */
  readonly migrate?: boolean;
}

/** The server exits with this process, even if `stop` is never called. */
export async function startMysqlServer(options: ServerOptions = {}): Promise<MysqlServer> {
  const { parent = tmpdir(), variables = {}, migrate = true } = options;
  const mysqld = await findMysqld({ environment: installEnvironment() });
  const { ca, logins } = options.credentials ?? createCredentials(await createCa('picl-idp test MySQL', Date.now()));
  const folder = await mkdtemp(join(parent, 'picl-idp-mysql-'));
  const secretFile = (user: User) => join(folder, `${user}.json`);
  for (const user of USERS) await writeFile(secretFile(user), JSON.stringify(logins[user]), { mode: 0o600 });
  const { port } = await findPorts({ port: 0 });
  const url = `mysql://127.0.0.1:${port}/${LOCAL_DATABASE}`;
  const certificate = await createNodeCertificate(
    ca,
    { address: '127.0.0.1', domainNames: options.domainNames ?? ['mysql.test'] },
    Date.now(),
  );
  const operator = connectAsOperator(url, logins.operator);
  let child: ChildProcess | undefined;

  const server: MysqlServer = {
    url,
    port,
    folder,
    ca,
    logins,
    operator,
    settings: (user) => ({
      STORE: 'mysql',
      MYSQL_URL: url,
      MYSQL_ROLE_SECRET: `file:${secretFile(user)}`,
      ...MYSQL_DEFAULTS,
    }),
    pid: () => child?.pid,
    start: async () => {
      const command = await prepareLocalServer({
        mysqld,
        folder,
        port,
        certificate,
        admin: logins.operator,
        variables,
      });
      const exit = new AbortController();
      let log = '';
      const append = (chunk: Buffer) => {
        log = (log + chunk).slice(-LOG_CHARACTERS_MAX);
      };
      child = startDatabase(command, (stream) => stream.on('data', append));
      child.once('exit', () => exit.abort(new Error(`mysqld exited:\n${log}`)));
      await waitForServer(operator.database, exit.signal);
    },
    kill: async () => {
      if (child?.kill('SIGKILL')) await once(child, 'exit');
    },
    stop: async () => {
      await operator.close();
      await server.kill();
      await rm(folder, { recursive: true, force: true });
    },
  };
  try {
    await server.start();
    if (!migrate) return server;
    await migrateMysql(operator.database);
    for (const role of MYSQL_ROLES) await ensureRole(operator.database, role, logins[role]);
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}

export function createCredentials(ca: CertifiedKey): Credentials {
  const loginOf = (username: User) => ({
    username,
    password: randomBytes(16).toString('hex'),
    authorityPem: ca.certificatePem,
  });
  return {
    ca,
    logins: Object.fromEntries(USERS.map((user) => [user, loginOf(user)])) as Record<User, ReturnType<typeof loginOf>>,
  };
}
