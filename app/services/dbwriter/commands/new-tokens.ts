/**
 * Issues tokens for the dbwriter's commands. Each token is returned to the client, and a record derived from the token
 * is stored.
 */

import type { RequestContext } from '../../../dbwriter-protocol/values.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import { makeKeyBundle, xorBytes } from '../../../domain/accounts/key-bundle.ts';
import { FORGOT_CODE_TRIES } from '../../../domain/accounts/lifetimes.ts';
import {
  openWithKeyring,
  type SealingKeyring,
  sealHawkKey,
  sealWithKeyring,
  storedTokenId,
} from '../../../domain/accounts/sealing.ts';
import { isShortLivedReason } from '../../../domain/accounts/short-lived-session.ts';
import { deriveToken, TOKEN_BYTES } from '../../../domain/accounts/tokens.ts';
import type { StoredGrant } from '../../../domain/oauth/authorization-code.ts';
import type { AccountEvent, AccountRecord, OneTimeTokenRecord, SessionRecord } from '../../../storage/records.ts';
import { type AccountSecrets, CODE_BYTES } from './account-secrets.ts';
import type { CommandContext } from './context.ts';

type TokenOwner = Pick<AccountRecord, 'uid' | 'generation' | 'normalizedEmail'>;

/**
 * Where a credential comes from. {@link SessionRecord} has the details.
 * - `lineage`: the chain of signed-in clients that led to it, if another credential issued it.
 * - `origin`: the authorization code that was exchanged for it, the password change or reset that it came with, or the
 *   reason of a short-lived session.
 * - `passwordOnlyAt`: the time of the original sign-in, if that sign-in passed no second factor.
 */
type Provenance = Pick<SessionRecord, 'lineage' | 'origin' | 'passwordOnlyAt'>;

interface KeyOptions {
  readonly secrets: AccountSecrets;
  /** Derived from the password. It removes the server's layer of encryption from `secrets.wrapWrapKb`. */
  readonly wrapwrapKey: Hex;
  /**
   * True if the account has no second factor in this region's copy, which may be stale. The key fetch token is then
   * rejected as soon as the account is seen to have one.
   */
  readonly isPasswordOnly: boolean;
}

interface NewSessionOptions extends Provenance {
  readonly account: TokenOwner;
  readonly request: RequestContext;
  readonly events: readonly AccountEvent[];
  /** The contents of the key bundle, if the client requested keys. */
  readonly keys?: KeyOptions | undefined;
  /** When the password was entered, in ms. Defaults to now. */
  readonly createdAt?: number | undefined;
}

/**
 * Creates a session, plus a key fetch token if requested. The tokens themselves are never stored.
 * @returns the session's stored id and the fields to send to the client
 */
export async function issueSession(
  context: CommandContext,
  { account, request, events, keys, createdAt, ...provenance }: NewSessionOptions,
) {
  const authenticatedAt = createdAt ?? context.now();
  const { token, tokenId, sealedHawkKey } = generateToken(context, 'sessionToken');
  const storedId = storedTokenId(tokenId);
  // A key fetch token has no lifetime of its own.
  const binding = isShortLivedReason(provenance.origin) ? { waitsFor: storedId } : {};
  const keyFetchToken = keys && (await issueKeyFetchToken(context, account, { ...keys, ...binding }));
  const credential = {
    storedId,
    sealedHawkKey,
    createdAt: authenticatedAt,
    clientId: null,
    scope: null,
    ...provenance,
  };
  await storeCredential(context, account, { credential, request, events });
  return {
    storedId,
    clientFields: {
      sessionToken: token,
      authAt: Math.floor(authenticatedAt / 1000),
      ...(keyFetchToken === undefined ? {} : { keyFetchToken }),
    },
  };
}

/**
 * Like {@link issueSession}, but the tokens wait for the second factor.
 * @param options `payload` is kept for the completion of the sign-in: see {@link OneTimeTokenRecord}
 * @returns the fields to send to the client
 */
export async function issuePendingSession(
  context: CommandContext,
  { account, keys, payload }: Pick<NewSessionOptions, 'account' | 'keys'> & { readonly payload: string | null },
): Promise<{ sessionToken: Hex; authAt: number; keyFetchToken?: Hex }> {
  const { token, tokenId, sealedHawkKey } = generateToken(context, 'sessionToken');
  const record = buildOneTimeTokenRecord(context, account, { kind: 'pendingSession', tokenId, sealedHawkKey, payload });
  await context.store.createOneTimeToken(record, account);
  return {
    sessionToken: token,
    authAt: Math.floor(record.createdAt / 1000),
    ...(keys && { keyFetchToken: await issueKeyFetchToken(context, account, { ...keys, waitsFor: record.storedId }) }),
  };
}

interface NewRefreshTokenOptions extends Provenance {
  readonly clientId: string;
  readonly scope: string;
  readonly request: RequestContext;
  /** @default a random token */
  readonly token?: Hex | undefined;
}

export async function issueRefreshToken(
  context: CommandContext,
  account: TokenOwner,
  { request, token: presetToken, ...grantFields }: NewRefreshTokenOptions,
): Promise<{ readonly token: Hex; readonly storedId: Hex }> {
  const { token, tokenId } = generateToken(context, 'refreshToken', presetToken);
  // Older releases mistake a refresh token's row for a session. Store a random Hawk key that no client knows, so that
  // the token cannot sign requests as a session there.
  const sealedHawkKey = sealHawkKey(context.random(TOKEN_BYTES), tokenId);
  const credential = { storedId: storedTokenId(tokenId), sealedHawkKey, createdAt: context.now(), ...grantFields };
  await storeCredential(context, account, { credential, request, events: [] });
  return { token, storedId: credential.storedId };
}

type NewCredential = Pick<SessionRecord, 'storedId' | 'sealedHawkKey' | 'createdAt' | 'clientId' | 'scope'> &
  Provenance;

interface StoreCredentialOptions {
  readonly credential: NewCredential;
  readonly request: RequestContext;
  readonly events: readonly AccountEvent[];
}

/** Stores a new session or refresh token. */
export async function storeCredential(
  { store, now }: CommandContext,
  { uid, generation, normalizedEmail }: TokenOwner,
  { credential, request, events }: StoreCredentialOptions,
): Promise<void> {
  const nullFields = { syncedAt: null, deviceId: null, deadAt: null };
  const commonFields = { uid, generation, lastAccessAt: now(), userAgent: request.userAgent, ...nullFields };
  await store.createSession({ ...credential, ...commonFields }, { normalizedEmail, events });
}

/** Creates an OAuth authorization code for a grant. @returns the code in hex */
export function issueAuthorizationCode(context: TokenDeps, account: TokenOwner, grant: StoredGrant): Promise<Hex> {
  return issueOneTimeToken(context, account, { kind: 'authorizationCode', payload: JSON.stringify(grant) });
}

type TokenDeps = Pick<CommandContext, 'store' | 'now' | 'random'>;

/**
 * A key fetch token has no tries to count, so its `triesLeft` column stores `isPasswordOnly` instead, as this value or
 * as 0. The flag cannot go into the payload, because older releases would misread it there.
 */
const PASSWORD_ONLY_FLAG = 1;

/**
 * Creates a key fetch token and a key bundle that only this token can decrypt. With `waitsFor`, the token works only
 * while a session with that stored id is valid.
 * @returns the token in hex
 */
export async function issueKeyFetchToken(
  context: TokenDeps,
  account: TokenOwner,
  { secrets, wrapwrapKey, isPasswordOnly, waitsFor }: KeyOptions & { readonly waitsFor?: Hex },
): Promise<Hex> {
  const { token, tokenId, sealedHawkKey, bundleKey } = generateToken(context, 'keyFetchToken');
  // The key kB is stored wrapped twice, by the client and by the server. Only the client can remove the inner layer.
  const wrapKb = xorBytes(secrets.wrapWrapKb, Buffer.from(wrapwrapKey, 'hex'));
  const bundle = makeKeyBundle({ bundleKey, kA: secrets.kA, wrapKb }).toString('hex');
  const payload = waitsFor === undefined ? bundle : `${bundle}.${waitsFor}`;
  const triesLeft = isPasswordOnly ? PASSWORD_ONLY_FLAG : 0;
  await context.store.createOneTimeToken(
    buildOneTimeTokenRecord(context, account, { kind: 'keyFetchToken', tokenId, sealedHawkKey, payload, triesLeft }),
    account,
  );
  return token;
}

/** Reads what {@link issueKeyFetchToken} stored. Tokens from older releases are never marked `isPasswordOnly`. */
export function parseKeyFetchToken({ payload, triesLeft }: OneTimeTokenRecord) {
  const [bundle = '', waitsFor] = (payload ?? '').split('.');
  return { bundle, waitsFor, isPasswordOnly: triesLeft === PASSWORD_ONLY_FLAG };
}

/** Creates a token that authorizes one password change or reset. @returns the token in hex */
export function issuePasswordSetToken(
  context: TokenDeps,
  account: TokenOwner,
  { kind, typedEmail = null }: { kind: 'passwordChangeToken' | 'accountResetToken'; typedEmail?: string | null },
): Promise<Hex> {
  return issueOneTimeToken(context, account, { kind, payload: typedEmail });
}

async function issueOneTimeToken(
  context: TokenDeps,
  account: TokenOwner,
  { kind, payload }: { kind: Exclude<OneTimeTokenRecord['kind'], 'pendingSession'>; payload: string | null },
): Promise<Hex> {
  const { token, tokenId, sealedHawkKey } = generateToken(context, kind);
  const record = buildOneTimeTokenRecord(context, account, { kind, tokenId, sealedHawkKey, payload });
  await context.store.createOneTimeToken(record, account);
  return token;
}

/**
 * Creates a password forgot token and its emailed code. Both are stored encrypted, because resending the link requires
 * them. The email address is also stored as typed: clients salt the new password with it, and the user will probably
 * type it the same way again.
 * @returns the token and code in hex
 */
export async function issueForgotToken(
  context: CommandContext,
  account: TokenOwner,
  typedEmail: string,
): Promise<{ token: Hex; code: Hex; createdAt: number }> {
  const { keyring, random } = context;
  const { token, tokenId, sealedHawkKey } = generateToken(context, 'passwordForgotToken');
  const code = random(CODE_BYTES).toString('hex');
  const encryptionContext = forgotContext(storedTokenId(tokenId));
  const sealed = sealWithKeyring(Buffer.from(token + code, 'hex'), { keyring, random, context: encryptionContext });
  const payload = `${sealed}.${Buffer.from(typedEmail).toString('hex')}`;
  const record = buildOneTimeTokenRecord(context, account, {
    kind: 'passwordForgotToken',
    tokenId,
    sealedHawkKey,
    payload,
    triesLeft: FORGOT_CODE_TRIES,
  });
  await context.store.createOneTimeToken(record, account);
  return { token, code, createdAt: record.createdAt };
}

/**
 * Decrypts the token and code that {@link issueForgotToken} stored, and returns them in hex with the typed address.
 * @throws SealBroken
 */
export function decryptForgotPayload(
  { payload, storedId }: OneTimeTokenRecord,
  keyring: SealingKeyring,
): { token: Hex; code: Hex; typedEmail: string | null } {
  // The payload has three parts, because the sealed value has two of its own: `KEYID.CIPHERTEXT`.
  const [keyId = '', ciphertext = '', emailHex = ''] = (payload ?? '').split('.');
  const bytes = openWithKeyring(`${keyId}.${ciphertext}`, { keyring, context: forgotContext(storedId) });
  return {
    token: bytes.toString('hex', 0, TOKEN_BYTES),
    code: bytes.toString('hex', TOKEN_BYTES),
    // Older releases neither write nor read the address.
    typedEmail: Buffer.from(emailHex, 'hex').toString() || null,
  };
}

function forgotContext(storedId: Hex): string {
  return `forgotten:${storedId}`;
}

function generateToken(
  { random }: Pick<CommandContext, 'random'>,
  kind: Parameters<typeof deriveToken>[0],
  presetToken?: Hex,
) {
  const token = presetToken === undefined ? random(TOKEN_BYTES) : Buffer.from(presetToken, 'hex');
  const { tokenId, hawkKey, bundleKey } = deriveToken(kind, token);
  const id = tokenId.toString('hex');
  return { token: token.toString('hex'), tokenId: id, sealedHawkKey: sealHawkKey(hawkKey, id), bundleKey };
}

interface NewOneTimeToken {
  readonly kind: OneTimeTokenRecord['kind'];
  readonly tokenId: Hex;
  readonly sealedHawkKey: Hex;
  /** The meaning depends on the kind: see {@link OneTimeTokenRecord}. */
  readonly payload: string | null;
  /** Only password forgot tokens and key fetch tokens use this column. @default 0 */
  readonly triesLeft?: number;
}

function buildOneTimeTokenRecord(
  { now }: Pick<CommandContext, 'now'>,
  { uid, generation }: TokenOwner,
  { kind, tokenId, sealedHawkKey, payload, triesLeft = 0 }: NewOneTimeToken,
): OneTimeTokenRecord {
  const storedId = storedTokenId(tokenId);
  return { kind, sealedHawkKey, payload, triesLeft, storedId, uid, generation, createdAt: now(), deadAt: null };
}
