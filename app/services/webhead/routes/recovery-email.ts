/** Routes for email verification and its status, which is the most frequently polled route. */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { isPending } from '../../../storage/live-tokens.ts';
import { mailFailedAt, mailFailure } from '../mail-failures.ts';
import { defineRoute, emptyResponse, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { hex, mailFields, serviceQuery } from '../values.ts';
import { emailLinkUid } from './account-lock.ts';

const RETRY_AFTER_SECONDS = 30;

export function recoveryEmailRoutes(service: WebheadService): readonly Route[] {
  return [emailStatus(service), resendCode(service), verifyCode(service)];
}

function emailStatus(service: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/recovery_email/status',
    summary: 'Returns the email address and whether it is verified.',
    authentication: 'sessionOrPending',
    response: z.object({
      email: z.string(),
      verified: z.boolean(),
      emailVerified: z.boolean(),
      sessionVerified: z.boolean(),
      ...mailFailedAt,
    }),
    errors: [],
    handle: async ({ auth, proof, context }) => {
      const { token, account } = auth;
      const { uid, email, verified } = account;
      if (isPending(token)) return { email, verified: false, emailVerified: verified, sessionVerified: false };
      service.toucher.touch({ token, account, proof, context });
      const failure = verified ? {} : await mailFailure(service, { uid, kind: 'verify-email' });
      return { email, verified, emailVerified: verified, sessionVerified: verified, ...failure };
    },
  });
}

function resendCode(service: WebheadService): Route {
  const { writer, limiter, redirectDomain } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/recovery_email/resend_code',
    summary:
      'Resends the verification code if the address is unverified, and reports whether the previous email failed.',
    authentication: 'sessionToken',
    query: serviceQuery,
    body: z.object(mailFields(redirectDomain)),
    response: z.object(mailFailedAt),
    errors: ['TOO_MANY_REQUESTS'],
    handle: async ({ auth: { account }, proof, body, query, context }) => {
      const { clientAddress } = context;
      await limiter.check({ action: 'recoveryEmailResendCode', clientAddress, email: account.email });
      // Read the status before the new email replaces it.
      const lastFailure = account.verified
        ? {}
        : await mailFailure(service, { uid: account.uid, kind: 'verify-email' });
      const { outcome } = await writer.resendVerifyCode({ proof, mail: { ...query, ...body }, request: context });
      switch (outcome) {
        case 'done':
          return lastFailure;
        case 'mail-unavailable':
          throw serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

function verifyCode({ reader, writer, push, log }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/recovery_email/verify_code',
    summary:
      'Verifies the address with the emailed code. If the address was signed up with several passwords, a session is also required: without one, error 105 includes `sessionRequired` and `email`.',
    authentication: 'optionalSessionToken',
    ignoresInvalidToken: true,
    body: z.object({ uid: emailLinkUid, code: hex(32) }),
    response: emptyResponse,
    errors: ['UNKNOWN_ACCOUNT', 'INVALID_VERIFICATION_CODE'],
    handle: async ({ auth, proof, body: { uid, code }, context }) => {
      const result = await writer.verifyEmail({ uid, code, ...(auth && { proof }), request: context });
      switch (result.outcome) {
        case 'session-required':
          throw serviceError('INVALID_VERIFICATION_CODE', {
            message:
              'This address was signed up more than once: sign in and send the code with that session, or reset the password',
            extras: { sessionRequired: true, email: result.email },
          });
        case 'verified':
          // Not awaited: the address is verified, whether or not devices are notified.
          reader
            .accountByUid(uid, context)
            .then((account) => (account === undefined ? [] : reader.devicesOf(account)))
            .then((devices) => push.ping(devices.map(({ device }) => device)))
            .catch((error: unknown) =>
              log.warn({ err: error, uid }, 'devices were not notified that the address is verified'),
            );
          return {};
        case 'already-verified':
          return {};
        case 'wrong-code':
          throw serviceError('INVALID_VERIFICATION_CODE');
        case 'unknown-account':
          throw serviceError('UNKNOWN_ACCOUNT');
      }
    },
  });
}
