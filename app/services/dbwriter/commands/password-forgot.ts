/** Commands for the forgot-password flow: email a code, then exchange it for an account reset token. */

import type { Hex } from '../../../domain/accounts/hex.ts';
import { FORGOT_CODE_TRIES, TOKEN_LIFETIME_MS, ttlSeconds } from '../../../domain/accounts/lifetimes.ts';
import { openSecurity, usableRecoveryKey } from '../../../domain/accounts/security.ts';
import { isContested } from '../../../domain/accounts/sign-up-marks.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import type { AccountWriter, CommandInput, CommandOutcome } from '../../../storage/commands/table.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import {
  type AccountRecord,
  isInvited,
  type OneTimeTokenRecord,
  type SealedAccountRecord,
} from '../../../storage/records.ts';
import { auditAccount } from '../command-audit.ts';
import { verificationEvents } from './account-events.ts';
import { sameCode } from './account-secrets.ts';
import { type CommandContext, notifyOwner, tryQueueEmail } from './context.ts';
import { decryptForgotPayload, issueForgotToken, issuePasswordSetToken } from './new-tokens.ts';
import { authenticateOneTimeToken } from './proofs.ts';

const KIND = 'passwordForgotToken';
/**
 * The maximum age of a link that is resent. An older link is replaced by a new link. Otherwise an attacker could
 * exhaust the user's email quota with links that are about to expire.
 */
const MAX_RESEND_AGE_MS = TOKEN_LIFETIME_MS[KIND] / 2;

type MailRequest = Pick<CommandInput<'sendForgotCode'>, 'mail' | 'request'>;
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

  /**
   * Marks the account as verified and unlocks it. Skips a contested account (a sign-up that replaced another), because
   * its password may be an attacker's. The reset verifies such an account later, after replacing the password.
   * @returns false if the account no longer exists
   */
  const verifyAndUnlock = async (account: SealedAccountRecord): Promise<boolean> => {
    if (isContested(account)) return true;
    const events = verificationEvents(account, now());
    return (await store.markVerified(account, { unlock: true, events })) !== 'unknown-account';
  };

  /** Exchanges a forgot token, whose emailed code was correct, for a reset token. */
  const exchangeToken = async (
    { token, account: owner }: LiveToken<OneTimeTokenRecord>,
    { typedEmail, request }: Pick<MailRequest, 'request'> & { typedEmail: string | null },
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
    if (!hasTotp && !(await verifyAndUnlock(account))) return { outcome: 'invalid-token' };
    if (!(await store.takeOneTimeToken(KIND, token.storedId, { deadAt: now() }))) return { outcome: 'invalid-token' };
    const accountResetToken = await issuePasswordSetToken(context, owner, { kind: 'accountResetToken', typedEmail });
    if (!hasTotp && !isInvited(account)) await notifyOwner(context, 'password-reset', account, { request });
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
      return exchangeToken(auth, { typedEmail: payload.typedEmail, request });
    },
  };
}
