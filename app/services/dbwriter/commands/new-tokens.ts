/**
 * Issues tokens for the dbwriter's commands. Each token is returned to the client, and a record derived from the token
 * is stored.
 */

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
import { deriveToken, TOKEN_BYTES } from '../../../domain/accounts/tokens.ts';
import type { StoredGrant } from '../../../domain/oauth/authorization-code.ts';
import type { RequestContext } from '../../../storage/commands/values.ts';
import type { AccountEvent, AccountRecord, OneTimeTokenRecord, SessionRecord } from '../../../storage/records.ts';
import { type AccountSecrets, CODE_BYTES } from './account-secrets.ts';
import type { CommandContext } from './context.ts';

type TokenOwner = Pick<AccountRecord, 'uid' | 'generation' | 'normalizedEmail'>;

/** Identifies the sign-in, session or authorization code that a credential was issued from. */
type Provenance = Pick<SessionRecord, 'lineage' | 'origin' | 'passwordOnlyAt'>;

interface KeyOptions {
  readonly secrets: AccountSecrets;
  readonly wrapwrapKey: Hex;
  /** The account has no second factor, as far as this region knows. The token stops working when it gets one. */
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
 * @returns the session's stored id and, in `shown`, the fields to send to the client.
 */
export async function issueSession(
  context: CommandContext,
  { account, request, events, keys, createdAt, ...provenance }: NewSessionOptions,
) {
  const authenticatedAt = createdAt ?? context.now();
  const { token, tokenId, sealedHawkKey } = generateToken(context, 'sessionToken');
  const storedId = storedTokenId(tokenId);
  const keyFetchToken = keys === undefined ? undefined : await issueKeyFetchToken(context, account, keys);
  const credential = {
    storedId,
    sealedHawkKey,
    createdAt: authenticatedAt,
    clientId: null,
    scope: null,
    ...provenance,
  };
  await storeCredential(context, account, { holder: credential, request, events });
  return {
    storedId,
    shown: {
      sessionToken: token,
      authAt: Math.floor(authenticatedAt / 1000),
      ...(keyFetchToken === undefined ? {} : { keyFetchToken }),
    },
  };
}

/** Like {@link issueSession}, but the tokens wait for the second factor. @returns the fields to send to the client */
export async function issuePendingSession(
  context: CommandContext,
  { account, keys, service }: Pick<NewSessionOptions, 'account' | 'keys'> & { readonly service: string | undefined },
): Promise<{ sessionToken: Hex; authAt: number; keyFetchToken?: Hex }> {
  const { token, tokenId, sealedHawkKey } = generateToken(context, 'sessionToken');
  const fields = { kind: 'pendingSession', tokenId, sealedHawkKey, payload: service ?? null, triesLeft: 0 } as const;
  const record = buildOneTimeTokenRecord(context, account, fields);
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

/** Creates and stores a refresh token. */
export async function issueRefreshToken(
  context: CommandContext,
  account: TokenOwner,
  { request, token: presetToken, ...client }: NewRefreshTokenOptions,
): Promise<{ readonly token: Hex; readonly storedId: Hex }> {
  const { token, tokenId } = generateToken(context, 'refreshToken', presetToken);
  // Older releases mistake a refresh token's row for a session. Store a random Hawk key that no client knows, so that
  // the token cannot sign requests as a session there.
  const sealedHawkKey = sealHawkKey(context.random(TOKEN_BYTES), tokenId);
  const credential = { storedId: storedTokenId(tokenId), sealedHawkKey, createdAt: context.now(), ...client };
  await storeCredential(context, account, { holder: credential, request, events: [] });
  return { token, storedId: credential.storedId };
}

type NewCredential = Pick<SessionRecord, 'storedId' | 'sealedHawkKey' | 'createdAt' | 'clientId' | 'scope'> &
  Provenance;

/** Stores a new session or refresh token. */
export async function storeCredential(
  { store, now }: CommandContext,
  { uid, generation, normalizedEmail }: TokenOwner,
  {
    holder: credential,
    request,
    events,
  }: Pick<NewSessionOptions, 'request' | 'events'> & { readonly holder: NewCredential },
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
  const wrapKb = xorBytes(secrets.wrapWrapKb, Buffer.from(wrapwrapKey, 'hex'));
  const bundle = makeKeyBundle({ bundleKey, kA: secrets.kA, wrapKb }).toString('hex');
  const payload = waitsFor === undefined ? bundle : `${bundle}.${waitsFor}`;
  const triesLeft = Number(isPasswordOnly);
  await context.store.createOneTimeToken(
    buildOneTimeTokenRecord(context, account, { kind: 'keyFetchToken', tokenId, sealedHawkKey, payload, triesLeft }),
    account,
  );
  return token;
}

/** Reads what {@link issueKeyFetchToken} stored. Tokens from older releases are never marked `isPasswordOnly`. */
export function parseKeyFetchToken({ payload, triesLeft }: OneTimeTokenRecord) {
  const [bundle = '', waitsFor] = (payload ?? '').split('.');
  return { bundle, waitsFor, isPasswordOnly: triesLeft === 1 };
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
  await context.store.createOneTimeToken(
    buildOneTimeTokenRecord(context, account, { kind, tokenId, sealedHawkKey, payload, triesLeft: 0 }),
    account,
  );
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
  const [keyId = '', sealed = '', emailHex = ''] = (payload ?? '').split('.');
  const bytes = openWithKeyring(`${keyId}.${sealed}`, { keyring, context: forgotContext(storedId) });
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

function buildOneTimeTokenRecord(
  { now }: Pick<CommandContext, 'now'>,
  { uid, generation }: TokenOwner,
  {
    tokenId,
    ...token
  }: Pick<OneTimeTokenRecord, 'kind' | 'sealedHawkKey' | 'payload' | 'triesLeft'> & { tokenId: Hex },
): OneTimeTokenRecord {
  return { ...token, storedId: storedTokenId(tokenId), uid, generation, createdAt: now(), deadAt: null };
}
