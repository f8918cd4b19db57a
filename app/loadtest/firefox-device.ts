/** A simulated Firefox that is signed in and has synced: it holds its tokens, and knows its latest uploads. */

import { randomBytes } from 'node:crypto';
import { decodeJwt } from 'jose';
import * as z from 'zod';
import { deriveSyncKey } from '../client/scoped-keys.ts';
import { FIREFOX_SYNC } from './account-scenarios.ts';
import type { Account, Accounts } from './accounts.ts';
import type { Http } from './http.ts';
import { check, UnexpectedStatus } from './responses.ts';
import { fetchSyncToken, sendToStorage } from './sync-scenarios.ts';

/** One upload to each collection, with the sizes of the recorded Firefox. Only history gets new record ids. */
const UPLOADS = {
  clients: { records: 2, ciphertextBytes: 280 },
  tabs: { records: 1, ciphertextBytes: 3100 },
  history: { records: 6, ciphertextBytes: 230 },
};
type Collection = keyof typeof UPLOADS;
/** Firefox publishes a key for each of its two device commands. */
const COMMAND_KEY_BYTES = 330;
/** Firefox keeps history on the server for 60 days. */
const RECORD_TTL_SECONDS = 60 * 86_400;

const uploadSchema = z.object({ modified: z.number(), success: z.array(z.string()) });
const recordsSchema = z.array(z.object({ id: z.string(), payload: z.string() }));

export type Device = Awaited<ReturnType<typeof signInDevice>>;

/** Every method checks its response. Several generator processes may use the same account at once. */
export async function signInDevice(account: Account, { client }: Accounts, http: Http, tokensUrl: string) {
  const { uid, sessionToken, kB } = account;
  const keys = await client.scopedKeyData(sessionToken, FIREFOX_SYNC);
  const { kid } = deriveSyncKey({ kB, keysChangedAt: keys[FIREFOX_SYNC.scope]?.keyRotationTimestamp ?? 0 });
  const accessToken = (scope: string) =>
    cachedToken(async () => {
      const { access_token: token, expires_in } = await client.accessToken(sessionToken, { ...FIREFOX_SYNC, scope });
      check(decodeJwt(token).sub === uid, 'the access token is for another account');
      return { authorization: `Bearer ${token}`, duration: expires_in };
    });
  const profileAccess = accessToken('profile');
  const syncAccess = accessToken(FIREFOX_SYNC.scope);
  let storageUid: number | undefined;
  const syncToken = cachedToken(async () => {
    const { authorization } = await syncAccess.get();
    const token = await fetchSyncToken(http, tokensUrl, { authorization, 'x-keyid': kid });
    storageUid ??= token.uid;
    check(token.uid === storageUid, 'a returning user got another storage uid');
    return token;
  });
  const readStorage = async (path: string) => sendToStorage(http, await syncToken.get(), { method: 'GET', path });
  const uploads = new Map<Collection, z.infer<typeof uploadSchema>>();
  const latestUpload = (collection: Collection) => uploads.get(collection) ?? { modified: 0, success: [] };
  const currentDeviceId = async () => (await client.devices(sessionToken)).find((one) => one.isCurrentDevice)?.id;
  let deviceId = await currentDeviceId();
  let profileEtag: string | undefined;

  return {
    profileAccess,
    syncAccess,
    syncToken,
    readStorage,
    latestUpload,
    listDevices: async () => check((await currentDeviceId()) === deviceId, 'the list lacks this device'),
    register: async () => {
      const commands = ['open-uri', 'close-uri/v1'].map((name) => [
        `https://identity.mozilla.com/cmd/${name}`,
        randomBytes(COMMAND_KEY_BYTES).toString('base64'),
      ]);
      const fields = { name: 'Firefox on a load generator', availableCommands: Object.fromEntries(commands) };
      const identity = deviceId === undefined ? { type: 'desktop' as const } : { id: deviceId };
      const { id } = await client.putDevice(sessionToken, { ...identity, ...fields });
      deviceId ??= id;
      check(id === deviceId, 'the device got another id');
    },
    fetchProfile: async (url: string) => {
      const { authorization } = await profileAccess.get();
      const condition: Record<string, string> = profileEtag === undefined ? {} : { 'if-none-match': profileEtag };
      const { status, body, headers } = await http.send(url, { headers: { authorization, ...condition } });
      if (status === 304 && profileEtag !== undefined) return;
      if (status !== 200) throw new UnexpectedStatus(status);
      check(Object(body).uid === uid, 'the profile is of another account');
      profileEtag = String(headers['etag']);
    },
    upload: async (collection: Collection) => {
      const { records: length, ciphertextBytes } = UPLOADS[collection];
      const records = Array.from({ length }, (_, index) => ({
        id: collection === 'history' ? randomBytes(9).toString('base64url') : `device-${index}`,
        // The uid takes the place of the HMAC, so that a download shows whose record it is.
        payload: JSON.stringify({ ciphertext: randomBytes(ciphertextBytes).toString('base64'), hmac: uid.repeat(3) }),
        ttl: RECORD_TTL_SECONDS,
      }));
      const request = { method: 'POST', path: `/storage/${collection}?batch=true&commit=true`, body: records };
      const upload = uploadSchema.parse(await sendToStorage(http, await syncToken.get(), request));
      check(upload.success.length === length, 'a record was rejected');
      if (upload.modified > latestUpload(collection).modified) uploads.set(collection, upload);
    },
    /** Downloads the latest upload, as the user's other device would. */
    download: async (collection: Collection) => {
      const { modified, success } = latestUpload(collection);
      const newer = (modified - 0.01).toFixed(2);
      const records = recordsSchema.parse(await readStorage(`/storage/${collection}?newer=${newer}&full=1&limit=1000`));
      check(
        records.every(({ payload }) => payload.includes(uid)),
        'a record is of another account',
      );
      check(
        success.every((id) => records.some((record) => record.id === id)),
        'an uploaded record is missing',
      );
    },
  };
}

/** `get` renews the token after 80 % of its lifetime, which is `duration` seconds. */
function cachedToken<Token extends { readonly duration: number }>(fetchToken: () => Promise<Token>) {
  let cached: { token: Token; until: number } | undefined;
  const renew = async () => {
    const token = await fetchToken();
    cached = { token, until: Date.now() + 0.8 * 1000 * token.duration };
    return token;
  };
  return { renew, get: async () => (cached !== undefined && Date.now() < cached.until ? cached.token : renew()) };
}
