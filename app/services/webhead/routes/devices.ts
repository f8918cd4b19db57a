/** Routes that register, list and remove an account's devices. */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { parseUserAgent } from '../../../domain/accounts/user-agent.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { DeviceRecord, SessionRecord } from '../../../storage/records.ts';
import { devicesToNotify, liveDevices, notifyDevices } from '../device-notices.ts';
import { defineRoute, emptyResponse, missingParameter, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { withSignOutNotices } from '../sign-out-notices.ts';
import { deviceFields, hex, requirePushKeyPair } from '../values.ts';
import { toDeviceDescription } from './account.ts';
import { notifyRoute } from './devices-notify.ts';

export function deviceRoutes(service: WebheadService): readonly Route[] {
  return [putDevice(service), listDevices(service), destroyDevice(service), notifyRoute(service)];
}

function putDevice(service: WebheadService): Route {
  const { writer, clients, development } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/device',
    summary: 'Registers a device for this session, or updates a device and moves it to this session.',
    authentication: 'sessionOrRefreshToken',
    body: z.object({ id: hex(32).optional(), ...deviceSchema(development) }),
    response: z.looseObject({ id: z.string(), createdAt: z.int().optional() }),
    errors: ['UNKNOWN_DEVICE', 'SESSION_HAS_DEVICE', 'REQUEST_BLOCKED'],
    handle: async ({ auth, body, proof, context }) => {
      // After signing in again, mobile Firefox assumes that its device still exists and sends only changed fields.
      // Register a new device with a default name and type in that case.
      const isNewMobileDevice =
        auth.token.clientId !== null && (body.id ?? auth.token.deviceId) === null && Object.keys(body).length > 0;
      const requestFields = isNewMobileDevice ? { ...body, name: body.name ?? null, type: body.type ?? null } : body;
      const submitted = applyDefaults(requestFields, {
        clientName: clients.get(auth.token.clientId ?? '')?.name,
        ...context,
      });
      const device = { ...submitted, id: body.id ?? refreshTokenDeviceId(auth.token) };
      checkDevice(device);
      const result = await writer.putDevice({ proof, device: toDeviceDescription(device), request: context });
      switch (result.outcome) {
        case 'registered': {
          const data = { deviceName: submitted.name ?? '' };
          const { account, token } = auth;
          notifyDevices(service, devicesToNotify(service, account), {
            event: 'device_connected',
            data,
            actingSessionId: token.storedId,
          });
          return {
            ...(await readFullDevice(service, auth, result)),
            ...submitted,
            id: result.id,
            createdAt: result.createdAt,
          };
        }
        case 'updated':
          return { ...(await readFullDevice(service, auth, result)), ...submitted, id: result.id };
        case 'unknown-device':
          throw serviceError('UNKNOWN_DEVICE');
        case 'session-has-device':
          throw serviceError('SESSION_HAS_DEVICE', { extras: { deviceId: result.deviceId } });
        case 'too-many-devices':
          throw serviceError('REQUEST_BLOCKED');
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

/** The schema of a device's fields. Some fields are nullable, because mobile clients send null to clear them. */
function deviceSchema(development: boolean) {
  const fields = deviceFields(development);
  const { name, type, availableCommands } = fields;
  return {
    ...z.object(fields).partial().shape,
    name: name.nullish(),
    type: type.nullish(),
    availableCommands: availableCommands.nullish(),
  };
}

/**
 * Every device needs a name and a type, so replace cleared values with defaults based on the OAuth client or
 * User-Agent.
 */
function applyDefaults(
  { name, type, availableCommands, ...submitted }: z.infer<z.ZodObject<ReturnType<typeof deviceSchema>>>,
  { clientName, userAgent }: { readonly clientName: string | undefined; readonly userAgent: string | null },
) {
  const { program, system } = parseUserAgent(userAgent ?? '');
  const userAgentName = [program, system].filter((part) => part !== undefined).join(', ');
  return {
    ...submitted,
    ...(name === undefined ? {} : { name: name ?? clientName ?? (userAgentName || 'Unnamed') }),
    ...(type === undefined ? {} : { type: type ?? (clientName === undefined ? 'desktop' : 'mobile') }),
    ...(availableCommands === undefined ? {} : { availableCommands: availableCommands ?? {} }),
  };
}

/**
 * Returns the device id of a refresh token, or undefined for a session (which has no client id). Browsers that use a
 * refresh token never send the device id themselves.
 */
function refreshTokenDeviceId({ clientId, deviceId }: SessionRecord): string | undefined {
  return clientId === null || deviceId === null ? undefined : deviceId;
}

/** @throws ServiceError naming the missing field */
function checkDevice({ id, ...fields }: Parameters<typeof toDeviceDescription>[0]): void {
  if (id === undefined && (fields.name === undefined || fields.type === undefined)) throw missingParameter('id');
  if (id !== undefined && Object.values(fields).every((value) => value === undefined)) throw missingParameter('value');
  requirePushKeyPair(fields);
}

/**
 * Returns the complete device if the caller uses a refresh token, because such browsers need all fields in the
 * response. Returns no fields for a session.
 */
async function readFullDevice(
  service: WebheadService,
  { token, account }: LiveToken<SessionRecord>,
  { id }: { readonly id: string },
): Promise<object> {
  if (token.clientId === null) return {};
  const entry = (await liveDevices(service, account)).find(({ device }) => device.id === id);
  return entry === undefined ? DEVICE_DEFAULTS : deviceResponse(entry.device);
}

function listDevices(service: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/account/devices',
    summary: "Lists the account's devices.",
    authentication: 'sessionOrRefreshToken',
    query: z.object({
      filterIdleDevicesTimestamp: z
        .string()
        .regex(/^\d{1,16}$/)
        .transform(Number)
        .optional()
        .describe('omits devices not used since this time, in ms'),
    }),
    response: z.array(
      z.looseObject({ id: z.string(), isCurrentDevice: z.boolean(), lastAccessTime: z.int().nullable() }),
    ),
    errors: [],
    handle: async ({ auth: { token, account }, query: { filterIdleDevicesTimestamp: usedSince = 0 } }) =>
      (await liveDevices(service, account))
        .map(({ device, lastAccessAt }) => ({
          ...deviceResponse(device),
          isCurrentDevice: device.sessionStoredId === token.storedId,
          lastAccessTime: lastAccessAt,
          // There is no IP geolocation, but mobile clients reject a device without this field.
          location: {},
        }))
        .filter(({ isCurrentDevice, lastAccessTime }) => isCurrentDevice || lastAccessTime >= usedSince),
  });
}

/** Mobile clients reject a device without these fields. Push endpoint expiry is not tracked. */
const DEVICE_DEFAULTS = { availableCommands: {}, pushEndpointExpired: false };

/** Converts a stored device to the API format. */
function deviceResponse({ id, name, type, pushCallback, pushPublicKey, pushAuthKey, availableCommands }: DeviceRecord) {
  return {
    ...DEVICE_DEFAULTS,
    id,
    name,
    type,
    pushCallback,
    pushPublicKey,
    ...(pushAuthKey === null ? {} : { pushAuthKey }),
    ...(availableCommands === null ? {} : { availableCommands: JSON.parse(availableCommands) as object }),
  };
}

function destroyDevice(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/device/destroy',
    summary: 'Removes a device, revoking its sessions, refresh tokens and all credentials issued from them.',
    authentication: 'sessionOrRefreshToken',
    body: z.object({ id: hex(32) }),
    response: emptyResponse,
    errors: ['UNKNOWN_DEVICE'],
    handle: async ({ auth, body: { id }, proof, context }) => {
      const { outcome } = await withSignOutNotices(service, auth, () =>
        service.writer.destroyDevice({ proof, id, request: context }),
      );
      switch (outcome) {
        case 'destroyed':
          return {};
        case 'unknown-device':
          throw serviceError('UNKNOWN_DEVICE');
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}
