/** Routes that start a password reset with an emailed one-time password (OTP), as PyFxA does. */

import * as z from 'zod';
import { parseResetOtp } from '../../../domain/accounts/reset-otp.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import { findForgotToken } from '../../../storage/forgot-token-lookup.ts';
import { mailFailedAt, mailFailure } from '../mail-failures.ts';
import { defineRoute, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { emailAddress, mailFields } from '../values.ts';

const RETRY_AFTER_SECONDS = 30;
/** Enough for the longest link in an email. */
const PASTED_CHARACTERS_MAX = 4096;
const CODE_FORMAT = 'the 96 hex characters from the email, or a whole reset link';

export function passwordOtpRoutes(service: WebheadService): readonly Route[] {
  return [sendOtp(service), verifyOtp(service)];
}

function sendOtp(service: WebheadService): Route {
  const { reader, writer, limiter } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/password/forgot/send_otp',
    summary: 'Emails a password reset link and a code for verify_otp. Shares its rate limits with send_code.',
    authentication: 'none',
    body: z.object({ email: emailAddress, ...mailFields(service.redirectDomain) }),
    response: z.object(mailFailedAt),
    errors: ['UNKNOWN_ACCOUNT', 'TOO_MANY_REQUESTS'],
    handle: async ({ body: { email, ...mail }, context }) => {
      await limiter.check({ action: 'passwordForgotSendCode', clientAddress: context.clientAddress, email });
      const account = await findAccountByAddress(reader, email, context);
      if (account === undefined) throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      const lastFailure = await mailFailure(service, { uid: account.uid, kind: 'reset-password' });
      const { outcome } = await writer.sendForgotOtp({ email, mail, request: context });
      switch (outcome) {
        case 'sent':
          return lastFailure;
        case 'mail-unavailable':
          throw serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
        case 'unknown-account':
          throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      }
    },
  });
}

function verifyOtp({ reader, writer, now }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/password/forgot/verify_otp',
    summary: 'Checks the emailed code without consuming it, and returns the token and code for verify_code.',
    authentication: 'none',
    body: z.object({ email: emailAddress, code: z.string().max(PASTED_CHARACTERS_MAX).describe(CODE_FORMAT) }),
    response: z.object({
      token: z.string().describe('a password forgot token'),
      code: z.string(),
      uid: z.string(),
      emailToHashWith: z.string().describe('the address with which to derive the new authPW'),
    }),
    errors: ['INVALID_VERIFICATION_CODE'],
    handle: async ({ body: { email, code }, context }) => {
      const otp = parseResetOtp(code);
      if (otp === undefined)
        throw serviceError('INVALID_VERIFICATION_CODE', {
          message: `Invalid verification code: expected ${CODE_FORMAT}; got ${code.length} characters`,
        });
      const input = { ...otp, email, request: context };
      // As on authenticated routes, an unknown token never reaches a dbwriter.
      const found = await findForgotToken(reader, { ...input, now: now() });
      const checked = found && (await writer.checkForgotOtp(input));
      // One error for all causes, so that the response does not reveal whether the address has an account.
      if (checked?.outcome !== 'correct') throw serviceError('INVALID_VERIFICATION_CODE');
      return { ...otp, uid: checked.uid, emailToHashWith: checked.typedEmail };
    },
  });
}
