/**
 * Routes that list and sign out an account's attached clients: devices, sessions without a device, and OAuth clients.
 */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import type { OAuthClients } from '../../../domain/oauth/clients.ts';
import { groupAttachedClients } from '../../../domain/oauth/holders.ts';
import { liveCredential } from '../../../storage/live-tokens.ts';
import type { DeviceRecord, SessionRecord } from '../../../storage/records.ts';
import { defineRoute, emptyResponse, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { withSignOutNotices } from '../sign-out-notices.ts';
import { hex } from '../values.ts';

export function attachedClientRoutes(service: WebheadService): readonly Route[] {
  return [listClients(service), destroyClient(service), endOtherClients(service)];
}

const attachedClient = z.object({
  clientId: z.string().nullable(),
  deviceId: z.string().nullable(),
  sessionTokenId: z.string().nullable().describe('the session id for /v1/account/attached_client/destroy'),
  refreshTokenId: z.string().nullable().describe('the refresh token id for /v1/account/attached_client/destroy'),
  isCurrentSession: z.boolean(),
  deviceType: z.string().nullable(),
  name: z.string().nullable(),
  createdTime: z.int().describe('ms'),
  lastAccessTime: z.int().describe('ms'),
  lastSyncTime: z
    .int()
    .nullable()
    .describe('when the client last got a Firefox Sync token, in ms; may lag by up to a day'),
  scope: z.array(z.string()).nullable(),
  location: z.object({}),
  userAgent: z.string(),
  os: z.null(),
});

function listClients(service: WebheadService): Route {
  const { reader, clients, now, sessionIdleMs } = service;
  return defineRoute({
    method: 'GET',
    path: '/v1/account/attached_clients',
    summary:
      'Lists the signed-in clients, most recently used first. The session and refresh tokens of one browser form one entry.',
    authentication: 'sessionToken',
    response: z.array(attachedClient),
    errors: [],
    handle: async ({ auth: { token, account } }) => {
      const [sessions, devices] = await Promise.all([reader.sessionsOf(account), reader.devicesOf(account)]);
      const devicesByCredential = new Map(devices.map(({ device }) => [device.sessionStoredId, device]));
      // Sessions that predate the per-account session index can be found only through their devices.
      const credentialsById = new Map(
        [...devices.map(({ session }) => session), ...sessions].map((credential) => [credential.storedId, credential]),
      );
      const expiryOptions = { now: now(), maxIdleMs: sessionIdleMs };
      const live = [...credentialsById.values()].filter(
        (credential) => liveCredential({ token: credential, account }, expiryOptions) !== undefined,
      );
      return groupAttachedClients(live)
        .map((entry) => describeEntry(entry, { callerId: token.storedId, devicesByCredential, clients }))
        .sort((left, right) => right.lastAccessTime - left.lastAccessTime);
    },
  });
}

interface ListContext {
  /** Stored id of the session that requests the list. */
  readonly callerId: string;
  /** Devices keyed by the stored id of their session or refresh token. */
  readonly devicesByCredential: ReadonlyMap<string, DeviceRecord>;
  readonly clients: OAuthClients;
}

/** Merges one client's credentials, ordered oldest first, into a list entry. */
function describeEntry(
  entry: readonly SessionRecord[],
  { callerId, devicesByCredential, clients }: ListContext,
): z.input<typeof attachedClient> {
  // Prefer the caller's session, then a credential with a device.
  const rank = ({ storedId }: SessionRecord) =>
    2 * Number(storedId === callerId) + Number(devicesByCredential.has(storedId));
  const ranked = entry.toSorted((left, right) => rank(right) - rank(left));
  const session = ranked.find(({ clientId }) => clientId === null);
  const refreshToken = ranked.find(({ clientId }) => clientId !== null);
  const [device] = entry.flatMap(({ storedId }) => devicesByCredential.get(storedId) ?? []);
  return {
    clientId: refreshToken?.clientId ?? null,
    deviceId: device?.id ?? null,
    sessionTokenId: session?.storedId ?? null,
    refreshTokenId: refreshToken?.storedId ?? null,
    isCurrentSession: session?.storedId === callerId,
    deviceType: device?.type ?? null,
    name: device?.name ?? clients.get(refreshToken?.clientId ?? '')?.name ?? null,
    createdTime: Math.min(...entry.map(({ createdAt }) => createdAt)),
    lastAccessTime: Math.max(...entry.map(({ lastAccessAt }) => lastAccessAt)),
    lastSyncTime: Math.max(...entry.map(({ syncedAt }) => syncedAt ?? 0)) || null,
    scope: refreshToken?.scope?.split(' ') ?? null,
    location: {},
    userAgent: (session ?? refreshToken)?.userAgent ?? '',
    os: null,
  };
}

function destroyClient(service: WebheadService): Route {
  const id = hex(64).nullish();
  return defineRoute({
    method: 'POST',
    path: '/v1/account/attached_client/destroy',
    summary:
      'Signs out an attached client, revoking its device, sessions, refresh tokens and all credentials issued from them.',
    authentication: 'sessionToken',
    body: z
      .object({ sessionTokenId: id, refreshTokenId: id })
      .refine(({ sessionTokenId, refreshTokenId }) => (sessionTokenId ?? refreshTokenId) != null, {
        path: ['sessionTokenId'],
        error: 'one of the two ids',
      }),
    response: emptyResponse,
    errors: ['INVALID_PARAMETER'],
    handle: ({ auth, body: { sessionTokenId, refreshTokenId }, proof, context }) =>
      withSignOutNotices(service, auth, async () => {
        // Send both ids, because for the caller's own client only the given id is revoked. Revoke the session last,
        // because it may be the session that authenticates this request.
        for (const storedId of [refreshTokenId, sessionTokenId].filter((tokenId) => tokenId != null)) {
          const { outcome } = await service.writer.endSession({ proof, storedId, request: context });
          if (outcome === 'invalid-token') throw serviceError('INVALID_TOKEN');
        }
        // An already revoked session counts as success.
        return {};
      }),
  });
}

function endOtherClients(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/attached_client/destroy_others',
    summary: 'Signs out every attached client except the current one.',
    authentication: 'sessionToken',
    response: emptyResponse,
    errors: [],
    handle: async ({ auth, proof, context }) => {
      const { outcome } = await withSignOutNotices(service, auth, () =>
        service.writer.endOtherSessions({ proof, request: context }),
      );
      if (outcome === 'invalid-token') throw serviceError('INVALID_TOKEN');
      return {};
    },
  });
}
