/**
 * Seeds Sync users with an assigned storage node for the token server benchmarks, and creates their BrowserID
 * assertions and OAuth access tokens.
 */

import { createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type AssertionKey, createAssertionKey, makeAssertion } from '../../../app/domain/browserid/assertion-maker.ts';
import { publishedKey, supportDocument } from '../../../app/domain/browserid/support-document.ts';
import { serializedKeySchema } from '../../../app/domain/browserid/verification-key.ts';
import { accessTokenSigningInput } from '../../../app/domain/oauth/access-token.ts';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { FIREFOX_SYNC } from '../../../app/loadtest/account-scenarios.ts';
import type { Database } from '../../../app/storage/sql/schema.ts';
import { insertInBulk } from '../insert-in-bulk.ts';

export const STORAGE_NODE_URL = 'https://node1.example.org';
export const AUDIENCE = 'https://tokens.example.org';
export const CLIENT_STATE = 'ab'.repeat(16);
const GENERATION = 1_700_000_000_000;
export const KEY_ID = `${GENERATION}-${Buffer.from(CLIENT_STATE, 'hex').toString('base64url')}`;
const ASSERTION_LIFETIME_MS = 86_400_000;
const emailOf = (index: number, host: string) => `user${index}@${host}`;

const nodeRow = (users: number) => ({
  service: 1,
  node: STORAGE_NODE_URL,
  available: 0,
  current_load: users,
  capacity: users,
  downed: 0,
  backoff: 0,
});
const userRow = (index: number, host: string) => ({
  service: 1,
  nodeid: 1,
  email: emailOf(index, host),
  client_state: CLIENT_STATE,
  generation: GENERATION,
  keys_changed_at: GENERATION,
  created_at: GENERATION,
  replaced_at: null,
});

/** Like `fillUsers`, for a few users in a migrated MySQL database. */
export async function insertUsers(database: Database, users: number, host: string): Promise<void> {
  const rows = Array.from({ length: users }, (_, index) => ({ uid: index + 1, ...userRow(index, host) }));
  await database.insertInto('nodes').values(nodeRow(users)).execute();
  await database.insertInto('users').values(rows).execute();
}

/** Fills a new store with one node and its users. */
export function fillUsers(options: {
  readonly file: string;
  readonly users: number;
  /** The domain of the users' email addresses. */
  readonly host: string;
  readonly progress: (text: string) => void;
}): Promise<void> {
  const { users, host, ...bulkOptions } = options;
  return insertInBulk({ ...bulkOptions, count: users }, (index, insert) => {
    if (index === 0) insert('nodes', nodeRow(users));
    insert('users', userRow(index, host));
  });
}

export interface Issuer {
  readonly host: string;
  readonly publicKeyPem: string;
  /** The issuer's BrowserID support document, which contains its public key. */
  readonly document: ReturnType<typeof supportDocument>;
  /** Creates `count` assertions, spread evenly across `users` users. */
  assertions(count: number, users: number): readonly string[];
  /** The same for access tokens. */
  accessTokens(count: number, users: number): readonly string[];
  close(): void;
}

/** Starts a fake accounts service that publishes its key and signs certificates and access tokens. */
export async function startIssuer(
  privateKey: KeyObject = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey,
): Promise<Issuer> {
  const key = createPublicKey(privateKey);
  const keySet = { keys: [{ ...key.export({ format: 'jwk' }), kid: 'bench', alg: 'RS256', use: 'sig' }] };
  const document = supportDocument([publishedKey('bench', key)]);
  const publicKey = serializedKeySchema.parse(document['public-key']);
  const issuerKey: AssertionKey = { algorithm: 'RS256', publicKey, privateKey };
  const server = createServer(({ url }, response) =>
    response
      .writeHead(200, { 'content-type': 'application/json' })
      .end(JSON.stringify(url?.endsWith('/v1/jwks') ? keySet : document)),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    publicKeyPem: key.export({ type: 'spki', format: 'pem' }).toString(),
    document,
    accessTokens: (count, users) =>
      Array.from({ length: count }, (_, index) => {
        const claims = {
          issuer: `http://${host}`,
          uid: `user${Math.floor((index * users) / count)}`,
          clientId: FIREFOX_SYNC.clientId,
          scope: SYNC_SCOPE,
          sessionStoredId: 'cd'.repeat(32),
          generation: GENERATION,
          keysChangedAt: GENERATION,
          lifeSeconds: ASSERTION_LIFETIME_MS / 1000,
        };
        const input = accessTokenSigningInput(claims, { kid: 'bench', id: 'ef'.repeat(16), now: Date.now() });
        return `${input}.${sign('sha256', Buffer.from(input), privateKey).toString('base64url')}`;
      }),
    assertions: (count, users) =>
      Array.from({ length: count }, (_, index) =>
        makeAssertion({
          issuerKey,
          userKey: createAssertionKey(),
          issuer: host,
          audience: AUDIENCE,
          email: emailOf(Math.floor((index * users) / count), host),
          expiresAt: Date.now() + ASSERTION_LIFETIME_MS,
          claims: {
            'fxa-generation': GENERATION,
            'fxa-keysChangedAt': GENERATION,
            'fxa-lastAuthAt': Math.floor(GENERATION / 1000),
            'fxa-tokenVerified': true,
          },
        }),
      ),
    close: () => void server.close(),
  };
}
