/**
 * Holds connections open during a load test. An active session polls its account's status over its own connection. An
 * idle connection stays silent for a long time, and then sends one request to show that it still works.
 */

import { Client } from 'undici';
import { createAccountsClient } from '../client/client.ts';
import { NetworkError } from '../client/errors.ts';
import type { Clock } from '../platform/concurrency/waiting.ts';
import { tryParseJson } from '../platform/text/json-depth.ts';
import { checkEmailStatus } from './account-scenarios.ts';
import type { Accounts } from './accounts.ts';
import { REQUEST_TIMEOUT_MS } from './http.ts';
import { runScenario } from './open-loop.ts';
import { IDLE_REQUEST, type Plan, SESSION_REQUEST, totalSeconds } from './plan.ts';
import type { Recorder } from './recorder.ts';
import { classifyError, UnexpectedStatus } from './responses.ts';

/** A connection is replaced at this age, because an ALB closes even a busy connection after an hour. */
const AGE_MS_MAX = 1_800_000;
/** After the load, each connection is checked once more. These checks are this much closer together than the others. */
const FINAL_CHECK_SPEEDUP = 10;

type Connection = ReturnType<typeof createConnection>;

interface HoldOptions {
  readonly name: string;
  readonly count: number;
  readonly intervalSeconds: number;
  /** Returns the request that one connection repeats. */
  readonly createRequest: (connection: Connection) => () => Promise<unknown>;
}

interface HoldDeps {
  readonly accounts: Pick<Accounts, 'pickAccount'>;
  readonly recorder: Recorder;
  readonly clock: Clock;
}

/**
 * Holds this process's share of the plan's connections from the first step until the last step has ended.
 * @throws Error if this host cannot open that many sockets.
 */
export async function holdConnections(plan: Plan, { accounts, recorder, clock }: HoldDeps): Promise<void> {
  const { accountsUrl, connections, steps, process, processes } = plan;
  if (connections === undefined) return;
  const readyAt = Math.max(0, clock.now());
  const endsAt = 1000 * totalSeconds(steps);

  const holdOne = async ({ name, intervalSeconds, createRequest }: HoldOptions, offsetMs: number) => {
    const finalCheckAt = endsAt + offsetMs / FINAL_CHECK_SPEEDUP;
    let at = readyAt + offsetMs;
    await clock.sleep(at - clock.now());
    do {
      const connection = createConnection(accountsUrl);
      const request = createRequest(connection);
      const replaceAt = at + AGE_MS_MAX;
      // The opening request is not recorded. If it leaves no connection, the first check fails.
      await request().catch(rethrowSocketLimit);
      const check = async () => {
        const connectsBefore = connection.connects;
        await request();
        if (connection.connects > connectsBefore) throw new NetworkError('the connection had been closed');
      };
      do {
        at = Math.max(clock.now(), Math.min(at + 1000 * intervalSeconds, finalCheckAt));
        await clock.sleep(at - clock.now());
        await runScenario((timed) => timed(name, check), { name, at, dueAt: clock.now(), recorder, clock });
      } while (at < Math.min(finalCheckAt, replaceAt));
      await connection.close();
    } while (at < finalCheckAt);
  };

  const holdAll = (options: HoldOptions) => {
    // Open the connections evenly, and within the first step.
    const spreadMs = 1000 * Math.min(options.intervalSeconds, steps[0]?.seconds ?? 0);
    const ownIndexes = [...Array(options.count).keys()].filter((index) => index % processes === process);
    return ownIndexes.map((index) => holdOne(options, (spreadMs * index) / options.count));
  };

  const sessions = holdAll({
    name: SESSION_REQUEST,
    count: connections.sessions,
    intervalSeconds: connections.pollSeconds,
    createRequest: ({ send }) => {
      const fetch = send as unknown as typeof globalThis.fetch;
      const client = createAccountsClient({ url: accountsUrl, fetch, retriesMax: 0, timeoutMs: REQUEST_TIMEOUT_MS });
      const account = accounts.pickAccount();
      return () => checkEmailStatus({ client }, account);
    },
  });
  const idleConnections = holdAll({
    name: IDLE_REQUEST,
    count: connections.idle,
    intervalSeconds: connections.idleSeconds,
    createRequest: (connection) => async () => {
      const { status } = await connection.send(`${accountsUrl}/__version__`);
      if (status !== 200) throw new UnexpectedStatus(status);
    },
  });
  await Promise.all([...sessions, ...idleConnections]);
}

/** Creates one keep-alive connection. It reconnects on demand, and counts how often it has connected. */
function createConnection(baseUrl: string) {
  const client = new Client(new URL(baseUrl).origin, {
    allowH2: false,
    keepAliveTimeout: AGE_MS_MAX,
    headersTimeout: REQUEST_TIMEOUT_MS,
    bodyTimeout: REQUEST_TIMEOUT_MS,
  });
  const connection = {
    connects: 0,
    /** Sends a GET request. The result has the part of a `fetch` response that the client library uses. */
    send: async (url: string, { headers }: { readonly headers?: Record<string, string> } = {}) => {
      try {
        const response = await client.request({ method: 'GET', path: new URL(url).pathname, headers });
        const body = tryParseJson(await response.body.text());
        if (body === undefined) throw new Error(`status ${response.statusCode} without JSON`);
        return { status: response.statusCode, json: async () => body };
      } catch (cause) {
        throw new NetworkError('no response', { cause });
      }
    },
    close: () => client.destroy(),
  };
  client.on('connect', () => {
    connection.connects += 1;
  });
  return connection;
}

/** A generator that runs out of file descriptors or ports must not blame the target. */
function rethrowSocketLimit(error: unknown): void {
  const { text } = classifyError(error);
  if (/\b(EMFILE|ENFILE|EADDRNOTAVAIL)$/.test(text))
    throw new Error(`the generator cannot open more connections (${text}): raise ulimit -n, or lower --scale`);
}
