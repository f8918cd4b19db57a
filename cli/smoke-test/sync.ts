/** The smoke test's Sync checks: getting a token, and storing and reading records with it. */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { storageAuthorization } from '../../app/box/node-secrets/node-request.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { explain } from '../../app/platform/explain.ts';
import { tryParseJson } from '../../app/platform/json-depth.ts';
import { retry } from '../../app/platform/waiting.ts';
import type { SmokeTarget } from './access.ts';
import { CheckError } from './checks.ts';

/** A user's first Sync token needs several global LWTs, and a new run would start over with a new user. */
const SYNC_TOKEN_ATTEMPTS = 3;
const SYNC_TOKEN_RETRY_MS = 3000;
/** Deleting the account deletes the records. The TTL covers a run that does not get that far. */
const RECORD_TTL_SECONDS = 600;

const syncTokenSchema = z.object({ id: z.string(), key: z.string(), api_endpoint: z.string() });
const limitsSchema = z.object({ max_post_records: z.number().positive() });
const batchSchema = z.object({ batch: z.string() });
const recordsSchema = z.array(z.object({ id: z.string(), payload: z.string() }));
type SyncToken = z.infer<typeof syncTokenSchema>;

interface SyncCredentials {
  readonly accessToken: string;
  readonly keyId: string;
}

/** Gets a new account's first token, for the target's node if that accepts users. */
export async function checkSyncToken(
  target: SmokeTarget,
  uid: string,
  credentials: SyncCredentials,
): Promise<SyncToken> {
  const { operator, storageUrl } = target;
  const { nodes } = await operator.listNodes({ service: SYNC_SERVICE });
  const open = nodes.filter(({ closed, down, load, capacity }) => !closed && !down && load < capacity);
  if (open.length === 0) throw new CheckError('skipped', 'no storage node accepts new users');
  const token = await requestToken(target, credentials);
  const own = open.find(({ node }) => node === storageUrl);
  if (own === undefined || token.api_endpoint.startsWith(`${own.node}/`)) return token;
  await operator.pinUser({
    service: SYNC_SERVICE,
    email: `${uid}@${new URL(target.accountsUrl).host}`,
    node: own.node,
  });
  // The region's replica may not have the new assignment yet.
  for (let attempt = 1; ; attempt += 1) {
    const pinned = await requestToken(target, credentials);
    if (pinned.api_endpoint.startsWith(`${own.node}/`)) return pinned;
    if (attempt >= SYNC_TOKEN_ATTEMPTS)
      throw new Error(`the account was pinned to ${own.node}, but its token is for ${pinned.api_endpoint}`);
    await sleep(SYNC_TOKEN_RETRY_MS);
  }
}

export async function requestToken(target: SmokeTarget, { accessToken, keyId }: SyncCredentials): Promise<SyncToken> {
  const headers = { authorization: `Bearer ${accessToken}`, 'x-keyid': keyId };
  const response = await retry(() => target.fetch(`${target.tokensUrl}/1.0/sync/1.5`, { headers }), {
    shouldRetry: (error, attempt) => attempt < SYNC_TOKEN_ATTEMPTS && explain(error).includes('returned 503'),
    pause: () => sleep(SYNC_TOKEN_RETRY_MS),
  });
  const token = syncTokenSchema.safeParse(tryParseJson(await response.text()));
  if (!token.success) throw new Error('GET /1.0/sync/1.5 returned 200, but no token');
  return token.data;
}

export async function checkSyncRecord(target: SmokeTarget, token: SyncToken): Promise<void> {
  const send = connectToStorage(target, token);
  const { payload, ttl } = newRecord();
  await send('PUT', '/storage/smoke/test', { payload, ttl });
  const record = await send('GET', '/storage/smoke/test');
  if (!z.object({ payload: z.literal(payload) }).safeParse(record).success)
    throw new Error('GET /storage/smoke/test returned 200, but not the record that was stored');
}

/** Syncs as Firefox does, which uploads only with `POST`, and in batches of one or more requests. */
export async function checkSyncUploads(target: SmokeTarget, token: SyncToken): Promise<void> {
  const send = connectToStorage(target, token);
  if (!limitsSchema.safeParse(await send('GET', '/info/configuration')).success)
    throw new Error('GET /info/configuration returned 200, but no limits');
  const uploads = { clients: [newRecord()], tabs: [newRecord()], history: [newRecord(), newRecord()] };
  await send('POST', '/storage/clients', uploads.clients);
  await send('POST', '/storage/tabs?batch=true&commit=true', uploads.tabs);
  const started = batchSchema.safeParse(await send('POST', '/storage/history?batch=true', uploads.history.slice(0, 1)));
  if (!started.success) throw new Error('POST /storage/history started no batch');
  const commit = `/storage/history?batch=${encodeURIComponent(started.data.batch)}&commit=true`;
  await send('POST', commit, uploads.history.slice(1));
  const listed = Object(await send('GET', '/info/collections'));
  for (const [collection, records] of Object.entries(uploads)) {
    if (!(collection in listed)) throw new Error(`GET /info/collections returned 200, but lacks ${collection}`);
    const stored = recordsSchema.safeParse(await send('GET', `/storage/${collection}?newer=0&full=1&limit=1000`)).data;
    if (!records.every(({ id, payload }) => stored?.some((record) => record.id === id && record.payload === payload)))
      throw new Error(`GET /storage/${collection} returned 200, but not the records that were uploaded`);
  }
}

function newRecord(): { readonly id: string; readonly payload: string; readonly ttl: number } {
  return { id: randomBytes(6).toString('hex'), payload: randomBytes(16).toString('hex'), ttl: RECORD_TTL_SECONDS };
}

/** @returns a function that sends a request for a path below the user's endpoint, and parses the response. */
export function connectToStorage({ storageUrl, otherStorageUrl, fetch }: SmokeTarget, token: SyncToken) {
  const { origin } = new URL(token.api_endpoint);
  if (origin === otherStorageUrl)
    throw new CheckError('skipped', `${storageUrl} is closed, down, full or not registered`);
  // An external node's outage must not roll back a release.
  if (origin !== storageUrl) throw new CheckError('skipped', `the account was assigned to the external node ${origin}`);
  return async (method: string, path: string, content?: object): Promise<unknown> => {
    const url = new URL(token.api_endpoint + path);
    const headers = { authorization: storageAuthorization(token, method, url), 'content-type': 'application/json' };
    const response = await fetch(url, {
      method,
      headers,
      body: content === undefined ? null : JSON.stringify(content),
    });
    return tryParseJson(await response.text());
  };
}
