/** Commands for the forgot-password flow: email a code, then exchange it for an account reset token. */

import { nextGeneration } from '../../../domain/accounts/generation.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import { FORGOT_CODE_TRIES, TOKEN_LIFETIME_MS, ttlSeconds } from '../../../domain/accounts/lifetimes.ts';
import { openSecurity, usableRecoveryKey } from '../../../domain/accounts/security.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import type { AccountWriter, CommandInput, CommandOutcome } from '../../../storage/commands/table.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import {
  type AccountRecord,
  FORCED_RESET_SALT,
  type OneTimeTokenRecord,
  type SealedAccountRecord,
} from '../../../storage/records.ts';
import { auditAccount } from '../command-audit.ts';
import { verificationEvents } from './account-events.ts';
import { decryptSecrets, encryptSecrets, sameCode } from './account-secrets.ts';
import { type CommandContext, tryQueueEmail } from './context.ts';
import { decryptForgotPayload, issueForgotToken, issuePasswordSetToken } from './new-tokens.ts';
import { authenticateOneTimeToken } from './proofs.ts';

const KIND = 'passwordForgotToken';
/**
 * The maximum age of a link that is resent. An older link is replaced by a new link. Otherwise an attacker could
 * exhaust the user's email quota with links that are about to expire.
 */
const MAX_RESEND_AGE_MS = TOKEN_LIFETIME_MS[KIND] / 2;

type MailRequest = Pick<CommandInput<'sendForgotCode'>, 'mail' | 'request'>;
interface Exchange extends Pick<MailRequest, 'request'> {
  readonly typedEmail: string | null;
  /** Spends one of the forgot token's tries instead of the token, if it has any left. The reset revokes it. */
  readonly keepsLink: boolean;
}
type ForgotCommands = Pick<AccountWriter, 'sendForgotCode' | 'resendForgotCode' | 'verifyForgotCode'>;

export function createPasswordForgot(context: CommandContext): ForgotCommands {
  const { store, keyring, now } = context;

  /** @returns false if the email could not be queued */
  const sendResetEmail = (
    account: AccountRecord,
    { token, code, createdAt, mail, request }: { token: Hex; code: Hex; createdAt: number } & MailRequest,
  ): Promise<boolean> => {
    const mailContext = { ...mail, acceptLanguage: request.acceptLanguage ?? undefined };
    const resetMail = { kind: 'reset-password', to: account.email, token, code, context: mailContext } as const;
    return tryQueueEmail(context, resetMail, { account, goodUntil: createdAt + TOKEN_LIFETIME_MS[KIND] });
  };

  /** Exchanges a forgot token, whose emailed code was correct, for a reset token. */
  const exchangeToken = async (
    { token, account: owner }: LiveToken<OneTimeTokenRecord>,
    { typedEmail, request, keepsLink }: Exchange,
  ): Promise<CommandOutcome<'verifyForgotCode'>> => {
    // A stale row could lack the recovery key, and the page would then replace kB without asking for it.
    const account = await store.confirmedAccount(owner, request);
    if (account?.generation !== owner.generation) return { outcome: 'invalid-token' };
    const security = openSecurity(account, keyring);
    if (security.suspendedAt !== undefined) return { outcome: 'suspended' };
    // With a second factor, the account must not change before the reset token has passed it.
    const hasTotp = security.secondFactor !== undefined;
    // Consume the token last. Unlocking fails during a partition between regions, and the user then needs the token to
    // retry.
    const current = hasTotp ? account : await verifyAndUnlock(context, account);
    if (current === undefined) return { outcome: 'invalid-token' };
    const isRevoked = current.generation !== token.generation;
    if (!isRevoked && !(await useForgotToken(context, token, { keepsLink }))) return { outcome: 'invalid-token' };
    const accountResetToken = await issuePasswordSetToken(context, current, { kind: 'accountResetToken', typedEmail });
    const hasRecoveryKey = usableRecoveryKey(security, account) !== undefined;
    return {
      outcome: 'verified',
      accountResetToken,
      ...(hasTotp && { hasTotp }),
      ...(hasRecoveryKey && { hasRecoveryKey }),
    };
  };

  return {
    sendForgotCode: async ({ email, mail, request }) => {
      const account = await findAccountByAddress(store, email, request);
      if (account === undefined) return { outcome: 'unknown-account' };
      auditAccount(account.uid);
      const { token, code, createdAt } = await issueForgotToken(context, account, email);
      if (!(await sendResetEmail(account, { token, code, createdAt, mail, request })))
        return { outcome: 'mail-unavailable' };
      const ttl = ttlSeconds(KIND, { createdAt }, now());
      return { outcome: 'sent', passwordForgotToken: token, ttlSeconds: ttl, tries: FORGOT_CODE_TRIES };
    },

    resendForgotCode: async ({ proof, mail, request }) => {
      const auth = await authenticateOneTimeToken(context, 'resendForgotCode', { kind: KIND, proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { account } = auth;
      const stored = { ...auth.token, ...decryptForgotPayload(auth.token, keyring) };
      const isOld = now() - stored.createdAt > MAX_RESEND_AGE_MS;
      const { token, code, createdAt } = isOld
        ? await issueForgotToken(context, account, stored.typedEmail ?? account.email)
        : stored;
      if (!(await sendResetEmail(account, { token, code, createdAt, mail, request })))
        return { outcome: 'mail-unavailable' };
      const ttl = ttlSeconds(KIND, { createdAt }, now());
      const tries = isOld ? FORGOT_CODE_TRIES : stored.triesLeft;
      return { outcome: 'sent', passwordForgotToken: token, ttlSeconds: ttl, tries };
    },

    verifyForgotCode: async ({ proof, code, request }) => {
      const auth = await authenticateOneTimeToken(context, 'verifyForgotCode', { kind: KIND, proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token } = auth;
      const payload = decryptForgotPayload(token, keyring);
      if (!sameCode(payload.code, code)) {
        const updated = await store.spendTry(token.storedId);
        if (updated === undefined) return { outcome: 'invalid-token' };
        return { outcome: 'wrong-code', tries: updated.triesLeft, ttlSeconds: ttlSeconds(KIND, token, now()) };
      }
      // The option is read from the signed URL, because older dbwriters reject unknown input fields.
      const keepsLink = new URLSearchParams(proof.path.split('?')[1]).get('keep') === 'true';
      return exchangeToken(auth, { typedEmail: payload.typedEmail, request, keepsLink });
    },
  };
}

/** @returns false if the token is no longer valid */
async function useForgotToken(
  { store, now }: CommandContext,
  { storedId, triesLeft }: OneTimeTokenRecord,
  { keepsLink }: Pick<Exchange, 'keepsLink'>,
): Promise<boolean> {
  if (keepsLink && triesLeft > 0) return (await store.spendTry(storedId)) !== undefined;
  return store.takeOneTimeToken(KIND, storedId, { deadAt: now() });
}

/** @returns the account, or undefined if it was replaced or got a new password meanwhile */
async function verifyAndUnlock(context: CommandContext, seen: SealedAccountRecord): Promise<AccountRecord | undefined> {
  const account = seen.verified ? seen : await revokeSignUpPassword(context, seen);
  if (account === undefined) return undefined;
  const events = verificationEvents(account, context.now());
  const outcome = await context.store.markVerified(account, { unlock: true, events });
  return outcome === 'unknown-account' ? undefined : account;
}

/**
 * Revokes the password and all tokens of an unverified account, because an attacker may have signed up with the address.
 * No data is lost: such an account has never given out its keys. If callers race, one gets the updated account.
 */
async function revokeSignUpPassword(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<AccountRecord | undefined> {
  const { uid, keysChangedAt } = account;
  const generation = nextGeneration(context.now(), account.generation);
  const sealedSecrets = encryptSecrets(decryptSecrets(account, context.keyring), { uid, generation }, context);
  const password = {
    generation,
    keysChangedAt,
    verifierVersion: 1,
    authSalt: FORCED_RESET_SALT,
    sealedSecrets,
  } as const;
  const outcome = await context.store.setPassword(account, {
    seenGeneration: account.generation,
    password,
    events: [],
  });
  return outcome === 'set' ? { ...account, ...password } : undefined;
}
