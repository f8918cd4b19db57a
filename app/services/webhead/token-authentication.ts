/**
 * Authenticates requests by token. Older clients sign with Hawk, and newer clients send the token id as a Bearer
 * credential.
 */

import { LRUCache } from 'lru-cache';
import type { HawkProof } from '../../dbwriter-protocol/values.ts';
import type { Hex } from '../../domain/accounts/hex.ts';
import { openHawkKey, SealBroken, storedTokenId } from '../../domain/accounts/sealing.ts';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { refreshTokenInHeader, type TokenKind, tokenIdInHeader } from '../../domain/accounts/tokens.ts';
import type { OAuthClients } from '../../domain/oauth/clients.ts';
import { type HawkHeader, isHawkHeader, parseHawkHeader, writeHawkHeader } from '../../platform/hawk/header.ts';
import { hawkMac, portOf, verifyHawkMac, verifyHawkPayload } from '../../platform/hawk/mac.ts';
import { createExpiryCheck } from '../../platform/time/validity-period.ts';
import {
  findSignIn,
  isPending,
  type LiveToken,
  liveDecodedToken,
  liveDeviceToken,
  type SignInRecord,
} from '../../storage/live-tokens.ts';
import type { AccountReader, Requester } from '../../storage/ports.ts';
import type { SessionRecord } from '../../storage/records.ts';
import type { OneTimeToken } from '../../storage/token-codec.ts';

/**
 * The clock skew allowed by default: 20 years. Many clients have wrong clocks, and servers for this protocol have
 * always accepted them.
 */
const SKEW_SECONDS_LENIENT = 20 * 365 * 86_400;
const NONCES_MAX = 100_000;
/** The longest path and query that a dbwriter accepts in a forwarded credential. */
const URL_CHARACTERS_MAX = 4096;
const HAWK_ID = /^[0-9a-fA-F]{64}$/;
const BEARER = /^Bearer /i;

interface ClientRequest {
  readonly authorization: string | undefined;
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  readonly clientAddress: string;
}

export interface Authenticated<Token> {
  readonly live: LiveToken<Token>;
  /** The credential to forward to the dbwriter, the service that performs writes and verifies the credential again. */
  readonly proof: HawkProof;
}

interface SignInOptions {
  readonly expectsPending: boolean;
  /** A short-lived session may revoke itself even if a restart or a change of the clock has ended it. */
  readonly isSignOut?: boolean;
}

export interface TokenAuthentication {
  /** @throws ServiceError with errno 110, 109, 111, 115 or 138, or 999 for a malformed header */
  session(request: ClientRequest): Promise<Authenticated<SessionRecord>>;
  /** Also accepts a session that waits for the second factor. @see findSignIn */
  signIn(request: ClientRequest, options: SignInOptions): Promise<Authenticated<SignInRecord>>;
  /** Accepts a refresh token instead of a session. @throws as above */
  sessionOrRefreshToken(request: ClientRequest): Promise<Authenticated<SessionRecord>>;
  /** @throws as above */
  oneTimeToken<Kind extends Exclude<TokenKind, 'sessionToken'>>(
    kind: Kind,
    request: ClientRequest,
  ): Promise<Authenticated<OneTimeToken<Kind>>>;
  /**
   * Verifies the Hawk payload hash. Bearer requests have none and always pass.
   * @throws ServiceError with errno 110 if the hash is missing, or 109 if it does not match
   */
  verifyPayloadHash(
    request: Pick<ClientRequest, 'authorization'>,
    payload: { contentType: string; body: Uint8Array },
  ): void;
}

interface TokenAuthenticationOptions {
  readonly reader: AccountReader;
  /** Only these clients' refresh tokens are accepted. */
  readonly clients: OAuthClients;
  /** MACs are verified against this host and port, not the Host header. */
  readonly publicUrl: string;
  readonly sessionIdleMs: number;
  /**
   * Enables strict mode, which rejects larger clock skew, replayed headers and Bearer token ids (which could be
   * replayed forever). If undefined, all three are accepted.
   */
  readonly skewSeconds: number | undefined;
  readonly now: () => number;
}

export function createTokenAuthentication(options: TokenAuthenticationOptions): TokenAuthentication {
  const { reader, clients, publicUrl, sessionIdleMs, skewSeconds, now } = options;
  const parsedUrl = new URL(publicUrl);
  const { hostname: host } = parsedUrl;
  const port = portOf(parsedUrl);
  const isReplay = skewSeconds === undefined ? undefined : createNonceCache();
  const expiryCheck = createExpiryCheck(now);

  const checkSignature = (header: HawkHeader, { key, tokenId, method, url }: DecryptedToken) => {
    if (!verifyHawkMac(key, header, { method, resource: url, host, port })) throw serviceError('INVALID_SIGNATURE');
    const skew = Math.abs(now() / 1000 - Number(header.ts));
    if (skew > (skewSeconds ?? SKEW_SECONDS_LENIENT)) {
      throw serviceError('INVALID_TIMESTAMP', { extras: { serverTime: Math.floor(now() / 1000) } });
    }
    if (isReplay?.(tokenId, header) === true) throw serviceError('INVALID_NONCE');
  };

  /**
   * Signs the request with Hawk on behalf of a client that sent a Bearer token id, because Hawk is the format that
   * dbwriters of every release accept. Signing is possible because the token id decrypts the stored Hawk key.
   */
  const signOnBehalf = ({ key, tokenId, method, url }: DecryptedToken): HawkProof => {
    const proof = toProof({ authorization: '', method, url });
    const signed = { ts: Math.floor(now() / 1000), nonce: 'borne' };
    const mac = hawkMac(key, { ...signed, method: proof.method, resource: url, host, port });
    return { ...proof, authorization: writeHawkHeader({ ...signed, id: tokenId, mac }) };
  };

  /** The logic shared by all token kinds. `find` must return only valid tokens. */
  const authenticate = async <Token extends { sealedHawkKey: string }>(
    kind: TokenKind,
    request: ClientRequest,
    find: (storedId: string, requester: Requester) => Promise<LiveToken<Token> | undefined>,
  ): Promise<Authenticated<Token>> => {
    const { authorization = '', method, url, clientAddress } = request;
    const { header, tokenId } = readAuthorization(kind, authorization);
    if (header === undefined && skewSeconds !== undefined) throw serviceError('MISSING_AUTHENTICATION');
    if (url.length > URL_CHARACTERS_MAX) throw serviceError('MALFORMED_REQUEST');
    const live = tokenId === undefined ? undefined : await find(storedTokenId(tokenId), { clientAddress });
    if (tokenId === undefined || live === undefined) throw serviceError('INVALID_TOKEN');
    const decrypted = { key: decryptHawkKey(live.token, tokenId), tokenId, method, url };
    if (header === undefined) return { live, proof: signOnBehalf(decrypted) };
    checkSignature(header, decrypted);
    return { live, proof: toProof(request) };
  };

  const signIn: TokenAuthentication['signIn'] = (request, { expectsPending, isSignOut }) =>
    authenticate('sessionToken', request, (storedId, requester) =>
      findSignIn(reader, storedId, {
        requester,
        expectsPending,
        now: now(),
        maxIdleMs: sessionIdleMs,
        ...(!isSignOut && { expiryCheck }),
      }),
    );

  const session: TokenAuthentication['session'] = async (request) => {
    const { live, proof } = await signIn(request, { expectsPending: false });
    const { token, account } = live;
    if (isPending(token)) throw serviceError('SECOND_FACTOR_REQUIRED');
    return { live: { token, account }, proof };
  };

  return {
    session,
    signIn,
    sessionOrRefreshToken: async (request) => {
      const storedId = refreshTokenInHeader(request.authorization);
      if (storedId === undefined) return session(request);
      const lookup = await reader.sessionWithAccount(storedId, request);
      const live = liveDeviceToken(lookup, { now: now(), maxIdleMs: sessionIdleMs });
      if (live === undefined || !clients.has(live.token.clientId)) throw serviceError('INVALID_TOKEN');
      return { live, proof: toProof(request) };
    },
    oneTimeToken: (kind, request) =>
      authenticate(kind, request, async (storedId, requester) =>
        liveDecodedToken(kind, await reader.oneTimeTokenWithAccount(kind, storedId, requester), { now: now() }),
      ),
    verifyPayloadHash: ({ authorization = '' }, payload) => {
      if (BEARER.test(authorization)) return;
      const { hash } = readHeader(authorization);
      if (hash === undefined) throw serviceError('MISSING_PAYLOAD_AUTHENTICATION');
      if (!verifyHawkPayload(hash, payload)) throw serviceError('INVALID_PAYLOAD_HASH');
    },
  };
}

/** A token whose Hawk key has been decrypted with the id from the request. */
interface DecryptedToken extends Pick<ClientRequest, 'method' | 'url'> {
  readonly key: Uint8Array;
  readonly tokenId: Hex;
}

/** Wraps the unmodified request credential for forwarding. */
function toProof({ authorization = '', method, url }: Omit<ClientRequest, 'clientAddress'>): HawkProof {
  return { authorization, method: method === 'POST' ? 'POST' : 'GET', path: url };
}

/** @returns the id of the client's token, and the signature if there is one */
function readAuthorization(
  kind: TokenKind,
  authorization: string,
): { readonly tokenId: Hex | undefined; readonly header?: HawkHeader } {
  if (BEARER.test(authorization)) return { tokenId: tokenIdInHeader(kind, authorization) };
  const header = readHeader(authorization);
  return { header, tokenId: HAWK_ID.test(header.id) ? header.id.toLowerCase() : undefined };
}

function readHeader(authorization: string): HawkHeader {
  if (!isHawkHeader(authorization)) throw serviceError('MISSING_AUTHENTICATION');
  const header = parseHawkHeader(authorization);
  if (header === undefined) throw serviceError('BAD_HAWK_HEADER');
  return header;
}

function decryptHawkKey({ sealedHawkKey }: { sealedHawkKey: string }, tokenId: Hex): Buffer {
  try {
    return openHawkKey(sealedHawkKey, tokenId);
  } catch (error) {
    if (error instanceof SealBroken) throw serviceError('INVALID_TOKEN', { cause: error });
    throw error;
  }
}

/** Creates a per-process cache of recent nonces. @returns a function that reports whether a header is a replay */
function createNonceCache(): (tokenId: string, header: HawkHeader) => boolean {
  const seen = new LRUCache<string, true>({ max: NONCES_MAX });
  return (tokenId, { nonce, ts }) => {
    const key = `${tokenId}:${ts}:${nonce}`;
    const isKnown = seen.has(key);
    seen.set(key, true);
    return isKnown;
  };
}
