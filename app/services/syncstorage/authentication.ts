/** Authenticates storage requests by verifying the token server's token and the request's Hawk MAC. */

import { createHash } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import { LRUCache } from 'lru-cache';
import { openServiceToken } from '../../domain/assignments/service-token.ts';
import {
  readOwner,
  readPasswordHistoryAt,
  readSessionId,
  readTokenKeyId,
  readValidAt,
} from '../../domain/assignments/token-payload.ts';
import { parseHawkHeader } from '../../platform/hawk/header.ts';
import { portOf, verifyHawkMac, verifyHawkPayload } from '../../platform/hawk/mac.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import { createSignInCheck } from '../../platform/time/validity-period.ts';
import { StorageRefused } from './errors.ts';
import type { NodeSecret, NodeSecretsReader } from './node-secrets.ts';
import type { Caller } from './ports.ts';

/** Token cache size. Tokens last about an hour, so this covers 1,000 users with several devices each. */
const TOKEN_CACHE_SIZE = 5000;
/** 132 bits of the hash rule out collisions, and keep a stored lease short. */
const TOKEN_ID_CHARACTERS = 22;

interface VerifiedToken extends Caller {
  /** Seconds since the epoch. */
  readonly expires: number;
  /** The time of the password history sign-in that the token comes from, if any, in ms since the epoch. */
  readonly passwordHistoryAt: number | undefined;
  readonly key: Buffer;
  /** The secret that signed the token. The cache entry is invalid once that secret is removed. */
  readonly signedBy: NodeSecret;
  /** The parts of the storage node's URL that the client's MAC covers. */
  readonly address: { readonly host: string; readonly port: number; readonly prefix: string };
}

interface AuthenticationOptions {
  readonly secrets: NodeSecretsReader;
  /** The node URL that the client's MAC covers. @default the URL in the token */
  readonly signedUrl?: string;
  /** ms since the epoch */
  readonly now: () => number;
}

/**
 * Returns a function that authenticates a request, or throws StorageRefused 401. Call it before reading the body, and
 * again afterwards to verify the payload hash.
 *
 * Two checks are left to the store: that the uid belongs to the token's account (`Caller.owner`), and that the token
 * has not been revoked (`Caller.validAt` and `Caller.sessionId`).
 *
 * The Hawk timestamp and nonce are deliberately not checked. A client with a wrong clock can therefore sync, and a
 * leaked request can be replayed until its token expires.
 */
export function createAuthentication(options: AuthenticationOptions): (request: FastifyRequest) => Promise<Caller> {
  const { secrets, now } = options;
  const cache = new LRUCache<string, VerifiedToken>({ max: TOKEN_CACHE_SIZE });
  const isExpired = createSignInCheck(now);

  const resolveToken = async (id: string): Promise<VerifiedToken> => {
    const currentSecrets = await secrets.current();
    const cached = cache.get(id);
    if (cached !== undefined && currentSecrets.some((secret) => isSameSecret(secret, cached.signedBy))) return cached;
    // If no secret matches, the token may be signed with one that was added since the secrets were last loaded.
    const verified = verifyToken(id, currentSecrets) ?? verifyToken(id, await secrets.renewed());
    if (verified === undefined) throw unauthorized('the token is not signed with a secret of this node');
    const { payload, key, signedBy } = verified;
    const { uid, expires, node } = payload;
    if (node !== signedBy.node) throw unauthorized(`the token is for ${String(node).slice(0, 100)}`);
    if (!Number.isSafeInteger(uid) || typeof expires !== 'number') throw unauthorized('the token names no user');
    const { signedUrl = signedBy.node } = options;
    const url = new URL(signedUrl);
    const address = { host: url.hostname, port: portOf(url), prefix: pathPrefixOf(signedUrl) };
    const passwordHistoryAt = readPasswordHistoryAt(payload);
    const token = {
      uid: uid as number,
      expires,
      validAt: readValidAt(payload),
      owner: readOwner(payload),
      keyId: readTokenKeyId(payload),
      tokenId: createHash('sha256').update(id).digest('base64url').slice(0, TOKEN_ID_CHARACTERS),
      sessionId: readSessionId(payload),
      isPasswordHistorySignIn: passwordHistoryAt !== undefined,
      passwordHistoryAt,
      key: Buffer.from(key),
      signedBy,
      address,
    };
    cache.set(id, token);
    return token;
  };

  return async ({ headers, raw, body }) => {
    const header = parseHawkHeader(headers.authorization ?? '');
    if (header === undefined) throw unauthorized('no Hawk header');
    const token = await resolveToken(header.id);
    const { uid, expires, passwordHistoryAt, key, address } = token;
    const hasSignInExpired = passwordHistoryAt !== undefined && isExpired(String(uid), passwordHistoryAt);
    if (hasSignInExpired || expires <= now() / 1000) throw unauthorized('the token has expired');
    const { method = '', url: path = '' } = raw;
    // Restore the path prefix, which clients sign but a proxy may strip.
    const { host, port, prefix } = address;
    const resource = path.startsWith(`${prefix}/`) ? path : prefix + path;
    if (!verifyHawkMac(key, header, { method, resource, host, port }))
      throw unauthorized('the signature does not match the request: check that clients use the configured public URL');
    if (!isPayloadHashValid(header.hash, { contentType: headers['content-type'] ?? '', body }))
      throw unauthorized('the body does not match the payload hash in the Hawk header');
    return token;
  };
}

/**
 * Verifies the Hawk payload hash. Passes if the body has not been read yet, or if there is no hash, because most
 * clients send none.
 */
function isPayloadHashValid(
  hash: string | undefined,
  { contentType, body }: { contentType: string; body: unknown },
): boolean {
  const isRead = typeof body === 'string' || body instanceof Uint8Array;
  return hash === undefined || hash === '' || !isRead || verifyHawkPayload(hash, { contentType, body });
}

/**
 * Verifies the token against each secret. Nodes may share a secret, so a match for the token's own node is preferred.
 */
function verifyToken(id: string, secrets: readonly NodeSecret[]) {
  const verified = secrets.flatMap((signedBy) => {
    const token = openServiceToken(id, signedBy.secret);
    return token === undefined ? [] : [{ ...token, signedBy }];
  });
  return verified.find(({ payload, signedBy }) => payload.node === signedBy.node) ?? verified[0];
}

function isSameSecret(a: NodeSecret, b: NodeSecret): boolean {
  return a.node === b.node && a.secret === b.secret;
}

function unauthorized(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 401 });
}
