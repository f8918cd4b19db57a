/** An in-process storage service with a fake clock, and helpers that send signed requests to it. */

import type { FastifyInstance } from 'fastify';
import { pino } from 'pino';
import { createTokenSigner, type ServiceToken } from '../../../../../app/domain/assignments/service-token.ts';
import type { Clock } from '../../../../../app/platform/concurrency/waiting.ts';
import { MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { writeHawkHeader } from '../../../../../app/platform/hawk/header.ts';
import { hawkMac } from '../../../../../app/platform/hawk/mac.ts';
import { createAuthentication } from '../../../../../app/services/syncstorage/authentication.ts';
import { createFailover } from '../../../../../app/services/syncstorage/failover.ts';
import type { RecordStore } from '../../../../../app/services/syncstorage/ports.ts';
import { createStorageServer } from '../../../../../app/services/syncstorage/server.ts';
import type { ServiceCalls } from '../../../../../app/services/syncstorage/service-calls.ts';
import { saveCurrentAddress } from '../../../../../app/services/syncstorage/sqlite/addresses.ts';
import { createCleaner } from '../../../../../app/services/syncstorage/sqlite/cleaner.ts';
import { openRecords } from '../../../../../app/services/syncstorage/sqlite/database.ts';
import { createSqliteStore } from '../../../../../app/services/syncstorage/sqlite/store.ts';

export const NODE = 'http://storage.example.org:8000';
export const SECRET = '0123456789abcdef0123456789abcdef';
/** The initial time of the fake clock, in ms since the epoch. */
export const START = 1_700_000_000_000;
/** Selects the collections whose recorded size differs from their records. */
export const WRONG_SIZES = `SELECT uid, name FROM collections c WHERE (c.records, c.bytes) !=
  (SELECT count(*), ifnull(sum(octet_length(payload)), 0) FROM records WHERE collection = c.number)`;

export interface StorageResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | number | undefined>>;
  readonly text: string;
  readonly json: unknown;
}

/** Sends a signed request to a path under the user's endpoint, such as `/info/collections`. */
export type SendRequest = (
  method: 'GET' | 'PUT' | 'POST' | 'DELETE' | 'PATCH',
  path: string,
  options?: { readonly body?: unknown; readonly headers?: Readonly<Record<string, string>> },
) => Promise<StorageResponse>;

interface ServiceOptions {
  /** The per-user quota. */
  readonly quotaBytes?: number;
  readonly passwordHistoryDays?: number | undefined;
  /** @default an uptime that advances with `clock` */
  readonly readUptime?: () => { bootId: string; ms: number };
  /** The database file. Defaults to an in-memory database, which is much faster. */
  readonly file?: string;
  /** The address of the node. */
  readonly node?: string;
  /** The node's former address. */
  readonly earlierNode?: string;
  /** A node whose host name fails over to this one. */
  readonly otherNodeUrl?: string;
  /** Enables the internal API for dbwriters. */
  readonly serviceCalls?: ServiceCalls;
  readonly limits?: { readonly connectionsMax: number; readonly bufferBytesMax: number };
  readonly clock?: { ms: number };
  /** Times the wait for another device's first sync. @default - the wait times out at once, and `clock` is unchanged */
  readonly waitClock?: Clock;
  /** Receives the log lines. */
  readonly lines?: string[];
}

export function openStorageService(options: ServiceOptions = {}) {
  const { quotaBytes, passwordHistoryDays, file = ':memory:', node = NODE, earlierNode = node } = options;
  const database = openRecords(file, { finishesCommits: false });
  const { clock = { ms: START }, readUptime = () => ({ bootId: 'boot', ms: clock.ms }) } = options;
  const now = () => Math.floor(clock.ms / 10);
  saveCurrentAddress(database, earlierNode);
  const store = createSqliteStore(database, { address: node, quotaBytes, passwordHistoryDays, now, readUptime });
  return {
    ...serveStore(store, clock, options),
    database,
    writer: store.writer,
    clean: createCleaner(database, now).clean,
  };
}

/** A service on either store. */
export interface ProtocolService extends ReturnType<typeof serveStore> {
  /** Runs a statement that SQLite and MySQL both understand. */
  sql(statement: string): Promise<readonly unknown[]>;
}

/** Opens a service on an empty database. */
export type OpenService = (
  options?: Pick<ServiceOptions, 'quotaBytes' | 'lines' | 'waitClock'>,
) => Promise<ProtocolService>;

export function serveStore(store: RecordStore, clock: { ms: number }, options: ServiceOptions) {
  const { serviceCalls, lines, limits, otherNodeUrl, waitClock = createInstantClock() } = options;
  const { addresses, admin } = store;
  const secrets = [SECRET];
  const nodeSecrets = async () => addresses.flatMap((address) => secrets.map((secret) => ({ node: address, secret })));
  const now = () => clock.ms;
  const log = lines === undefined ? pino({ enabled: false }) : pino({}, { write: (line) => void lines.push(line) });
  const secretsReader = { current: nodeSecrets, renewed: nodeSecrets };
  const app = createStorageServer({
    log,
    authenticate: createAuthentication({ secrets: secretsReader, now }),
    failover:
      otherNodeUrl === undefined ? undefined : createFailover({ otherNodeUrl, secrets: secretsReader, now, log }),
    store,
    collectGarbageIfNeeded: () => undefined,
    serviceCalls,
    now,
    waitClock,
    drainMs: 0,
    ...limits,
  });
  return {
    app,
    clock,
    log,
    secrets,
    secretsReader,
    admin,
    operations: store.users,
    user: (uid: number, claims: object = {}): SendRequest => userOf(uid, claims, { app, clock }),
    close: async () => {
      await app.close();
      await admin.close();
    },
  };
}

function createInstantClock(): Clock {
  let ms = 0;
  const sleep = async () => {
    ms += MINUTE_MS;
  };
  return { now: () => ms, sleep };
}

export type StorageService = ReturnType<typeof openStorageService>;

function userOf(
  uid: number,
  claims: object,
  { app, clock }: { app: FastifyInstance; clock: { ms: number } },
): SendRequest {
  const token = tokenOf({ uid, ...claims });
  return async (method, path, { body, headers = {} } = {}) => {
    const url = `/1.5/${uid}${path}`;
    const response = await app.inject({
      method,
      url,
      headers: {
        authorization: authorizationOf(token, { method, resource: url, ts: Math.floor(clock.ms / 1000) }),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { payload: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    const text = response.body;
    return {
      status: response.statusCode,
      headers: response.headers,
      text,
      get json() {
        return JSON.parse(text) as unknown;
      },
    };
  };
}

/** Issues a token for the test node. `payload` overrides the defaults. */
export function tokenOf(payload: Readonly<Record<string, unknown>>, secret = SECRET): ServiceToken {
  return createTokenSigner(secret)({ node: NODE, expires: START / 1000 + 1_000_000_000, salt: 'a1b2c3', ...payload });
}

interface Signed {
  readonly method: string;
  readonly resource: string;
  readonly host?: string;
  readonly port?: number;
  /** Seconds since the epoch. */
  readonly ts?: number;
}

/** Builds the Hawk Authorization header for a request. */
export function authorizationOf({ id, key }: ServiceToken, signed: Signed): string {
  const artifacts = { host: 'storage.example.org', port: 8000, ts: START / 1000, nonce: 'j4h3g2', ...signed };
  return writeHawkHeader({ ...artifacts, id, mac: hawkMac(Buffer.from(key), artifacts) });
}
