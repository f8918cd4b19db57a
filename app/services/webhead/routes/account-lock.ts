/** Routes that lock and unlock an account. */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import { mailFailedAt, mailFailure } from '../mail-failures.ts';
import { withPassword } from '../passwords.ts';
import { defineRoute, emptyResponse, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { emailAddress, hex, mailFields, serviceQuery } from '../values.ts';

const RETRY_AFTER_SECONDS = 30;

export function accountLockRoutes(service: WebheadService): readonly Route[] {
  return [...(service.development ? [lock(service)] : []), resendUnlockCode(service), unlock(service)];
}

/** Simulates a lockout for tests. Not registered in production. */
function lock(service: WebheadService): Route {
  const { reader, writer, limiter } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/lock',
    summary: 'Development only: locks an account.',
    authentication: 'none',
    body: z.object({ email: emailAddress, authPW: hex(64) }),
    response: emptyResponse,
    errors: ['UNKNOWN_ACCOUNT', 'INCORRECT_PASSWORD', 'INCORRECT_EMAIL_CASE', 'TOO_MANY_REQUESTS'],
    handle: async ({ body: { email, authPW }, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      await limiter.check({ action: 'accountLock', clientAddress: context.clientAddress, email });
      const account = await findAccountByAddress(reader, email, context);
      if (account !== undefined && account.lockedAt !== null) return {};
      await withPassword(service, { email, authPW, signal, requester: context }, (credentials) =>
        writer
          .lockAccount({ ...credentials, request: context })
          // `withPassword` treats `locked` as an error, but here it means success.
          .then((result) => (result.outcome === 'locked' ? { outcome: 'done' } : result)),
      );
      return {};
    },
  });
}

function resendUnlockCode(service: WebheadService): Route {
  const { reader, writer, limiter, redirectDomain } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/unlock/resend_code',
    summary: 'Emails the unlock code for a locked account, and reports whether the previous email failed.',
    authentication: 'none',
    query: serviceQuery,
    body: z.object({ email: emailAddress, ...mailFields(redirectDomain) }),
    response: z.object(mailFailedAt),
    errors: ['UNKNOWN_ACCOUNT', 'ACCOUNT_NOT_LOCKED', 'TOO_MANY_REQUESTS'],
    handle: async ({ body: { email, ...mail }, query, context }) => {
      await limiter.check({ action: 'accountUnlockResendCode', clientAddress: context.clientAddress, email });
      const account = await findAccountByAddress(reader, email, context);
      if (account === undefined) throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      const { uid } = account;
      // Read the status before the new email replaces it.
      const lastFailure = await mailFailure(service, { uid, kind: 'unlock-account' });
      const { outcome } = await writer.sendUnlockCode({
        uid,
        mail: { ...query, ...mail },
        request: context,
      });
      switch (outcome) {
        case 'sent':
          return lastFailure;
        case 'not-locked':
          throw serviceError('ACCOUNT_NOT_LOCKED', { extras: { email: account.email } });
        case 'mail-unavailable':
          throw serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
        case 'unknown-account':
          throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      }
    },
  });
}

function unlock({ writer }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/unlock/verify_code',
    summary: 'Unlocks an account with the emailed code.',
    authentication: 'none',
    body: z.object({ uid: emailLinkUid, code: hex(32) }),
    response: emptyResponse,
    errors: ['UNKNOWN_ACCOUNT', 'INVALID_VERIFICATION_CODE'],
    handle: async ({ body: { uid, code }, context }) => {
      const { outcome } = await writer.unlockAccount({ uid, code, request: context });
      switch (outcome) {
        case 'unlocked':
        case 'not-locked':
          return {};
        case 'wrong-code':
          throw serviceError('INVALID_VERIFICATION_CODE');
        case 'unknown-account':
          throw serviceError('UNKNOWN_ACCOUNT');
      }
    },
  });
}

/** Links in old emails have shorter uids. These pass validation and are then treated as unknown accounts. */
export const emailLinkUid = z
  .string()
  .max(32)
  .regex(/^(?:[a-fA-F0-9]{2})+$/)
  .transform((value) => value.toLowerCase());
