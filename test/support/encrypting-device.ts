/** A Sync client that stores real encrypted logins. It shares no encryption code with the pages. */

import assert from 'node:assert/strict';
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { createAccountsClient } from '../../app/client/client.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { callStorageNode } from './storage-node.ts';
import { requestStorageToken } from './sync-requests.ts';

const GRANT = { clientId: '5882386c6d801776', scope: SYNC_SCOPE };
const POST_RECORDS_MAX = 100;

export type Cleartext = { readonly id: string } & Readonly<Record<string, unknown>>;
type Stored = { readonly id: string; readonly payload: string };
export type EncryptingDevice = Awaited<ReturnType<typeof createEncryptingDevice>>;

/**
 * Creates an account, and sets up its storage as a first sync does.
 * @param readCode returns the emailed verification code, which a production server requires
 */
export async function createEncryptingDevice(
  { accountsUrl, tokensUrl }: { readonly accountsUrl: string; readonly tokensUrl: string },
  user: { readonly email: string; readonly password: string },
  readCode?: () => Promise<string>,
) {
  const client = createAccountsClient({ url: accountsUrl });
  const session = await client.createAccount({ ...user, ...(!readCode && { preVerified: true }), keys: true });
  if (readCode) await client.verifyEmail({ uid: session.uid, code: await readCode() });
  const { sessionToken, keyFetchToken = '', unwrapBkey } = session;
  const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
  const keysChangedAt = (await client.scopedKeyData(sessionToken, GRANT))[SYNC_SCOPE]?.keyRotationTimestamp ?? 0;
  const { k, kid } = deriveSyncKey({ kB, keysChangedAt });
  const { access_token: accessToken } = await client.accessToken(sessionToken, GRANT);
  const { body: token } = await requestStorageToken(tokensUrl, accessToken, kid);
  let key = randomBytes(64);

  const call = async (method: string, path: string, value?: object) => {
    const request = value && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) };
    const { status, body } = await callStorageNode(token, { method, path, ...request });
    assert.ok([200, 202].includes(status), `${method} ${path} returned ${status}`);
    return body;
  };
  /** Without engines, this takes the lease of a first sync. */
  const putMeta = (engines?: readonly string[]) => {
    const listed = engines && Object.fromEntries(engines.map((name) => [name, { version: 1, syncID: name }]));
    const payload = JSON.stringify({ syncID: 'global', storageVersion: 5, engines: listed });
    return call('PUT', '/storage/meta/global', { payload });
  };
  /** Uploads new keys. */
  const putKeys = ({ hasCollectionKey = false } = {}) => {
    key = randomBytes(64);
    const pair = (bytes: Buffer) => [bytes.toString('base64', 0, 32), bytes.toString('base64', 32)];
    const keys = hasCollectionKey
      ? { default: pair(randomBytes(64)), collections: { passwords: pair(key) } }
      : { default: pair(key), collections: {} };
    const payload = encrypt({ id: 'keys', collection: 'crypto', ...keys }, Buffer.from(k, 'base64url'));
    return call('PUT', '/storage/crypto/keys', { payload });
  };
  /** Uploads one batch. */
  const uploadPayloads = async (records: readonly Stored[]) => {
    let batch = 'true';
    for (let start = 0; start < records.length; start += POST_RECORDS_MAX) {
      const commit = start + POST_RECORDS_MAX >= records.length ? '&commit=true' : '';
      const path = `/storage/passwords?batch=${encodeURIComponent(batch)}${commit}`;
      batch = String((await call('POST', path, records.slice(start, start + POST_RECORDS_MAX)))['batch']);
    }
  };
  const upload = (records: readonly Cleartext[]) =>
    uploadPayloads(records.map((record) => ({ id: record.id, payload: encrypt(record, key) })));

  await putMeta(['passwords', 'history']);
  await putKeys();
  return {
    client,
    sessionToken,
    putMeta,
    /** Lists the passwords engine as devices do that each choose their own engines. */
    putSyncIds: () => {
      const engines = { passwords: { version: 1, syncID: 'passwords' } };
      const payload = JSON.stringify({ version: 1, globalSyncID: 'global', engines });
      return call('PUT', '/storage/meta/syncids', { payload });
    },
    putKeys,
    upload,
    uploadPayloads,
    remove: (records: readonly Cleartext[]) => upload(records.map(({ id }) => ({ id, deleted: true }))),
    wipe: () => call('DELETE', '/storage'),
    /** Returns the logins by ascending id, decrypted with the current key. */
    logins: async (): Promise<Cleartext[]> => {
      const records = (await call('GET', '/storage/passwords?full=1')) as unknown as Stored[];
      const cleartexts = records.map(({ payload }) => decrypt(payload, key));
      return cleartexts.filter(({ deleted }) => !deleted).sort((left, right) => (left.id < right.id ? -1 : 1));
    },
  };
}

function sign(ciphertext: string, key: Buffer): string {
  return createHmac('sha256', key.subarray(32)).update(ciphertext).digest('hex');
}

function encrypt(cleartext: Cleartext, key: Buffer): string {
  const iv = randomBytes(16);
  const cipher = createCipheriv('aes-256-cbc', key.subarray(0, 32), iv);
  const ciphertext = Buffer.concat([cipher.update(JSON.stringify(cleartext)), cipher.final()]).toString('base64');
  return JSON.stringify({ ciphertext, IV: iv.toString('base64'), hmac: sign(ciphertext, key) });
}

function decrypt(payload: string, key: Buffer): Cleartext {
  const { ciphertext, IV, hmac } = JSON.parse(payload);
  if (hmac !== sign(ciphertext, key)) throw new Error('a record is not signed with the current key');
  const decipher = createDecipheriv('aes-256-cbc', key.subarray(0, 32), Buffer.from(IV, 'base64'));
  return JSON.parse(Buffer.concat([decipher.update(ciphertext, 'base64'), decipher.final()]).toString());
}
