/** Routes that change a password, or reset a forgotten one. */

import * as z from 'zod';
import type { CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import { ttlSeconds } from '../../../domain/accounts/lifetimes.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import { devicesToNotify, notifyDevices } from '../device-notices.ts';
import { mailFailedAt, mailFailure } from '../mail-failures.ts';
import { hashNewPassword, PASSWORD_ERRORS, withPassword } from '../passwords.ts';
import { defineRoute, invalidParameter, missingParameter, type Route } from '../route.ts';
import { accepted } from '../security-errors.ts';
import type { WebheadService } from '../service.ts';
import {
  emailAddress,
  hex,
  KEY_STRETCHING_V2_FIELDS,
  keysQuery,
  mailFields,
  serviceQuery,
  unsupported,
} from '../values.ts';

/** The length of the emailed code, before hex encoding. */
const CODE_BYTES = 16;
const RETRY_AFTER_SECONDS = 30;

const passwordSetResponse = z.object({
  uid: z.string().optional(),
  sessionToken: z.string().optional(),
  verified: z.boolean().optional(),
  authAt: z.int().optional(),
  keyFetchToken: z.string().optional(),
});

const saltingEmail = emailAddress
  .optional()
  .describe(
    'The address as typed, which was used to derive authPW. Sign-in with that spelling works even if this is omitted.',
  );

const forgotResponse = {
  passwordForgotToken: z.string(),
  ttl: z.int().nonnegative(),
  codeLength: z.int(),
  tries: z.int().nonnegative(),
  ...mailFailedAt,
};

export function passwordRoutes(service: WebheadService): readonly Route[] {
  return [
    startChange(service),
    finishChange(service),
    sendForgotCode(service),
    resendForgotCode(service),
    verifyForgotCode(service),
    forgotStatus(service),
    resetAccount(service),
  ];
}

function startChange(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/password/change/start',
    summary:
      'Starts a password change by verifying the old password. With two-step authentication, a session is required.',
    authentication: 'optionalSessionToken',
    ignoresInvalidToken: true,
    body: z.object({ email: emailAddress, oldAuthPW: hex(64) }),
    response: z.object({ keyFetchToken: z.string(), passwordChangeToken: z.string(), verified: z.boolean() }),
    errors: [...PASSWORD_ERRORS, 'TOO_MANY_REQUESTS'],
    handle: async ({ auth, proof, body: { email, oldAuthPW }, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      await service.limiter.check({ action: 'passwordChange', clientAddress: context.clientAddress, email });
      const { result } = await withPassword(
        service,
        { email, authPW: oldAuthPW, signal, requester: context },
        (credentials) =>
          service.writer.startPasswordChange({ ...credentials, ...(auth && { proof }), request: context }),
      );
      const { keyFetchToken, passwordChangeToken, verified } = result;
      return { keyFetchToken, passwordChangeToken, verified };
    },
  });
}

function finishChange(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/password/change/finish',
    summary:
      'Sets the new password and preserves the keys. If a session token id is sent, the response includes a new session. With two-step authentication, that id is required.',
    authentication: 'passwordChangeToken',
    query: z.object({ keys: keysQuery }),
    body: z.object({
      authPW: hex(64),
      wrapKb: hex(64),
      sessionToken: hex(64).optional(),
      email: saltingEmail,
      ...unsupported(...KEY_STRETCHING_V2_FIELDS),
    }),
    response: passwordSetResponse,
    errors: ['TOO_MANY_REQUESTS', 'SECOND_FACTOR_REQUIRED'],
    handle: async ({ auth: { account }, body, query, proof, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      const { authPW, wrapKb, sessionToken, email: typedEmail } = body;
      requireAccountEmail(account, typedEmail);
      const devices = devicesToNotify(service, account);
      const password = await hashNewPassword(service, { authPW, signal, requester: context });
      const wantsSession = sessionToken !== undefined;
      const result = await service.writer.finishPasswordChange({
        proof,
        password,
        wrapKb,
        sessionTokenId: sessionToken,
        wantsSession,
        wantsKeys: wantsSession && query.keys,
        typedEmail,
        request: context,
      });
      const actingSessionId = sessionToken === undefined ? undefined : storedTokenId(sessionToken);
      if (result.outcome === 'password-set')
        notifyDevices(service, devices, { event: 'password_changed', actingSessionId });
      return passwordSetBody(result);
    },
  });
}

function resetAccount(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/reset',
    summary:
      'Resets the password, after verification of an emailed code and of the second factor, if any. Replaces kB, unless `recoveryKeyId` and `wrapKb` are given.',
    authentication: 'accountResetToken',
    signedPayload: true,
    query: z.object({ keys: keysQuery }),
    body: z.object({
      authPW: hex(64),
      sessionToken: z.boolean().optional(),
      email: saltingEmail,
      recoveryKeyId: hex(32).optional(),
      wrapKb: hex(64).optional(),
      ...unsupported(...KEY_STRETCHING_V2_FIELDS),
    }),
    response: passwordSetResponse,
    errors: ['TOO_MANY_REQUESTS', 'SECOND_FACTOR_REQUIRED', 'RECOVERY_KEY_NOT_FOUND', 'INCORRECT_RECOVERY_KEY'],
    handle: async ({ auth: { account }, body, query, proof, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      const { authPW, sessionToken: wantsSession = false, email: typedEmail, recoveryKeyId, wrapKb } = body;
      const recovery = recoveryKeyId && wrapKb ? { recoveryKeyId, wrapKb } : undefined;
      if (!recovery && (recoveryKeyId || wrapKb)) throw missingParameter(wrapKb ? 'recoveryKeyId' : 'wrapKb');
      if (query.keys && !wantsSession) throw missingParameter('sessionToken');
      requireAccountEmail(account, typedEmail);
      const devices = devicesToNotify(service, account);
      const password = await hashNewPassword(service, { authPW, signal, requester: context });
      const input = { proof, password, recovery, wantsSession, wantsKeys: query.keys, typedEmail, request: context };
      const result = await service.writer.resetAccount(input);
      if (result.outcome === 'password-set') notifyDevices(service, devices, { event: 'password_reset' });
      return passwordSetBody(result);
    },
  });
}

/**
 * Rejects an email address that is not the account's. The client salts the new password with this address, so a wrong
 * address would set a password that never works at sign-in.
 */
function requireAccountEmail(account: { readonly email: string }, typedEmail: string | undefined): void {
  if (typedEmail !== undefined && normalizeEmail(typedEmail) !== normalizeEmail(account.email))
    throw invalidParameter('email');
}

function passwordSetBody(result: CommandOutcome<'resetAccount'>): z.infer<typeof passwordSetResponse> {
  const { uid, verified, session } = accepted(result);
  return session === undefined ? {} : { uid, verified, ...session };
}

function sendForgotCode(service: WebheadService): Route {
  const { reader, writer, limiter } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/password/forgot/send_code',
    summary: 'Emails a password reset code, and reports whether the previous email failed.',
    authentication: 'none',
    query: serviceQuery,
    body: z.object({ email: emailAddress, ...mailFields(service.redirectDomain) }),
    response: z.object(forgotResponse),
    errors: ['UNKNOWN_ACCOUNT', 'TOO_MANY_REQUESTS'],
    handle: async ({ body: { email, ...mail }, query, context }) => {
      await limiter.check({ action: 'passwordForgotSendCode', clientAddress: context.clientAddress, email });
      // Look up the account first, so that unknown addresses cost no write.
      const account = await findAccountByAddress(reader, email, context);
      if (account === undefined) throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      // Read the status before the new email replaces it.
      const lastFailure = await mailFailure(service, { uid: account.uid, kind: 'reset-password' });
      const sent = await writer.sendForgotCode({ email, mail: { ...query, ...mail }, request: context });
      switch (sent.outcome) {
        case 'sent': {
          const { passwordForgotToken, ttlSeconds: ttl, tries } = sent;
          return { passwordForgotToken, ttl, codeLength: CODE_BYTES, tries, ...lastFailure };
        }
        case 'mail-unavailable':
          throw serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
        case 'unknown-account':
          throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
      }
    },
  });
}

function resendForgotCode(service: WebheadService): Route {
  const { writer, limiter } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/password/forgot/resend_code',
    summary:
      'Resends the code, or issues a new token and code after 30 minutes. Reports whether the previous email failed.',
    authentication: 'passwordForgotToken',
    query: serviceQuery,
    body: z.object({ email: emailAddress.optional(), ...mailFields(service.redirectDomain) }),
    response: z.object(forgotResponse),
    errors: ['TOO_MANY_REQUESTS'],
    handle: async ({ auth: { account }, body: { email: _ignored, ...mail }, query, proof, context }) => {
      const { clientAddress } = context;
      await limiter.check({ action: 'passwordForgotResendCode', clientAddress, email: account.email });
      const lastFailure = await mailFailure(service, { uid: account.uid, kind: 'reset-password' });
      const sent = await writer.resendForgotCode({ proof, mail: { ...query, ...mail }, request: context });
      switch (sent.outcome) {
        case 'sent':
          return {
            passwordForgotToken: sent.passwordForgotToken,
            ttl: sent.ttlSeconds,
            codeLength: CODE_BYTES,
            tries: sent.tries,
            ...lastFailure,
          };
        case 'mail-unavailable':
          throw serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

function verifyForgotCode({ writer }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/password/forgot/verify_code',
    summary: 'Exchanges the emailed code for an account reset token.',
    authentication: 'passwordForgotToken',
    query: z.object({
      keep: z
        .enum(['true', 'false'])
        .optional()
        .describe('Keeps the code of a verified account valid until the password is set, at the cost of one try.'),
    }),
    body: z.object({
      code: hex(32),
      accountResetWithRecoveryKey: z.boolean().optional().describe('Ignored: the owner is always notified.'),
    }),
    response: z.object({
      accountResetToken: z.string(),
      email: z.string().describe('the address from which to derive authPW'),
      hasTotp: z.boolean().optional().describe('the token must pass /v1/totp/verify first'),
      hasRecoveryKey: z.boolean().optional(),
    }),
    errors: ['ACCOUNT_SUSPENDED', 'INVALID_VERIFICATION_CODE'],
    handle: async ({ auth: { account }, body: { code }, proof, context }) => {
      const verified = await writer.verifyForgotCode({ proof, code, notify: true, request: context });
      switch (verified.outcome) {
        case 'verified': {
          const { accountResetToken, hasTotp, hasRecoveryKey } = verified;
          return { accountResetToken, email: account.email, hasTotp, hasRecoveryKey };
        }
        case 'suspended':
          throw serviceError('ACCOUNT_SUSPENDED');
        case 'wrong-code': {
          const { tries, ttlSeconds: ttl } = verified;
          throw serviceError('INVALID_VERIFICATION_CODE', { extras: { tries, ttl } });
        }
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

function forgotStatus(service: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/password/forgot/status',
    summary: "Returns the code's remaining tries and lifetime in seconds, and whether its email failed.",
    authentication: 'passwordForgotToken',
    response: z.object({ tries: z.int(), ttl: z.int(), ...mailFailedAt }),
    errors: [],
    handle: async ({ auth: { token, account } }) => ({
      tries: token.triesLeft,
      ttl: ttlSeconds('passwordForgotToken', token, service.now()),
      ...(await mailFailure(service, { uid: account.uid, kind: 'reset-password' })),
    }),
  });
}
