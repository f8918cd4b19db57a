/** Exchanges a password history session for the Sync key and a Sync token. Uses no DOM. */

import { base64url } from 'jose';
import type { AccountsClient, Session } from '../../../../../client/client.ts';
import { NetworkError } from '../../../../../client/errors.ts';
import { deriveSyncKey } from '../../../../../client/scoped-keys.ts';
import { DESKTOP_ID, SYNC_SCOPE } from '../../../../../domain/oauth/scopes.ts';

const TIMEOUT_MS = 30_000;
const GRANT = { clientId: DESKTOP_ID, scope: SYNC_SCOPE };

export interface PasswordHistoryAccess {
  readonly syncToken: {
    readonly id: string;
    readonly key: string;
    readonly api_endpoint: string;
    readonly uid: number;
  };
  /** 64 bytes: the encryption key, and then the HMAC key. */
  readonly syncKey: Uint8Array;
  /** When the Sync token expires, in ms by this device's clock. A restart of the server ends it earlier. */
  readonly expiresAt: number;
  /** Overwrites `syncKey` and revokes the session, which ends the Sync token too. It never rejects. */
  signOut(): Promise<void>;
}

/** No device has synced since the account's key was created, so the user has no storage. */
export class NothingSynced extends Error {
  override readonly name = 'NothingSynced';
}

/**
 * @param session from a login with `keys` and `PASSWORD_HISTORY_REASON`, after any second factor
 * @param tokensUrl the token server's endpoint, which ends in `/1.0/sync/1.5`
 * @throws NothingSynced, AccountsError or NetworkError
 */
export async function openPasswordHistory(
  client: AccountsClient,
  { session, tokensUrl }: { readonly session: Session; readonly tokensUrl: string },
): Promise<PasswordHistoryAccess> {
  const { sessionToken, keyFetchToken = '', unwrapBkey } = session;
  const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
  const keyData = (await client.scopedKeyData(sessionToken, GRANT))[SYNC_SCOPE];
  if (keyData === undefined) throw new NetworkError('the response had no data for the Sync key');
  const { k, kid } = deriveSyncKey({ kB, keysChangedAt: keyData.keyRotationTimestamp });
  const { access_token: accessToken } = await client.accessToken(sessionToken, GRANT);
  const requestedAt = Date.now();
  const { id, key, api_endpoint, uid, duration } = await requestSyncToken(tokensUrl, { accessToken, kid });
  const syncKey = base64url.decode(k);
  return {
    syncToken: { id, key, api_endpoint, uid },
    syncKey,
    // The server counts whole seconds.
    expiresAt: requestedAt + 1000 * (duration - 1),
    signOut: async () => {
      syncKey.fill(0);
      await client.destroySession(sessionToken).catch(() => undefined);
    },
  };
}

async function requestSyncToken(
  tokensUrl: string,
  { accessToken, kid }: { readonly accessToken: string; readonly kid: string },
): Promise<PasswordHistoryAccess['syncToken'] & { readonly duration: number }> {
  const response = await fetch(tokensUrl, {
    headers: { authorization: `Bearer ${accessToken}`, 'x-keyid': kid },
    credentials: 'omit',
    redirect: 'error',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch((cause: unknown) => {
    throw new NetworkError('the token server did not respond', { cause });
  });
  if (response.status === 409) throw new NothingSynced('no device has synced with the current key');
  if (!response.ok) throw new NetworkError(`the token server responded with status ${response.status}`);
  return response.json() as ReturnType<typeof requestSyncToken>;
}
