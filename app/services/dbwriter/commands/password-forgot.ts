/**
 * Commands for the forgot-password flow. `sendForgotCode` emails a link that holds a forgot token and a code.
 * `verifyForgotCode` exchanges the two for a reset token, with which `resetAccount` later sets the new password.
 */

import type { AccountWriter, CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { nextGeneration } from '../../../domain/accounts/generation.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import { FORGOT_CODE_TRIES, TOKEN_LIFETIME_MS, ttlSeconds } from '../../../domain/accounts/lifetimes.ts';
import { openSecurity, usableRecoveryKey } from '../../../domain/accounts/security.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import { type AccountRecord, FORCED_RESET_SALT, type SealedAccountRecord } from '../../../storage/records.ts';
import type { OneTimeToken } from '../../../storage/token-codec.ts';
import { auditAccount } from '../command-audit.ts';
import { verificationEvents } from './account-events.ts';
import { decryptSecrets, encryptSecrets, sameCode } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { decryptTokenAndCode, issueForgotToken, issueOneTimeToken } from './new-tokens.ts';
import { authenticateOneTimeToken } from './proofs.ts';
import { tryQueueEmail } from './queue-mail.ts';

const KIND = 'passwordForgotToken';
/**
 * The maximum age of a link that is resent. An older link is replaced by a new link. Otherwise an attacker could
 * exhaust the user's email quota with links that are about to expire.
 */
const MAX_RESEND_AGE_MS = TOKEN_LIFETIME_MS[KIND] / 2;

type ForgotToken = OneTimeToken<typeof KIND>;
type ForgotCommands = Pick<AccountWriter, 'sendForgotCode' | 'resendForgotCode' | 'verifyForgotCode'>;
type MailRequest = Pick<CommandInput<'sendForgotCode'>, 'mail' | 'request'>;

/** The contents of the emailed link. */
interface ResetLink {
  /** The forgot token. */
  readonly token: Hex;
  readonly code: Hex;
  readonly createdAt: number;
}

interface ExchangeOptions {
  readonly request: CommandInput<'verifyForgotCode'>['request'];
  /**
   * Whether the emailed link should still work after the exchange. The reset page asks for this, so that it can get
   * another reset token if a response is lost or the first token expires.
   */
  readonly keepsLink: boolean;
}

export function createPasswordForgot(context: CommandContext): ForgotCommands {
  const { store, keyring, now } = context;

  return {
    sendForgotCode: async ({ email, mail, request }) => {
      const account = await findAccountByAddress(store, email, request);
      if (account === undefined) return { outcome: 'unknown-account' };
      auditAccount(account.uid);
      const link = await issueForgotToken(context, account, email);
      const isQueued = await queueResetEmail(context, account, link, { mail, request });
      if (!isQueued) return { outcome: 'mail-unavailable' };
      const ttl = ttlSeconds(KIND, link, now());
      return { outcome: 'sent', passwordForgotToken: link.token, ttlSeconds: ttl, tries: FORGOT_CODE_TRIES };
    },

    resendForgotCode: async ({ proof, mail, request }) => {
      const auth = await authenticateOneTimeToken(context, 'resendForgotCode', { kind: KIND, proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { account } = auth;
      const { createdAt, triesLeft, typedEmail } = auth.token;
      const { token, code } = decryptTokenAndCode(auth.token, keyring);
      const needsNewLink = now() - createdAt > MAX_RESEND_AGE_MS;
      const link: ResetLink = needsNewLink
        ? await issueForgotToken(context, account, typedEmail ?? account.email)
        : { token, code, createdAt };
      const isQueued = await queueResetEmail(context, account, link, { mail, request });
      if (!isQueued) return { outcome: 'mail-unavailable' };
      const ttl = ttlSeconds(KIND, link, now());
      const tries = needsNewLink ? FORGOT_CODE_TRIES : triesLeft;
      return { outcome: 'sent', passwordForgotToken: link.token, ttlSeconds: ttl, tries };
    },

    verifyForgotCode: async ({ proof, code, request }) => {
      const auth = await authenticateOneTimeToken(context, 'verifyForgotCode', { kind: KIND, proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token } = auth;
      const emailed = decryptTokenAndCode(token, keyring);
      // Anyone can request a forgot token for an address. Only the code proves that the caller can read its mailbox.
      if (!sameCode(emailed.code, code)) {
        const updated = await store.spendTry(token.storedId);
        if (updated === undefined) return { outcome: 'invalid-token' };
        return { outcome: 'wrong-code', tries: updated.triesLeft, ttlSeconds: ttlSeconds(KIND, token, now()) };
      }
      const query = new URLSearchParams(proof.path.split('?')[1]);
      const keepsLink = query.get('keep') === 'true';
      return exchangeForResetToken(context, auth, { request, keepsLink });
    },
  };
}

/** @returns false if the email could not be queued */
function queueResetEmail(
  context: CommandContext,
  account: AccountRecord,
  { token, code, createdAt }: ResetLink,
  { mail, request }: MailRequest,
): Promise<boolean> {
  const mailContext = { ...mail, acceptLanguage: request.acceptLanguage ?? undefined };
  const resetMail = { kind: 'reset-password', to: account.email, token, code, context: mailContext } as const;
  return tryQueueEmail(context, resetMail, { account, goodUntil: createdAt + TOKEN_LIFETIME_MS[KIND] });
}

/**
 * Exchanges a forgot token, whose emailed code was correct, for a reset token. The steps are separate reads and writes,
 * and any of them can fail or race with another request, so the flow is secure only in this order.
 *
 * An account's generation increases with each new password, which revokes all tokens of earlier generations.
 */
async function exchangeForResetToken(
  context: CommandContext,
  auth: LiveToken<ForgotToken>,
  { request, keepsLink }: ExchangeOptions,
): Promise<CommandOutcome<'verifyForgotCode'>> {
  const forgotToken = auth.token;

  // 1. Read the account again with global consistency, because this region's copy may be stale. A stale copy could lack
  // the recovery key. The reset page would then not ask for it, and would replace kB, the key to the user's Sync data.
  const account = await context.store.confirmedAccount(auth.account, request);
  if (account?.generation !== auth.account.generation) return { outcome: 'invalid-token' };

  // 2. Refuse a suspended account before anything is written.
  const security = openSecurity(account, context.keyring);
  if (security.suspendedAt !== undefined) return { outcome: 'suspended' };

  // 3. Verify and unlock the account, unless it has a second factor. Access to the mailbox alone must not change such
  // an account, so `resetAccount` does this later, once the user has passed the second factor.
  const hasTotp = security.secondFactor !== undefined;
  const currentAccount = hasTotp ? account : await verifyAndUnlock(context, account);
  if (currentAccount === undefined) return { outcome: 'invalid-token' };

  // 4. Redeem the forgot token. This follows step 3, which fails during a partition between regions: the user then
  // needs the token to retry. If step 3 revoked the sign-up password, it revoked this token too, and only one of any
  // racing requests has come this far.
  const isAlreadyRevoked = currentAccount.generation !== forgotToken.generation;
  if (!isAlreadyRevoked) {
    const isRedeemed = await redeemForgotToken(context, forgotToken, { keepsLink });
    if (!isRedeemed) return { outcome: 'invalid-token' };
  }

  // 5. Issue the reset token last, so that a request that lost the race for the forgot token gets none.
  const accountResetToken = await issueOneTimeToken(context, currentAccount, {
    kind: 'accountResetToken',
    typedEmail: forgotToken.typedEmail,
  });
  const hasRecoveryKey = usableRecoveryKey(security, account) !== undefined;
  return {
    outcome: 'verified',
    accountResetToken,
    // Each flag is omitted unless it is true, because webheads of 0.10.0 reject false.
    ...(hasTotp && { hasTotp }),
    ...(hasRecoveryKey && { hasRecoveryKey }),
  };
}

/**
 * Consumes the forgot token. With `keepsLink`, a token that has tries left only loses one of them. It then stays valid
 * until it expires or the new password revokes it.
 * @returns false if the token is no longer valid
 */
async function redeemForgotToken(
  { store, now }: CommandContext,
  { storedId, triesLeft }: ForgotToken,
  { keepsLink }: Pick<ExchangeOptions, 'keepsLink'>,
): Promise<boolean> {
  if (keepsLink && triesLeft > 0) {
    const updated = await store.spendTry(storedId);
    return updated !== undefined;
  }
  return store.takeOneTimeToken(KIND, storedId, { deadAt: now() });
}

/**
 * Marks the email address as verified, and unlocks the account.
 * @returns the account, or undefined if it was replaced or got a new password meanwhile
 */
async function verifyAndUnlock(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<AccountRecord | undefined> {
  // An attacker may have signed up with this address. Revoke that password first, or it would open a verified account.
  const currentAccount = account.verified ? account : await revokeSignUpPassword(context, account);
  if (currentAccount === undefined) return undefined;
  const events = verificationEvents(currentAccount, context.now());
  const outcome = await context.store.markVerified(currentAccount, { unlock: true, events });
  return outcome === 'unknown-account' ? undefined : currentAccount;
}

/**
 * Revokes the password and all tokens of an unverified account. No data is lost, because such an account has never
 * given out its keys.
 * @returns the updated account, or undefined if another request changed the password first
 */
async function revokeSignUpPassword(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<AccountRecord | undefined> {
  const { uid, keysChangedAt } = account;
  const generation = nextGeneration(context.now(), account.generation);
  // The encrypted secrets are bound to the generation, so they must be encrypted again for the new one.
  const secrets = decryptSecrets(account, context.keyring);
  const sealedSecrets = encryptSecrets(secrets, { uid, generation }, context);
  const revokedPassword = {
    generation,
    keysChangedAt,
    verifierVersion: 1,
    // This salt marks the password as invalid until the user resets it.
    authSalt: FORCED_RESET_SALT,
    sealedSecrets,
  } as const;
  const outcome = await context.store.setPassword(account, {
    seenGeneration: account.generation,
    password: revokedPassword,
    events: [],
  });
  return outcome === 'set' ? { ...account, ...revokedPassword } : undefined;
}
