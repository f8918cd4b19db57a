/** Commands that verify an email address and that lock or unlock an account. */

import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import { isContested } from '../../../domain/accounts/sign-up-marks.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import { verifiedEvent } from './account-events.ts';
import { authenticatePassword, decryptCode, lockAccount, readAccountWithSecrets, sameCode } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { authenticateSession } from './proofs.ts';
import { tryQueueEmail } from './queue-mail.ts';

const UID = /^[0-9a-f]{32}$/;

type VerificationCommands = Pick<
  AccountWriter,
  'verifyEmail' | 'resendVerifyCode' | 'lockAccount' | 'sendUnlockCode' | 'unlockAccount'
>;

export function createEmailVerification(context: CommandContext): VerificationCommands {
  const { store, keyring, now } = context;

  const findAccount = async (uid: string, requester: Requester): Promise<SealedAccountRecord | undefined> =>
    UID.test(uid) ? store.sealedAccountByUid(uid, requester) : undefined;

  const decryptUnlockCode = ({ uid, lockedAt, sealedUnlockCode }: SealedAccountRecord): string | undefined =>
    lockedAt === null || sealedUnlockCode === null
      ? undefined
      : decryptCode(sealedUnlockCode, `unlock-code:${uid}`, keyring);

  /**
   * Finds a locked account. If the local row is unlocked or has a different code, it may be stale, so it is re-read
   * from all regions.
   */
  const findLocked = async (
    uid: string,
    requester: Requester,
    isExpectedCode = (_unlockCode: string) => true,
  ): Promise<SealedAccountRecord | undefined> => {
    const account = await findAccount(uid, requester);
    const unlockCode = account === undefined ? undefined : decryptUnlockCode(account);
    if (account === undefined || (unlockCode !== undefined && isExpectedCode(unlockCode))) return account;
    return store.confirmedAccount(account, requester);
  };

  return {
    verifyEmail: async ({ uid, code, proof, request }) => {
      const account = await findAccount(uid, request);
      if (account === undefined) return { outcome: 'unknown-account' };
      if (account.verified) return { outcome: 'already-verified' };
      if (!sameCode(decryptCode(account.sealedEmailCode, `email-code:${uid}`, keyring), code))
        return { outcome: 'wrong-code' };
      // A contested account replaced a sign-up with a different password, so it may be an attacker's. Require a
      // session as evidence that the user knows the password.
      if (isContested(account)) {
        const auth = proof && (await authenticateSession(context, 'verifyEmail', { proof, request }));
        if (auth?.account.uid !== uid) return { outcome: 'session-required', email: account.email };
      }
      const outcome = await store.markVerified(account, { unlock: false, events: [verifiedEvent(account, now())] });
      if (outcome === 'verified') {
        const acceptLanguage = request.acceptLanguage ?? account.locale ?? undefined;
        const mail = { kind: 'email-verified', to: account.email, context: { acceptLanguage } } as const;
        await tryQueueEmail(context, mail, { account });
      }
      return { outcome };
    },

    resendVerifyCode: async ({ proof, mail, request }) => {
      const auth = await authenticateSession(context, 'resendVerifyCode', { proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const account = await readAccountWithSecrets(context, auth.account, request);
      if (account === undefined) return { outcome: 'invalid-token' };
      if (account.verified) return { outcome: 'done' };
      const { uid, email, sealedEmailCode } = account;
      const code = decryptCode(sealedEmailCode, `email-code:${uid}`, keyring);
      const mailContext = { ...mail, acceptLanguage: request.acceptLanguage ?? undefined };
      const verifyMail = { kind: 'verify-email', to: email, uid, code, context: mailContext } as const;
      return { outcome: (await tryQueueEmail(context, verifyMail, { account })) ? 'done' : 'mail-unavailable' };
    },

    lockAccount: async (input) => {
      if (!context.development) return { outcome: 'not-in-production' };
      const auth = await authenticatePassword(context, input);
      if (auth.outcome !== 'correct-password') return auth;
      const { outcome } = await lockAccount(context, auth.account);
      return { outcome: outcome === 'unknown-account' ? outcome : 'locked' };
    },

    sendUnlockCode: async ({ uid, mail, request }) => {
      const account = await findLocked(uid, request);
      if (account === undefined) return { outcome: 'unknown-account' };
      const code = decryptUnlockCode(account);
      if (code === undefined) return { outcome: 'not-locked' };
      const mailContext = { ...mail, acceptLanguage: request.acceptLanguage ?? undefined };
      const unlockMail = { kind: 'unlock-account', to: account.email, uid, code, context: mailContext } as const;
      return { outcome: (await tryQueueEmail(context, unlockMail, { account })) ? 'sent' : 'mail-unavailable' };
    },

    unlockAccount: async ({ uid, code, request }) => {
      const account = await findLocked(uid, request, (unlockCode) => sameCode(unlockCode, code));
      if (account === undefined) return { outcome: 'unknown-account' };
      const unlockCode = decryptUnlockCode(account);
      if (unlockCode === undefined) return { outcome: 'not-locked' };
      if (!sameCode(unlockCode, code)) return { outcome: 'wrong-code' };
      await context.limits.recordRecovery({ clientAddress: request.clientAddress, email: account.email });
      await store.unlockAccount(account);
      return { outcome: 'unlocked' };
    },
  };
}
