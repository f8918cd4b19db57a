/** The smoke test's requests to the token server. */

import { setTimeout as sleep } from 'node:timers/promises';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { retry } from '../../app/platform/concurrency/waiting.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { tryParseJson } from '../../app/platform/text/json-depth.ts';
import type { SmokeTarget } from './access.ts';
import { CheckError } from './checks.ts';
import { type SyncToken, syncTokenSchema } from './storage.ts';

/** A user's first Sync token needs several global LWTs, and a new run would start over with a new user. */
const SYNC_TOKEN_ATTEMPTS = 3;
const SYNC_TOKEN_RETRY_MS = 3000;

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
  const headers = { authorization: `Bearer ${accessToken}`, 'x-keyid': keyId, accept: 'application/json' };
  const response = await retry(() => target.fetch(`${target.tokensUrl}/1.0/sync/1.5`, { headers }), {
    shouldRetry: (error, attempt) => attempt < SYNC_TOKEN_ATTEMPTS && explain(error).includes('returned 503'),
    pause: () => sleep(SYNC_TOKEN_RETRY_MS),
  });
  const token = syncTokenSchema.safeParse(tryParseJson(await response.text()));
  if (!token.success) throw new Error('GET /1.0/sync/1.5 returned 200, but no token');
  if (!/^\d+$/.test(response.headers.get('x-timestamp') ?? ''))
    throw new Error('GET /1.0/sync/1.5 returned 200, but no X-Timestamp');
  return token.data;
}
