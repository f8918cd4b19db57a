/** The smoke test's Sync checks: getting a token, and storing and reading a record with it. */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { storageAuthorization } from '../../app/cli/assignments/node-request.ts';
import { explain } from '../../app/cli/explain.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { tryParseJson } from '../../app/platform/json-depth.ts';
import { CheckError, type Operator } from './access.ts';

/** A user's first Sync token needs several global LWTs, and a new run would start over with a new user. */
const SYNC_TOKEN_ATTEMPTS = 3;
const SYNC_TOKEN_RETRY_MS = 3000;
/** Deleting the account deletes the record. The TTL covers a run that does not get that far. */
const RECORD_TTL_SECONDS = 600;

const syncTokenSchema = z.object({ id: z.string(), key: z.string(), api_endpoint: z.string() });
type SyncToken = z.infer<typeof syncTokenSchema>;
type RequestHeaders = Readonly<Record<string, string>>;

export interface SyncTarget {
  readonly tokensUrl: string;
  /** The environment's own storage node, if it has one. */
  readonly storageUrl: string | undefined;
  readonly fetch: typeof globalThis.fetch;
  readonly operator: Operator;
}

/** Gets a token, for the environment's own node if that accepts users. @param user `UID@HOST` */
export async function checkSyncToken(target: SyncTarget, user: string, headers: RequestHeaders): Promise<SyncToken> {
  const { operator, storageUrl } = target;
  const { nodes } = await operator.listNodes({ service: SYNC_SERVICE });
  const open = nodes.filter(({ closed, down, load, capacity }) => !closed && !down && load < capacity);
  if (open.length === 0) throw new CheckError('skipped', 'no storage node accepts new users');
  const token = await requestToken(target, headers);
  const own = open.find(({ node }) => node === storageUrl);
  if (own === undefined || token.api_endpoint.startsWith(`${own.node}/`)) return token;
  await operator.pinUser({ service: SYNC_SERVICE, email: user, node: own.node });
  return requestToken(target, headers);
}

async function requestToken(target: SyncTarget, headers: RequestHeaders): Promise<SyncToken> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const response = await target.fetch(`${target.tokensUrl}/1.0/sync/1.5`, { headers });
      const token = syncTokenSchema.safeParse(tryParseJson(await response.text()));
      if (!token.success) throw new Error('GET /1.0/sync/1.5 returned 200, but no token');
      return token.data;
    } catch (error) {
      if (attempt === SYNC_TOKEN_ATTEMPTS || !explain(error).includes('returned 503')) throw error;
      await sleep(SYNC_TOKEN_RETRY_MS);
    }
  }
}

export async function checkSyncRecord({ storageUrl, fetch }: SyncTarget, token: SyncToken): Promise<void> {
  const url = new URL(`${token.api_endpoint}/storage/smoke/test`);
  // An external node's outage must not roll back a release.
  if (url.origin !== storageUrl)
    throw new CheckError('skipped', `the account was assigned to the external node ${url.origin}`);
  const send = (method: string, body: string | null) => {
    const authorization = storageAuthorization(token, method, url);
    return fetch(url, { method, body, headers: { authorization, 'content-type': 'application/json' } });
  };
  const payload = randomBytes(16).toString('hex');
  await send('PUT', JSON.stringify({ payload, ttl: RECORD_TTL_SECONDS }));
  const record = tryParseJson(await (await send('GET', null)).text());
  if (!z.object({ payload: z.literal(payload) }).safeParse(record).success)
    throw new Error(`GET ${url.pathname} returned 200, but not the record that was stored`);
}
