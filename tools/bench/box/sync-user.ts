/** Creates a user of a box for a benchmark, who signs in and gets a Sync token as Firefox does. */

import { storageAuthorization } from '../../../app/box/node-secrets/node-request.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { deriveSyncKey } from '../../../app/client/scoped-keys.ts';
import { FIREFOX_SYNC } from '../../../app/loadtest/account-scenarios.ts';
import { createHttp } from '../../../app/loadtest/http.ts';
import { fetchSyncToken } from '../../../app/loadtest/sync-scenarios.ts';
import { BENCH_PASSWORD, createHawkAccounts } from '../hawk-accounts.ts';
import type { StorageEndpoint } from '../storage/endpoint.ts';

interface SyncUser {
  /** The user's id in Sync storage. */
  readonly uid: number;
  /** Signs requests with this user's token, which is valid for an hour. */
  readonly storage: StorageEndpoint;
}

/** @param url must serve the token server too */
export async function createSyncUser(url: string): Promise<SyncUser> {
  const [account] = await createHawkAccounts(url, 1);
  const client = createAccountsClient({ url });
  const login = { email: account?.email ?? '', password: BENCH_PASSWORD, keys: true };
  const { sessionToken, keyFetchToken = '', unwrapBkey } = await client.login(login);
  const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
  const keys = await client.scopedKeyData(sessionToken, FIREFOX_SYNC);
  const { kid } = deriveSyncKey({ kB, keysChangedAt: keys[FIREFOX_SYNC.scope]?.keyRotationTimestamp ?? 0 });
  const { access_token } = await client.accessToken(sessionToken, FIREFOX_SYNC);
  const http = createHttp(() => undefined);
  const headers = { authorization: `Bearer ${access_token}`, 'x-keyid': kid };
  const token = await fetchSyncToken(http, url, headers).finally(http.close);
  const { origin } = new URL(token.api_endpoint);
  const request: StorageEndpoint['request'] = (method, uid, path) => {
    const resource = `/1.5/${uid}${path}`;
    const authorization = storageAuthorization(token, method, new URL(origin + resource));
    return { path: resource, headers: `authorization: ${authorization}\r\n` };
  };
  return { uid: token.uid, storage: { url: origin, request } };
}
