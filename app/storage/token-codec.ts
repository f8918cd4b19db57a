/**
 * Encodes and decodes the columns whose format depends on the kind of token: `payload` and `triesLeft` of a one-time
 * token, and `origin` of a session. The formats cannot change, because two releases share the store during a deploy.
 */

import type { Hex } from '../domain/accounts/hex.ts';
import { isShortLivedReason, type ShortLivedReason } from '../domain/accounts/short-lived-session.ts';
import { parseStoredGrant, type StoredGrant } from '../domain/oauth/authorization-code.ts';
import type { OneTimeTokenKind, OneTimeTokenRecord, SessionRecord } from './records.ts';

interface KeyFetchContent {
  readonly kind: 'keyFetchToken';
  /** The account's keys, which only this token can decrypt. A token without them is invalid. */
  readonly bundle: Hex | undefined;
  /**
   * The stored id of a session that must be valid for the token to work. It is set if the sign-in needs a second
   * factor, or if its session is short-lived.
   */
  readonly waitsFor: Hex | undefined;
  /** True if the region that issued the token knew of no second factor. Older releases never set it. */
  readonly isPasswordOnly: boolean;
}

interface PasswordChangeContent {
  readonly kind: 'passwordChangeToken';
}

interface PasswordForgotContent {
  readonly kind: 'passwordForgotToken';
  /** The token and its emailed code, encrypted together with the keyring. */
  readonly sealedTokenAndCode: string;
  /** The email address as the user typed it. Older releases do not store it. */
  readonly typedEmail: string | undefined;
  /** The remaining attempts at the code, for display by clients. */
  readonly triesLeft: number;
}

interface AccountResetContent {
  readonly kind: 'accountResetToken';
  /** The `typedEmail` of the password forgot token that was exchanged for this one. */
  readonly typedEmail: string | undefined;
}

interface PendingSessionContent {
  readonly kind: 'pendingSession';
  /** Set if the session will be short-lived. */
  readonly reason: ShortLivedReason | undefined;
  /** The service to name in the login event. A short-lived session has none. */
  readonly service: string | undefined;
}

interface AuthorizationCodeContent {
  readonly kind: 'authorizationCode';
  readonly grant: StoredGrant;
}

/** The fields that depend on a one-time token's kind. */
export type TokenContent =
  | KeyFetchContent
  | PasswordChangeContent
  | PasswordForgotContent
  | AccountResetContent
  | PendingSessionContent
  | AuthorizationCodeContent;

type ContentOf<Kind extends OneTimeTokenKind> = TokenContent & { readonly kind: Kind };
type TokenColumns = Pick<OneTimeTokenRecord, 'kind' | 'payload' | 'triesLeft'>;
type CommonFields = Omit<OneTimeTokenRecord, keyof TokenColumns>;

/** A decoded one-time token. Without a type argument, it is the union of all kinds. */
export type OneTimeToken<Kind extends OneTimeTokenKind = OneTimeTokenKind> = CommonFields & ContentOf<Kind>;

/** How a session or refresh token was obtained. It is recorded only if a later request needs to know. */
export type SessionOrigin =
  /** By a login for one purpose, such as pairing a phone. */
  | { readonly kind: 'shortLivedLogin'; readonly reason: ShortLivedReason }
  /** By a password change on a phone, whose device the session took over. */
  | { readonly kind: 'inheritedDevice' }
  /** By presenting another token: an authorization code, or the session or reset token that set a new password. */
  | { readonly kind: 'parentToken'; readonly storedId: Hex };

/** Not part of `payload`, because older releases would misread it there. */
const PASSWORD_ONLY_TRIES = 1;
const INHERITED_DEVICE_ORIGIN = 'password-change';

export function encodeToken(content: TokenContent): TokenColumns {
  const { kind } = content;
  switch (kind) {
    case 'keyFetchToken': {
      const { bundle, waitsFor, isPasswordOnly } = content;
      const suffix = waitsFor === undefined ? '' : `.${waitsFor}`;
      const payload = bundle === undefined ? null : bundle + suffix;
      return { kind, payload, triesLeft: isPasswordOnly ? PASSWORD_ONLY_TRIES : 0 };
    }
    case 'passwordChangeToken':
      return { kind, payload: null, triesLeft: 0 };
    case 'passwordForgotToken': {
      const emailHex = Buffer.from(content.typedEmail ?? '').toString('hex');
      return { kind, payload: `${content.sealedTokenAndCode}.${emailHex}`, triesLeft: content.triesLeft };
    }
    case 'accountResetToken':
      return { kind, payload: content.typedEmail ?? null, triesLeft: 0 };
    case 'pendingSession':
      // The two cannot be confused: every reason has an underscore, which the webhead rejects in a service name.
      return { kind, payload: content.reason ?? content.service ?? null, triesLeft: 0 };
    case 'authorizationCode':
      return { kind, payload: JSON.stringify(content.grant), triesLeft: 0 };
  }
}

const DECODERS: { readonly [Kind in OneTimeTokenKind]: (columns: TokenColumns) => ContentOf<Kind> } = {
  keyFetchToken: ({ payload, triesLeft }) => {
    const [bundle, waitsFor] = payload?.split('.') ?? [];
    return { kind: 'keyFetchToken', bundle, waitsFor, isPasswordOnly: triesLeft === PASSWORD_ONLY_TRIES };
  },
  passwordChangeToken: () => ({ kind: 'passwordChangeToken' }),
  passwordForgotToken: ({ payload, triesLeft }) => {
    // The encrypted value has two parts of its own.
    const [keyId = '', ciphertext = '', emailHex = ''] = payload?.split('.') ?? [];
    const typedEmail = Buffer.from(emailHex, 'hex').toString() || undefined;
    return { kind: 'passwordForgotToken', sealedTokenAndCode: `${keyId}.${ciphertext}`, typedEmail, triesLeft };
  },
  accountResetToken: ({ payload }) => ({ kind: 'accountResetToken', typedEmail: payload ?? undefined }),
  pendingSession: ({ payload }) =>
    isShortLivedReason(payload)
      ? { kind: 'pendingSession', reason: payload, service: undefined }
      : { kind: 'pendingSession', reason: undefined, service: payload ?? undefined },
  authorizationCode: ({ payload }) => ({ kind: 'authorizationCode', grant: parseStoredGrant(payload) }),
};

/**
 * Decodes a row, whether or not the token is still valid.
 * @throws if the row has another kind, or is an authorization code without a valid grant. Both indicate a server bug.
 */
export function decodeToken<Kind extends OneTimeTokenKind>(kind: Kind, record: OneTimeTokenRecord): OneTimeToken<Kind> {
  if (record.kind !== kind) throw new Error(`expected a stored ${kind}, but got a ${record.kind}`);
  const { storedId, uid, sealedHawkKey, generation, createdAt, deadAt } = record;
  const common: CommonFields = { storedId, uid, sealedHawkKey, generation, createdAt, deadAt };
  return Object.assign(common, DECODERS[kind](record));
}

export function encodeOrigin(origin: SessionOrigin | undefined): SessionRecord['origin'] {
  if (origin === undefined) return undefined;
  switch (origin.kind) {
    case 'shortLivedLogin':
      return origin.reason;
    case 'inheritedDevice':
      return INHERITED_DEVICE_ORIGIN;
    case 'parentToken':
      return origin.storedId;
  }
}

export function decodeOrigin({ origin }: Pick<SessionRecord, 'origin'>): SessionOrigin | undefined {
  if (origin === undefined) return undefined;
  if (isShortLivedReason(origin)) return { kind: 'shortLivedLogin', reason: origin };
  return origin === INHERITED_DEVICE_ORIGIN ? { kind: 'inheritedDevice' } : { kind: 'parentToken', storedId: origin };
}

/** Returns the stored id of the token that was presented to obtain a session or refresh token, if it is recorded. */
export function parentTokenId(session: SessionRecord): Hex | undefined {
  const origin = decodeOrigin(session);
  return origin?.kind === 'parentToken' ? origin.storedId : undefined;
}

/** Returns the purpose of a short-lived session, even while it is pending. Undefined for any other token. */
export function shortLivedReason(token: SessionRecord | OneTimeToken): ShortLivedReason | undefined {
  if ('kind' in token) return token.kind === 'pendingSession' ? token.reason : undefined;
  const origin = decodeOrigin(token);
  return origin?.kind === 'shortLivedLogin' ? origin.reason : undefined;
}
