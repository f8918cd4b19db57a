/** Commands that create, verify, lock and delete accounts. */

import * as z from 'zod';
import {
  deviceDescription,
  email,
  ending,
  hawkProof,
  hexBytes,
  mailContext,
  newSession,
  passwordInput,
  passwordRefusals,
  requestContext,
  stretchedPassword,
  TYPED,
  uid,
} from './values.ts';

export const accountCommands = {
  /**
   * Creates an account and its first session, replacing any unverified account with the same email. Sends the
   * verification code in the background.
   */
  createAccount: {
    input: z.strictObject({
      email,
      password: stretchedPassword,
      /** Rejected in production. */
      preVerified: z.boolean(),
      /** Backdates the session, in epoch ms. Rejected in production. */
      sessionCreatedAt: z.int().nonnegative().optional(),
      wantsKeys: z.boolean(),
      mail: mailContext,
      device: deviceDescription.optional(),
      request: requestContext,
    }),
    outcome: z.discriminatedUnion('outcome', [
      ending('created', { uid, verified: z.boolean(), session: newSession, deviceId: hexBytes(16).optional() }),
      ending('email-taken', {}),
    ]),
  },
  /** Verifies the email address with the emailed code, and sends a notification to the user. */
  verifyEmail: {
    input: z.strictObject({
      uid: z.string().max(32),
      code: hexBytes(16),
      proof: hawkProof.optional(),
      request: requestContext,
    }),
    newer: ['proof'],
    outcome: z.discriminatedUnion('outcome', [
      ending('verified', {}),
      /** The account is contested, and `proof` is not from one of its sessions. */
      ending('session-required', { email }),
      ending('already-verified', {}),
      ending('wrong-code', {}),
      ending('unknown-account', {}),
    ]),
  },
  /** Resends the verification code. The outcome does not reveal whether an email was sent. */
  resendVerifyCode: {
    input: z.strictObject({ proof: hawkProof, mail: mailContext, request: requestContext }),
    outcome: z.discriminatedUnion('outcome', [
      ending('done', {}),
      ending('mail-unavailable', {}),
      ending('invalid-token', {}),
    ]),
  },
  destroyAccount: {
    input: z.strictObject({ ...passwordInput, request: requestContext }),
    newer: TYPED,
    outcome: z.discriminatedUnion('outcome', [
      ending('destroyed', {}),
      ending('contested', {}),
      ending('locked', {}),
      ...passwordRefusals,
    ]),
  },
  /** Development only: locks an account as many wrong passwords would. */
  lockAccount: {
    input: z.strictObject({ ...passwordInput, request: requestContext }),
    newer: TYPED,
    outcome: z.discriminatedUnion('outcome', [
      ending('locked', {}),
      ...passwordRefusals,
      ending('not-in-production', {}),
    ]),
  },
  /** Emails the unlock code. */
  sendUnlockCode: {
    input: z.strictObject({ uid, mail: mailContext, request: requestContext }),
    outcome: z.discriminatedUnion('outcome', [
      ending('sent', {}),
      ending('not-locked', {}),
      ending('mail-unavailable', {}),
      ending('unknown-account', {}),
    ]),
  },
  unlockAccount: {
    input: z.strictObject({ uid: z.string().max(32), code: hexBytes(16), request: requestContext }),
    outcome: z.discriminatedUnion('outcome', [
      ending('unlocked', {}),
      ending('not-locked', {}),
      ending('wrong-code', {}),
      ending('unknown-account', {}),
    ]),
  },
} as const;
