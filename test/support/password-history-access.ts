/** Gets Sync tokens from a running box: that of the password history page, and that of a signed-in device. */

import { createAccountsClient } from '../../app/client/client.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';
import { PASSWORD_HISTORY_REASON } from '../../app/domain/accounts/short-lived-session.ts';
import { DESKTOP_ID, SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import {
  openPasswordHistory,
  type PasswordHistoryAccess,
} from '../../app/services/webhead/pages/browser/password-history/access.ts';
import { requestStorageToken } from './sync-requests.ts';

interface BoxUrls {
  readonly accountsUrl: string;
  readonly tokensUrl: string;
}

interface Credentials {
  readonly email: string;
  readonly password: string;
  /** A TOTP code or backup code, if the account has a second factor. */
  readonly code?: string;
}

async function login({ accountsUrl }: BoxUrls, { code, ...credentials }: Credentials, reason: string) {
  const client = createAccountsClient({ url: accountsUrl });
  const session = await client.login({ ...credentials, keys: true, reason });
  if (code !== undefined) await client.verifySessionCode(session.sessionToken, code);
  return { client, session };
}

/** Signs in as the page does. A device must have synced before, and a restart of the box ends the access. */
export async function signInToPasswordHistory(box: BoxUrls, credentials: Credentials): Promise<PasswordHistoryAccess> {
  const { client, session } = await login(box, credentials, PASSWORD_HISTORY_REASON);
  return openPasswordHistory(client, { session, tokensUrl: box.tokensUrl });
}

/** Signs in as Firefox does, which assigns the user's storage. */
export async function signInAsDevice(box: BoxUrls, credentials: Credentials) {
  const { client, session } = await login(box, credentials, 'signin');
  const { sessionToken, keyFetchToken = '', unwrapBkey } = session;
  const grant = { clientId: DESKTOP_ID, scope: SYNC_SCOPE };
  const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
  const keysChangedAt = (await client.scopedKeyData(sessionToken, grant))[SYNC_SCOPE]?.keyRotationTimestamp ?? 0;
  const { k, kid } = deriveSyncKey({ kB, keysChangedAt });
  const { access_token: accessToken } = await client.accessToken(sessionToken, grant);
  const { status, body: syncToken } = await requestStorageToken(box.tokensUrl, accessToken, kid);
  if (status !== 200) throw new Error(`the token server responded with ${status}: ${JSON.stringify(syncToken)}`);
  return { sessionToken, accessToken, kid, syncToken, syncKey: Buffer.from(k, 'base64url') };
}
