/**
 * Starts Sync token servers on seeded stores for benchmarks, and builds their load. The requests only read, so the
 * dbwriter service is not started.
 */

import type { KeyObject } from 'node:crypto';
import { join } from 'node:path';
import { migrateMysql } from '../../../app/storage/mysql/migrate.ts';
import { ensureRole } from '../../../app/storage/mysql/roles.ts';
import type { Load, PresignedRequest } from '../generator.ts';
import { LOOP_DELAY_MODULE, readLoopDelay } from '../read-loop-delay.ts';
import { createDataFolder, type Services, startServices } from '../services.ts';
import { createDatabase, type MysqlAdmin } from '../storage/mysql-database.ts';
import type { Workbench } from '../workbench.ts';
import type { Verification } from './bare-verification.ts';
import {
  AUDIENCE,
  CLIENT_STATE,
  fillUsers,
  type Issuer,
  insertUsers,
  KEY_ID,
  STORAGE_NODE_URL,
  startIssuer,
} from './users.ts';

const DEFAULT_USERS = 1000;
/** The number of users who send requests, spread across all users. */
const ACTIVE_USERS = 500;
const CONNECTIONS = 16;
const PATH = '/1.0/sync/1.5';

interface ServerOptions {
  /** The number of users in the store. @default 1000 */
  readonly users?: number;
  /** Pins the server to this core. @default all cores */
  readonly core?: number | undefined;
  /**
   * Enables `TokenServer.loopDelay`, at the cost of a timer that fires every millisecond in the server. @default false
   */
  readonly reportsDelay?: boolean;
  /** The server on which to create the store. @default SQLite */
  readonly mysql?: MysqlAdmin;
  /** Overrides for the token server's settings. */
  readonly changes?: Readonly<Record<string, string>>;
}

export interface TokenServer {
  readonly url: string;
  readonly services: Services;
  readonly sqliteFile: string;
  /** Builds a load of token requests. */
  load(options: { readonly ms: number; readonly rate?: number }): Load;
  /** Returns the p99 event loop delay in ms since the previous call. */
  loopDelay(): Promise<number>;
}

interface TokenEnvironment {
  readonly issuer: Issuer;
  /** Builds token requests with access tokens, for a server with the default number of users. */
  oauthRequests(): readonly PresignedRequest[];
  startServer(options?: ServerOptions): Promise<TokenServer>;
  /** Builds a request for the baseline verifier. */
  verification(by: Verification['by'], ms: number): Verification;
}

/** Starts a test issuer and returns a factory for token servers. All stop when the benchmark finishes. */
export async function openTokenEnvironment(bench: Workbench, issuerKey?: KeyObject): Promise<TokenEnvironment> {
  const issuer = await startIssuer(issuerKey);
  bench.addCleanup(issuer.close);
  const createAssertions = (users: number) => issuer.assertions(bench.count(ACTIVE_USERS), bench.count(users));
  const assertions = createAssertions(DEFAULT_USERS);
  const parameters = [
    '--public-url',
    `http://${issuer.host}`,
    '--token-url',
    AUDIENCE,
    '--storage-node',
    STORAGE_NODE_URL,
  ];
  let serverCount = 0;
  const fillMysql = async (admin: MysqlAdmin, users: number) => {
    const { STORE, MYSQL_URL, MYSQL_ROLE_SECRET } = await createDatabase(bench, admin, async (database, login) => {
      await migrateMysql(database);
      await ensureRole(database, 'tokenserver', login);
      await insertUsers(database, users, issuer.host);
    });
    return {
      TOKENSERVER_STORE: STORE,
      TOKENSERVER_SQLITE_FILE: undefined,
      TOKENSERVER_MYSQL_URL: MYSQL_URL,
      TOKENSERVER_MYSQL_ROLE_SECRET: MYSQL_ROLE_SECRET,
    };
  };
  return {
    issuer,
    oauthRequests: () =>
      issuer.accessTokens(bench.count(ACTIVE_USERS), bench.count(DEFAULT_USERS)).map((token) => ({
        path: PATH,
        headers: `authorization: Bearer ${token}\r\nx-keyid: ${KEY_ID}\r\n`,
      })),
    verification: (by, ms) => ({ by, assertions, audience: AUDIENCE, document: issuer.document, ms: bench.ms(ms) }),
    startServer: async ({ users = DEFAULT_USERS, core, reportsDelay = false, mysql, changes } = {}) => {
      serverCount += 1;
      const folder = join(bench.folder, `server-${serverCount}`);
      await createDataFolder(folder);
      const { progress } = bench;
      const file = join(folder, 'accounts.sqlite');
      if (mysql === undefined) await fillUsers({ file, users: bench.count(users), host: issuer.host, progress });
      const services = await startServices(bench, {
        roles: ['tokenserver'],
        folder,
        parameters,
        core,
        // The keys come from the test issuer, not from a webhead.
        changes: {
          TOKENSERVER_KEYS_URL: undefined,
          ...(mysql && (await fillMysql(mysql, bench.count(users)))),
          ...changes,
        },
        ...(reportsDelay ? { preload: LOOP_DELAY_MODULE } : {}),
      });
      const url = services.url('tokenserver');
      const serverAssertions = users === DEFAULT_USERS ? assertions : createAssertions(users);
      const signedRequests = serverAssertions.map((assertion) => ({
        headers: `authorization: BrowserID ${assertion}\r\nx-client-state: ${CLIENT_STATE}\r\n`,
      }));
      const request = { url, ready: signedRequests, method: 'GET', path: PATH, signers: [] } as const;
      return {
        url,
        services,
        sqliteFile: file,
        load: ({ ms, rate }) => ({ ...request, connections: CONNECTIONS, ms: bench.ms(ms), rate }),
        loopDelay: async () => (await readLoopDelay(services.process('tokenserver'))).p99,
      };
    },
  };
}
