/** Assembles the dbwriter's account commands from the modules in this directory. */

import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import { createAccountLifecycle } from './account-lifecycle.ts';
import type { CommandContext } from './context.ts';
import { createDeviceCommands } from './device-commands.ts';
import { createDevices } from './devices.ts';
import { changeEmail } from './email-change.ts';
import { sendEmailCodes } from './email-codes.ts';
import { createEmailVerification } from './email-verification.ts';
import { createOauth } from './oauth.ts';
import { createPasswordForgot } from './password-forgot.ts';
import { createPasswordOtp } from './password-otp.ts';
import { createPasswordSet } from './password-set.ts';
import { createRecoveryKeyCommands } from './recovery-key.ts';
import { createSecondFactor } from './second-factor.ts';
import { createSessions } from './sessions.ts';
import { createSyncDataCommands } from './sync-data.ts';

/**
 * Creates all account commands. They throw StoreUnavailable, or CommandRefused for input that this environment forbids.
 */
export function createCommands(context: CommandContext): AccountWriter {
  const { limits } = context;
  return {
    ...createAccountLifecycle(context),
    ...createEmailVerification(context),
    ...createPasswordSet(context),
    ...createPasswordForgot(context),
    ...createPasswordOtp(context),
    ...createSessions(context),
    ...createSecondFactor(context),
    ...createRecoveryKeyCommands(context),
    ...createDevices(context),
    ...createDeviceCommands(context),
    ...createOauth(context),
    ...createSyncDataCommands(context),
    sendEmailCodes: (input) => sendEmailCodes(context, input),
    changeEmail: (input) => changeEmail(context, input),
    checkLimit: (input) => limits.check(input),
    ban: async (input) => {
      await limits.ban(input);
      return { outcome: 'banned' };
    },
  };
}
