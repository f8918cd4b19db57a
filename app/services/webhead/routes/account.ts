/** Routes that create, find and delete accounts. */

import * as z from 'zod';
import type { DeviceDescription } from '../../../dbwriter-protocol/values.ts';
import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { deriveToken } from '../../../domain/accounts/tokens.ts';
import { isGranted } from '../../../domain/oauth/scopes.ts';
import { findAccountBeforeSignUp, findAccountByAddress } from '../../../storage/account-lookup.ts';
import type { AccountKey } from '../../../storage/ports.ts';
import { devicesToNotify, notifyDevices } from '../device-notices.ts';
import { hashNewPassword, PASSWORD_ERRORS, withPassword } from '../passwords.ts';
import { defineRoute, emptyResponse, invalidParameter, missingParameter, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import {
  deviceFields,
  emailAddress,
  hex,
  KEY_STRETCHING_V2_FIELDS,
  keysQuery,
  mailFields,
  newEmailAddress,
  reason,
  requirePushKeyPair,
  service as serviceName,
  unsupported,
} from '../values.ts';

const sessionFields = {
  uid: z.string(),
  sessionToken: z.string(),
  authAt: z.int(),
  keyFetchToken: z.string().optional(),
};
/** Fields that newer clients read. */
const verificationFields = {
  verificationMethod: z.enum(['email', 'totp-2fa']).optional(),
  verificationReason: z.enum(['signup', 'login']).optional(),
};
/** The device as the client described it, with its new id. */
const deviceResponse = z.looseObject({ id: z.string(), createdAt: z.int().describe('ms') }).optional();
const UNVERIFIED_FIELDS = { verificationMethod: 'email', verificationReason: 'signup' } as const;
const PENDING_FIELDS = { verified: false, verificationMethod: 'totp-2fa', verificationReason: 'login' } as const;

/** The schema of the device sent with a sign-up or login. */
function deviceInputSchema({ development }: WebheadService) {
  const { capabilities, ...fields } = deviceFields(development);
  return z.object({
    id: hex(32).optional(),
    ...z.object(fields).partial().shape,
    capabilities: capabilities.optional(),
  });
}

type DeviceInput = z.infer<ReturnType<typeof deviceInputSchema>>;

/** Converts a device from the API format to the dbwriter's. Clients may send `capabilities`, but it is not stored. */
export function toDeviceDescription({
  capabilities: _ignored,
  availableCommands,
  ...device
}: DeviceInput): DeviceDescription {
  return {
    ...device,
    ...(availableCommands === undefined ? {} : { availableCommands: JSON.stringify(availableCommands) }),
  };
}

export function accountRoutes(service: WebheadService): readonly Route[] {
  return [
    createAccount(service),
    login(service),
    statusByUid(service),
    statusByEmail(service),
    profile(),
    destroyAccount(service),
  ];
}

function createAccount(service: WebheadService): Route {
  const { writer, limiter, development, now } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/create',
    summary:
      'Creates an account and its first session, and emails a verification code. `preVerifyToken` is always rejected, because no issuer is trusted.',
    authentication: 'none',
    query: z.object({
      keys: keysQuery,
      service: serviceName.optional(),
      ...(development
        ? {
            _createdAt: z
              .string()
              .regex(/^\d{1,15}$/)
              .transform(Number)
              .optional(),
          }
        : {}),
    }) as z.ZodType<{ keys: boolean; service?: string | undefined; _createdAt?: number | undefined }>,
    body: z.object({
      email: newEmailAddress,
      authPW: hex(64),
      // Skipping email verification is allowed only in development.
      preVerified: development ? z.boolean().optional() : z.never().optional(),
      preVerifyToken: z.string().max(2048).optional(),
      ...mailFields(service.redirectDomain),
      device: deviceInputSchema(service).required({ name: true, type: true }).optional(),
      ...unsupported(...KEY_STRETCHING_V2_FIELDS, 'wrapKb'),
    }),
    response: z.object({ ...sessionFields, ...verificationFields, device: deviceResponse }),
    errors: ['ACCOUNT_EXISTS', 'SIGN_UP_CLOSED', 'INVALID_VERIFICATION_CODE', 'TOO_MANY_REQUESTS'],
    handle: async ({ body, query, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      const { email, authPW, device, preVerified = false, redirectTo, resume } = body;
      const backDated = backDatedSession(query._createdAt, now());
      const deviceInput = deviceCommandInput(device);
      await limiter.check({ action: 'accountCreate', clientAddress: context.clientAddress, email });
      // This read may miss an account that another region has just created. The dbwriter checks again.
      const existing = await findAccountBeforeSignUp(service.reader, email, context);
      if (existing?.verified === true) throw serviceError('ACCOUNT_EXISTS', { extras: { email } });
      if (body.preVerifyToken !== undefined) throw serviceError('INVALID_VERIFICATION_CODE');
      const created = await writer.createAccount({
        email,
        password: await hashNewPassword(service, { authPW, signal, requester: context, replaced: existing }),
        preVerified,
        wantsKeys: query.keys,
        mail: { service: body.service ?? query.service, redirectTo, resume },
        request: context,
        ...backDated,
        ...deviceInput,
      });
      if (created.outcome === 'sign-up-closed') throw serviceError('SIGN_UP_CLOSED');
      if (created.outcome === 'email-taken') throw serviceError('ACCOUNT_EXISTS', { extras: { email } });
      const { uid, verified, session } = created;
      const account = { uid, normalizedEmail: existing?.normalizedEmail ?? normalizeEmail(email) };
      return {
        uid,
        ...session,
        ...(verified ? {} : UNVERIFIED_FIELDS),
        ...(await readSessionDevice(service, { account, device, ...session })),
      };
    },
  });
}

/** Backdates a new session, for tests. */
function backDatedSession(sessionCreatedAt: number | undefined, now: number): { sessionCreatedAt?: number } {
  if (sessionCreatedAt === undefined) return {};
  if (sessionCreatedAt >= now) throw invalidParameter('_createdAt');
  return { sessionCreatedAt };
}

function deviceCommandInput(device: DeviceInput | undefined): { device?: DeviceDescription } {
  if (device === undefined) return {};
  requirePushKeyPair(device);
  return { device: toDeviceDescription(device) };
}

/**
 * Reads a new session's device for the response, because the login command does not return it. Omits the device if it
 * was not stored or cannot be read. The session is valid either way.
 */
async function readSessionDevice(
  { reader, log }: WebheadService,
  { account, device, sessionToken }: { account: AccountKey; device: DeviceInput | undefined; sessionToken: string },
): Promise<{ device?: DeviceInput & { id: string; createdAt: number } }> {
  if (device === undefined) return {};
  const storedId = storedSessionId({ sessionToken });
  const devices = await reader.devicesOf(account).catch((error: unknown) => {
    log.warn({ err: error, uid: account.uid }, 'failed to read the device of a new session');
    return [];
  });
  const stored = devices.find((entry) => entry.device.sessionStoredId === storedId)?.device;
  return stored === undefined ? {} : { device: { ...device, id: stored.id, createdAt: stored.createdAt } };
}

function storedSessionId({ sessionToken }: { readonly sessionToken: string }): string {
  return storedTokenId(deriveToken('sessionToken', Buffer.from(sessionToken, 'hex')).tokenId.toString('hex'));
}

function login(service: WebheadService): Route {
  const { writer, limiter } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/login',
    summary:
      'Signs in and creates a session. With two-step authentication, the tokens work only after a code is verified, and `device` is ignored.',
    authentication: 'none',
    query: z.object({ keys: keysQuery, service: serviceName.optional() }),
    body: z.object({
      email: emailAddress,
      authPW: hex(64),
      originalLoginEmail: emailAddress.optional(),
      service: serviceName.optional(),
      reason: reason
        .optional()
        .describe('phone_pairing and password_history create a short-lived session for that purpose, without a device'),
      device: deviceInputSchema(service).optional(),
    }),
    response: z.object({ ...sessionFields, ...verificationFields, verified: z.boolean(), device: deviceResponse }),
    errors: [...PASSWORD_ERRORS, 'LOGIN_WITH_OTHER_EMAIL', 'TOO_MANY_REQUESTS'],
    handle: async ({ body, query, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      const { email, authPW, originalLoginEmail, device } = body;
      const deviceInput = deviceCommandInput(device);
      await limiter.check({ action: 'accountLogin', clientAddress: context.clientAddress, email });
      const { result, account } = await withPassword(
        service,
        { email, authPW, originalLoginEmail, signal, requester: context },
        (credentials) =>
          writer.login({
            ...credentials,
            wantsKeys: query.keys,
            request: context,
            service: body.service ?? query.service,
            reason: body.reason,
            ...deviceInput,
          }),
      );
      if (result.outcome === 'pending-session') return { uid: account.uid, ...result.session, ...PENDING_FIELDS };
      const { verified, session } = result;
      const stored = await readSessionDevice(service, { account, device, ...session });
      if (stored.device !== undefined && device?.id === undefined) {
        const actingSessionId = storedSessionId(session);
        const data = { deviceName: stored.device.name ?? '' };
        notifyDevices(service, devicesToNotify(service, account), {
          event: 'device_connected',
          data,
          actingSessionId,
        });
      }
      return {
        uid: account.uid,
        ...session,
        verified,
        ...(verified ? {} : UNVERIFIED_FIELDS),
        ...stored,
      };
    },
  });
}

function statusByUid({ reader }: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/account/status',
    summary: 'Checks whether an account exists, by session or by uid.',
    authentication: 'optionalSessionToken',
    query: z.object({ uid: hex(32).optional() }),
    response: z.object({ exists: z.boolean(), locale: z.string().nullable().optional() }),
    errors: [],
    handle: async ({ auth, query, context }) => {
      if (auth !== undefined) return { exists: true, locale: auth.account.locale };
      if (query.uid === undefined) throw missingParameter('uid');
      return { exists: (await reader.accountByUid(query.uid, context)) !== undefined };
    },
  });
}

function statusByEmail({ reader, limiter }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/status',
    summary: 'Checks whether an email address has an account.',
    authentication: 'none',
    body: z.object({ email: emailAddress }),
    response: z.object({ exists: z.boolean() }),
    errors: ['TOO_MANY_REQUESTS'],
    handle: async ({ body, context }) => {
      await limiter.check({ action: 'accountStatusCheck', clientAddress: context.clientAddress, email: body.email });
      return { exists: (await findAccountByAddress(reader, body.email, context)) !== undefined };
    },
  });
}

function profile(): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/account/profile',
    summary:
      "Returns the account's email address and locale. An access token sees only the fields that its scopes allow.",
    authentication: 'sessionOrAccessToken',
    response: z.object({ email: z.string().optional(), locale: z.string().optional() }),
    errors: [],
    handle: async ({ auth }) => {
      const { email, locale } = auth.account;
      const mayShow = (field: string) => !('scopes' in auth) || isGranted(`profile:${field}`, auth.scopes);
      return {
        ...(mayShow('email') ? { email } : {}),
        ...(locale !== null && mayShow('locale') ? { locale } : {}),
      };
    },
  });
}

function destroyAccount(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/destroy',
    summary: 'Deletes an account and all its data. With two-step authentication, a session is required.',
    authentication: 'optionalSessionToken',
    body: z.object({ email: emailAddress, authPW: hex(64) }),
    response: emptyResponse,
    errors: [...PASSWORD_ERRORS, 'TOO_MANY_REQUESTS', 'UNVERIFIED_ACCOUNT'],
    handle: async ({ auth, proof, body: { email, authPW }, context, disconnectSignal }) => {
      const signal = disconnectSignal();
      await service.limiter.check({ action: 'accountDestroy', clientAddress: context.clientAddress, email });
      await withPassword(service, { email, authPW, signal, requester: context }, async (credentials, account) => {
        // Start the read now, because the deletion removes the devices. It is not awaited: notifications are best
        // effort, and must not delay the response.
        const pendingDevices = devicesToNotify(service, account);
        const result = await service.writer.destroyAccount({
          ...credentials,
          ...(auth && { proof }),
          request: context,
        });
        // Sign-ups with different passwords have competed for this unverified address, so the caller may be an
        // attacker. Deleting the account would erase that fact.
        if (result.outcome === 'contested')
          throw serviceError('UNVERIFIED_ACCOUNT', {
            message: 'This address was signed up more than once: verify it before you delete the account',
          });
        if (result.outcome === 'destroyed')
          notifyDevices(service, pendingDevices, {
            event: 'account_destroyed',
            data: { uid: account.uid },
            actingSessionId: auth?.token.storedId,
          });
        return result;
      });
      return {};
    },
  });
}
