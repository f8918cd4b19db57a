/** Schemas of the dbwriter commands for rate limits and bans. */

import * as z from 'zod';
import { email, outcomeSchema } from './values.ts';

/** The client actions that rate limits distinguish. */
const LIMITED_ACTIONS = [
  'accountCreate',
  'accountLogin',
  'accountDestroy',
  'passwordChange',
  'accountStatusCheck',
  'accountLock',
  'accountUnlockResendCode',
  'recoveryEmailResendCode',
  'passwordForgotSendCode',
  'passwordForgotResendCode',
  'createAuthorizationCode',
  'sendDeviceCommand',
  'notifyDevices',
  'changeSecurity',
] as const;
export type LimitedAction = (typeof LIMITED_ACTIONS)[number];

export const limitCommands = {
  /** Counts a request and returns whether it is allowed. */
  checkLimit: {
    input: z.strictObject({
      action: z.enum(LIMITED_ACTIONS),
      clientAddress: z.string().max(64),
      email: email.optional(),
    }),
    outcome: z.discriminatedUnion('outcome', [
      outcomeSchema('allowed', {}),
      /**
       * `scope` says whether the IP address, the email address or the pair is blocked, so that the caller can cache the
       * block until it expires.
       */
      outcomeSchema('blocked', {
        retryAfterSeconds: z.int().positive(),
        scope: z.enum(['address', 'email', 'address-and-email']),
      }),
    ]),
  },
  /** Bans an IP address or an email for 24 hours. */
  ban: {
    input: z.strictObject({ clientAddress: z.string().max(64).optional(), email: email.optional() }),
    outcome: z.discriminatedUnion('outcome', [outcomeSchema('banned', {})]),
  },
} as const;
