/**
 * Seeds Sync users with an assigned storage node for the token server benchmarks, and creates their BrowserID
 * assertions.
 */

import { generateKeyPairSync } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { publishedKey, supportDocument } from '../../../app/domain/browserid/support-document.ts';
import { serializedKeySchema } from '../../../app/domain/browserid/verification-key.ts';
import { type AssertionKey, createAssertionKey, makeAssertion } from '../../../app/loadtest/assertion-maker.ts';
import { insertInBulk } from '../insert-in-bulk.ts';

export const STORAGE_NODE_URL = 'https://node1.example.org';
export const AUDIENCE = 'https://tokens.example.org';
export const CLIENT_STATE = 'ab'.repeat(16);
const GENERATION = 1_700_000_000_000;
const ASSERTION_LIFETIME_MS = 86_400_000;
const emailOf = (index: number, host: string) => `user${index}@${host}`;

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
    const nodeLoad = { available: 0, current_load: users, capacity: users, downed: 0, backoff: 0 };
    if (index === 0) insert('nodes', { service: 1, node: STORAGE_NODE_URL, ...nodeLoad });
    insert('users', {
      service: 1,
      nodeid: 1,
      email: emailOf(index, host),
      client_state: CLIENT_STATE,
      generation: GENERATION,
      keys_changed_at: GENERATION,
      created_at: GENERATION,
      replaced_at: null,
    });
  });
}

interface Issuer {
  readonly host: string;
  /** The issuer's BrowserID support document, which contains its public key. */
  readonly document: ReturnType<typeof supportDocument>;
  /** Creates `count` assertions, spread evenly across `users` users. */
  assertions(count: number, users: number): readonly string[];
  close(): void;
}

/** Starts a fake accounts service that publishes its key and signs certificates. */
export async function startIssuer(): Promise<Issuer> {
  const { privateKey, publicKey: key } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const document = supportDocument([publishedKey('bench', key)]);
  const publicKey = serializedKeySchema.parse(document['public-key']);
  const issuerKey: AssertionKey = { algorithm: 'RS256', publicKey, privateKey };
  const server = createServer((_, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(document)),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    document,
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
