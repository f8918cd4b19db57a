/** Commands that start a password reset with an emailed OTP. The reset then continues in `password-forgot.ts`. */

import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import { findForgotToken } from '../../../storage/forgot-token-lookup.ts';
import { auditAccount } from '../command-audit.ts';
import { sameCode } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { decryptTokenAndCode } from './new-tokens.ts';
import { createPasswordForgot } from './password-forgot.ts';

export function createPasswordOtp(context: CommandContext): Pick<AccountWriter, 'sendForgotOtp' | 'checkForgotOtp'> {
  const { store, keyring, now } = context;
  const { sendForgotCode } = createPasswordForgot(context);
  return {
    sendForgotOtp: async (input) => {
      const mail = { ...input.mail, showsOtp: true };
      const { outcome } = await sendForgotCode({ ...input, mail });
      return { outcome };
    },

    checkForgotOtp: async ({ code, ...lookup }) => {
      const found = await findForgotToken(store, { ...lookup, now: now() });
      if (found === undefined) return { outcome: 'invalid-token' };
      const { uid, email } = found.account;
      auditAccount(uid);
      const emailed = decryptTokenAndCode(found.token, keyring);
      // The token alone proves nothing, because `sendForgotCode` gives one to any caller.
      if (!sameCode(emailed.code, code)) return { outcome: 'wrong-code' };
      return { outcome: 'correct', uid, typedEmail: found.token.typedEmail ?? email };
    },
  };
}
