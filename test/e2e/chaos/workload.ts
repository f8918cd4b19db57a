/** Simulated users who send continuous traffic to a box and record which writes it acknowledged. */

import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { AccountsError } from '../../../app/client/errors.ts';
import { findAccess } from '../../releases/users.ts';
import { callStorageNode } from '../../support/storage-node.ts';
import { keyIdAt, requestStorageToken, type StorageToken, uploadTab } from '../../support/sync-requests.ts';

const PASSWORD = 'a password under fire';
/** Pause after a failure, because the interrupted request may still reach the store. */
const AFTER_FAILURE_MS = 150;
const BETWEEN_REQUESTS_MS = 10;
/** Both client and server hash passwords, so a higher rate would starve other requests of CPU. */
const BETWEEN_PASSWORDS_MS = 300;
const REQUEST_TIMEOUT_MS = 10_000;
/** Timeout for the setup and verification requests, which must succeed. */
const SETUP_TIMEOUT_MS = 90_000;
/** Two, so that uploads share flushes. */
const UPLOADERS = 2;

/** Sends a request. The outcome of an unavailable or interrupted request is unknown. Any other error is a bug. */
type Send = <Result>(request: () => Promise<Result>) => Promise<{ answer: Result } | undefined>;

interface Workload {
  /** The number of acknowledged requests so far. */
  acknowledged(): number;
  /** Whether at least one sign-up, one sign-out and one upload were acknowledged. */
  hasEachKind(): boolean;
  /** The time of the last acknowledgment, in ms since the epoch. */
  lastAcknowledgedAt(): number;
  /** API errors that a killed process does not explain. */
  readonly unexpectedErrors: string[];
  stop(): Promise<void>;
  /** Reads back every acknowledged write. @throws if any is missing */
  verify(url: string): Promise<void>;
}

interface Renamer {
  readonly sessionToken: string;
  readonly deviceId: string;
  acknowledged: number;
  attempted: number;
}

interface Uploader {
  readonly token: StorageToken;
  /** The acknowledged records. */
  readonly ids: string[];
}

/** Starts users who repeatedly rename a device, upload a record, sign up, or sign in and out. */
export async function startWorkload(url: string, { renamers }: { renamers: number }): Promise<Workload> {
  const client = clientOf(url);
  const unexpectedErrors: string[] = [];
  let acknowledged = 0;
  let lastAcknowledgedAt = Date.now();
  let stopped = false;

  const send: Send = async (request) => {
    try {
      const answer = await request();
      acknowledged += 1;
      lastAcknowledgedAt = Date.now();
      await wait(BETWEEN_REQUESTS_MS);
      return { answer };
    } catch (error) {
      if (error instanceof AccountsError && error.errno !== 201)
        unexpectedErrors.push(`${error.errno} ${error.message}`);
      await wait(AFTER_FAILURE_MS);
      return undefined;
    }
  };

  // One at a time: on a loaded host, the stretcher rejects password hashes that wait too long.
  const users: Renamer[] = [];
  while (users.length < renamers) users.push(await makeRenamer(url));
  const signedUp: { email: string; uid: string; sessionToken: string }[] = [];
  const revoked: string[] = [];

  const rename = async (user: Renamer) => {
    while (!stopped) {
      user.attempted += 1;
      const { sessionToken, deviceId, attempted } = user;
      const done = await send(() => client.putDevice(sessionToken, { id: deviceId, name: `name ${attempted}` }));
      if (done !== undefined) user.acknowledged = attempted;
    }
  };
  const signUp = async () => {
    while (!stopped) {
      const email = `${randomBytes(8).toString('hex')}@example.org`;
      const created = await send(() => client.createAccount({ email, password: PASSWORD, preVerified: true }));
      if (created !== undefined) signedUp.push({ email, ...created.answer });
      await wait(BETWEEN_PASSWORDS_MS);
    }
  };
  const returningUser = `${randomBytes(8).toString('hex')}@example.org`;
  await retryingClientOf(url).createAccount({ email: returningUser, password: PASSWORD, preVerified: true });
  const signInAndOut = async () => {
    while (!stopped) {
      const opened = await send(() => client.login({ email: returningUser, password: PASSWORD }));
      if (opened === undefined) continue;
      const { sessionToken } = opened.answer;
      const closed = await send(() => client.destroySession(sessionToken));
      if (closed !== undefined) revoked.push(sessionToken);
      await wait(BETWEEN_PASSWORDS_MS);
    }
  };
  const uploaders = await Promise.all(users.slice(0, UPLOADERS).map((user) => makeUploader(url, user)));
  const upload = async ({ token, ids }: Uploader) => {
    for (let id = 0; !stopped; id += 1) {
      const status = await uploadTab(token, String(id), 'x').catch(() => 503);
      if (status === 200) ids.push(String(id));
      else if (status !== 503) unexpectedErrors.push(`an upload got ${status}`);
      await wait(status === 200 ? BETWEEN_REQUESTS_MS : AFTER_FAILURE_MS);
    }
  };
  const running = Promise.all([...users.map(rename), ...uploaders.map(upload), signUp(), signInAndOut()]);

  return {
    acknowledged: () => acknowledged,
    hasEachKind: () => signedUp.length > 0 && revoked.length > 0 && uploaders.every(({ ids }) => ids.length > 0),
    lastAcknowledgedAt: () => lastAcknowledgedAt,
    unexpectedErrors,
    stop: async () => {
      stopped = true;
      await running;
    },
    verify: async (where) => {
      const reader = retryingClientOf(where);
      expect(signedUp.length * revoked.length).toBeGreaterThan(0);
      for (const { sessionToken, acknowledged: least, attempted } of users) {
        const [device] = await reader.devices(sessionToken);
        const number = Number(device?.name.split(' ')[1]);
        expect(number).toBeGreaterThanOrEqual(least);
        expect(number).toBeLessThanOrEqual(attempted);
      }
      for (const { email, uid, sessionToken } of signedUp) {
        expect(await reader.emailStatus(sessionToken)).toMatchObject({ email, verified: true });
        expect(await reader.accountStatus(uid)).toEqual({ exists: true });
      }
      for (const sessionToken of revoked)
        await expect(reader.emailStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
      for (const { token, ids } of uploaders) {
        const stored = new Set(Object.values((await callStorageNode(token, { path: '/storage/tabs' })).body));
        expect(ids.filter((id) => !stored.has(id))).toEqual([]);
      }
    },
  };
}

async function makeRenamer(url: string): Promise<Renamer> {
  const client = retryingClientOf(url);
  const email = `${randomBytes(8).toString('hex')}@example.org`;
  const { sessionToken } = await client.createAccount({ email, password: PASSWORD, preVerified: true });
  const { id } = await client.putDevice(sessionToken, { name: 'name 0', type: 'desktop' });
  return { sessionToken, deviceId: id, acknowledged: 0, attempted: 0 };
}

async function makeUploader(url: string, { sessionToken }: Renamer): Promise<Uploader> {
  const { accessToken, rotated } = await findAccess(retryingClientOf(url), sessionToken);
  const { status, body } = await requestStorageToken(`${url}/1.0/sync/1.5`, accessToken, keyIdAt(rotated));
  expect(status).toBe(200);
  return { token: body, ids: [] };
}

function retryingClientOf(url: string) {
  return createAccountsClient({ url, timeoutMs: SETUP_TIMEOUT_MS });
}

/** Creates a client without retries, so that each counted request is sent exactly once. */
function clientOf(url: string) {
  return createAccountsClient({ url, retriesMax: 0, timeoutMs: REQUEST_TIMEOUT_MS });
}
