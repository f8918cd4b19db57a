/** The users of a real box in password history tests, and what its database holds of their versions. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect } from '@jest/globals';
import { createAccountsClient } from '../../app/client/client.ts';
import { PASSWORD_HISTORY_REASON } from '../../app/domain/accounts/short-lived-session.ts';
import { DESKTOP_ID, SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { withHistoryRequests } from '../app/services/syncstorage/support/password-history.ts';
import type { SendRequest } from '../app/services/syncstorage/support/storage-service.ts';
import { callStorageNode } from './storage-node.ts';
import { requestStorageToken, type StorageToken } from './sync-requests.ts';

const PASSWORD = 'a long password';
const SYNC_ACCESS = { clientId: DESKTOP_ID, scope: SYNC_SCOPE };

interface BoxUrls {
  readonly accountsUrl: string;
  readonly tokensUrl: string;
}

export interface Credentials {
  readonly email: string;
  readonly password: string;
}

/** Signs in, and gets a Sync token as Firefox does. */
async function signIn({ accountsUrl, tokensUrl }: BoxUrls, credentials: Credentials, reason: string) {
  const client = createAccountsClient({ url: accountsUrl });
  const { sessionToken, keyFetchToken = '', unwrapBkey } = await client.login({ ...credentials, keys: true, reason });
  const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
  const { access_token } = await client.accessToken(sessionToken, SYNC_ACCESS);
  const keysChangedAt = (await client.scopedKeyData(sessionToken, SYNC_ACCESS))[SYNC_SCOPE]?.keyRotationTimestamp;
  const fingerprint = createHash('sha256').update(kB, 'hex').digest().toString('base64url', 0, 16);
  const { status, body } = await requestStorageToken(tokensUrl, access_token, `${keysChangedAt}-${fingerprint}`);
  expect(status).toBe(200);
  return requestsWith(body);
}

function requestsWith(token: StorageToken): SendRequest {
  return async (method, path, { body } = {}) => {
    const content =
      body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await callStorageNode(token, { method, path, ...content });
    const { status, headers } = response;
    return { status, headers: Object.fromEntries(headers), text: JSON.stringify(response.body), json: response.body };
  };
}

export const signInDevice = (box: BoxUrls, credentials: Credentials) => signIn(box, credentials, 'signin');

/** Signs in a device, and the password history page. */
export async function signInBoth(box: BoxUrls, credentials: Credentials) {
  return withHistoryRequests(
    await signInDevice(box, credentials),
    await signIn(box, credentials, PASSWORD_HISTORY_REASON),
  );
}

/** Creates an account that has keys, and whose only version is `old of NAME`. */
export async function createUserWithVersion(box: BoxUrls, name: string) {
  const credentials = { email: `${name}@example.org`, password: PASSWORD };
  const client = createAccountsClient({ url: box.accountsUrl });
  const { uid, sessionToken } = await client.createAccount({ ...credentials, preVerified: true });
  const user = await signInBoth(box, credentials);
  await user.device('PUT', '/storage/meta/global', { body: { payload: '{"syncID":"a","engines":{}}' } });
  await user.saveKeys('keys');
  await user.save('a', `old of ${name}`, `current of ${name}`);
  expect(await user.payloads()).toEqual([`old of ${name}`]);
  return { ...user, credentials, uid, sessionToken };
}

export function queryRecords(dataFolder: string, statement: string): readonly unknown[] {
  using database = new DatabaseSync(join(dataFolder, 'records.sqlite'), { readOnly: true, timeout: 5000 });
  return database.prepare(statement).all().flatMap(Object.values);
}

/** The payloads of all versions that are not erased, whichever uid has them. */
export function unerasedVersions(dataFolder: string): readonly unknown[] {
  return queryRecords(
    dataFolder,
    `SELECT payload FROM passwordHistories JOIN passwordVersions ON history = number WHERE uid IS NOT NULL
     UNION SELECT payload FROM passwordHistoryWipes JOIN records ON collection = number ORDER BY payload`,
  );
}
