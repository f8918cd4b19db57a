/** Routes that show and change an account's two-step authentication, backup codes and recovery key. */

import { encodeQR } from 'qr';
import * as z from 'zod';
import type { HawkProof, RequestContext } from '../../../dbwriter-protocol/values.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import { defineRoute, emptyResponse, type Route } from '../route.ts';
import { accepted } from '../security-errors.ts';
import type { WebheadService } from '../service.ts';
import { hex, unsupported } from '../values.ts';

/** A change needs a session that signed in within 10 minutes, with the second factor if the account has one. */
const CHANGE = {
  method: 'POST',
  authentication: 'sessionToken',
  errors: ['STALE_SIGN_IN', 'UNVERIFIED_ACCOUNT', 'FEATURE_NOT_ENABLED', 'TOO_MANY_REQUESTS'],
} as const;

/** Keeps the QR code small enough to scan. */
const LABEL_CHARACTERS_MAX = 64;

export function securitySettingsRoutes(service: WebheadService): readonly Route[] {
  return [...statusRoutes(service), ...totpRoutes(service), ...recoveryKeyRoutes(service)];
}

/** Applies the rate limit. @returns the input that all commands here share */
async function admit(
  { limiter }: WebheadService,
  { auth, proof, context }: { auth: LiveToken<unknown>; proof: HawkProof; context: RequestContext },
): Promise<{ proof: HawkProof; request: RequestContext }> {
  await limiter.check({ action: 'changeSecurity', clientAddress: context.clientAddress, email: auth.account.email });
  return { proof, request: context };
}

function statusRoutes({ writer }: WebheadService): readonly Route[] {
  return [
    defineRoute({
      method: 'GET',
      path: '/v1/account/security',
      summary: "Returns the state of the account's two-step authentication and recovery key.",
      authentication: 'sessionToken',
      response: z.object({
        isEnabled: z.boolean().describe('false until the operator has enabled these features'),
        hasTotp: z.boolean(),
        backupCodes: z.int().describe('unused codes'),
        hasRecoveryKey: z.boolean(),
      }),
      errors: [],
      handle: async ({ proof, context }) => {
        const { outcome: _done, ...status } = accepted(await writer.securityStatus({ proof, request: context }));
        return status;
      },
    }),
    defineRoute({
      method: 'GET',
      path: '/v1/totp/exists',
      summary: 'Checks whether two-step authentication is on.',
      authentication: 'sessionOrPending',
      response: z.object({ exists: z.boolean(), verified: z.boolean() }),
      errors: [],
      handle: async ({ proof, context }) => {
        const { hasTotp } = accepted(await writer.securityStatus({ proof, request: context }));
        return { exists: hasTotp, verified: hasTotp };
      },
    }),
  ];
}

function totpRoutes(service: WebheadService): readonly Route[] {
  const { writer, publicUrl } = service;
  return [
    defineRoute({
      ...CHANGE,
      path: '/v1/totp/create',
      summary:
        'Creates a TOTP secret. Two-step authentication starts when this session sends a correct code to /v1/session/verify/totp, within an hour. Both requests get 503 unless every serving region can enforce it. After a 503 for the code, /v1/account/security shows whether it is on, and the code can be sent again.',
      response: z.object({ secret: z.string().describe('base32'), qrCodeUrl: z.string().describe('a data URL') }),
      errors: [...CHANGE.errors, 'TOTP_EXISTS'],
      handle: async (request) => {
        const { secret } = accepted(await writer.createTotp(await admit(service, request)));
        const issuer = encodeURIComponent(new URL(publicUrl).hostname);
        const label = encodeURIComponent(request.auth.account.email.slice(0, LABEL_CHARACTERS_MAX).toWellFormed());
        const uri = `otpauth://totp/${issuer}:${label}?secret=${secret}&issuer=${issuer}`;
        return { secret, qrCodeUrl: encodeQR(uri, 'data-url', { border: 4, scale: 4 }) };
      },
    }),
    defineRoute({
      ...CHANGE,
      path: '/v1/totp/destroy',
      summary: 'Turns two-step authentication off, and deletes the backup codes.',
      response: emptyResponse,
      handle: async (request) => {
        accepted(await writer.destroyTotp(await admit(service, request)));
        return {};
      },
    }),
    defineRoute({
      ...CHANGE,
      path: '/v1/recoveryCodes',
      summary: 'Replaces the backup codes with eight new ones.',
      body: z.object(unsupported('recoveryCodes')),
      response: z.object({ recoveryCodes: z.array(z.string()) }),
      errors: [...CHANGE.errors, 'TOTP_NOT_FOUND'],
      handle: async (request) => ({
        recoveryCodes: accepted(await writer.replaceBackupCodes(await admit(service, request))).codes,
      }),
    }),
  ];
}

function recoveryKeyRoutes(service: WebheadService): readonly Route[] {
  const { writer } = service;
  return [
    defineRoute({
      ...CHANGE,
      path: '/v1/recoveryKey',
      summary: 'Stores kB, encrypted with a recovery key. Replaces any earlier key.',
      signedPayload: true,
      body: z.object({ recoveryKeyId: hex(32), recoveryData: hex(64) }),
      response: emptyResponse,
      handle: async (request) => {
        accepted(await writer.createRecoveryKey({ ...request.body, ...(await admit(service, request)) }));
        return {};
      },
    }),
    defineRoute({
      ...CHANGE,
      path: '/v1/recoveryKey/destroy',
      summary: 'Removes the recovery key.',
      response: emptyResponse,
      handle: async (request) => {
        accepted(await writer.destroyRecoveryKey(await admit(service, request)));
        return {};
      },
    }),
    defineRoute({
      method: 'POST',
      path: '/v1/recoveryKey/data',
      summary: 'Returns the encrypted kB during a password reset.',
      authentication: 'accountResetToken',
      body: z.object({ recoveryKeyId: hex(32) }),
      response: z.object({ recoveryData: z.string() }),
      errors: ['SECOND_FACTOR_REQUIRED', 'RECOVERY_KEY_NOT_FOUND', 'INCORRECT_RECOVERY_KEY'],
      handle: async ({ body, proof, context }) => ({
        recoveryData: accepted(await writer.readRecoveryData({ ...body, proof, request: context })).recoveryData,
      }),
    }),
  ];
}
