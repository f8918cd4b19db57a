/** Routes for sending commands between devices, such as Send Tab. */

import * as z from 'zod';
import { DEVICE_COMMAND_CHARACTERS_MAX } from '../../../dbwriter-protocol/session-commands.ts';
import { DEVICE_COMMAND_LIFETIME_MS } from '../../../domain/accounts/lifetimes.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { userKeyed } from '../../../platform/settings/user-keyed.ts';
import { DEVICE_COMMANDS_MAX } from '../../../storage/account-limits.ts';
import { liveDevices } from '../device-notices.ts';
import { defineRoute, emptyResponse, invalidParameter, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { hex } from '../values.ts';

const PUSH_TTL_SECONDS = DEVICE_COMMAND_LIFETIME_MS / 1000;
/** Allows for the encrypted ASCII payload plus the other fields. */
const BODY_BYTES_MAX = DEVICE_COMMAND_CHARACTERS_MAX + 4096;

export function deviceCommandRoutes(service: WebheadService): readonly Route[] {
  return [sendCommand(service), fetchCommands(service)];
}

function sendCommand(service: WebheadService): Route {
  const { limiter, writer, push, publicUrl } = service;
  return defineRoute({
    method: 'POST',
    path: '/v1/account/devices/invoke_command',
    summary: 'Queues a command for another device and sends it a push notification. The command expires after 30 days.',
    authentication: 'sessionOrRefreshToken',
    bodyBytesMax: BODY_BYTES_MAX,
    body: z.object({
      target: hex(32),
      command: z.string().min(1).max(255),
      payload: userKeyed(z.string(), z.unknown()).describe('encrypted by the sender'),
    }),
    response: emptyResponse,
    errors: [
      'UNVERIFIED_ACCOUNT',
      'UNKNOWN_DEVICE',
      'DEVICE_COMMAND_UNAVAILABLE',
      'REQUEST_BLOCKED',
      'TOO_MANY_REQUESTS',
    ],
    handle: async ({ auth: { account }, body, proof, context }) => {
      // Anyone can create unverified accounts, and could use their device queues to fill the store.
      if (!account.verified) throw serviceError('UNVERIFIED_ACCOUNT');
      const { target, command } = body;
      const payload = JSON.stringify(body.payload);
      if (payload.length > DEVICE_COMMAND_CHARACTERS_MAX) throw invalidParameter('payload');
      const device = (await liveDevices(service, account)).map((entry) => entry.device).find(({ id }) => id === target);
      if (device === undefined) throw serviceError('UNKNOWN_DEVICE');
      if (!Object.hasOwn(JSON.parse(device.availableCommands ?? '{}'), command))
        throw serviceError('DEVICE_COMMAND_UNAVAILABLE');
      const { clientAddress } = context;
      await limiter.check({ action: 'sendDeviceCommand', clientAddress, email: account.email });
      const sent = await writer.sendDeviceCommand({ proof, target, command, payload, request: context });
      switch (sent.outcome) {
        case 'sent': {
          const { index, sender } = sent;
          const url = `${publicUrl}/v1/account/device/commands?index=${index}&limit=1`;
          // Mobile clients ignore a notification without `sender`, so use an empty string if the caller has no device.
          const data = { command, index, url, sender: sender ?? '' };
          const message = { version: 1, command: 'fxaccounts:command_received', data };
          push.send([device], { payload: JSON.stringify(message), ttlSeconds: PUSH_TTL_SECONDS });
          return {};
        }
        case 'queue-full':
          throw serviceError('REQUEST_BLOCKED');
        case 'unknown-device':
          throw serviceError('UNKNOWN_DEVICE');
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

const integerParameter = (max: number) =>
  z
    .string()
    .regex(/^\d{1,16}$/)
    .transform(Number)
    .pipe(z.int().max(max));

function fetchCommands({ reader, writer }: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/account/device/commands',
    summary: "Returns this device's commands, starting at an index. Requesting a lower index fetches them again.",
    authentication: 'sessionOrRefreshToken',
    query: z.object({
      index: integerParameter(Number.MAX_SAFE_INTEGER).optional(),
      limit: integerParameter(1_000_000).optional(),
    }),
    response: z.object({
      index: z.int(),
      last: z.boolean(),
      messages: z.array(
        z.object({
          index: z.int(),
          data: z.object({ command: z.string(), payload: z.unknown(), sender: z.string().optional() }),
        }),
      ),
    }),
    errors: [],
    handle: async ({ auth: { token }, query, proof, context }) => {
      const { index: from = 0, limit = DEVICE_COMMANDS_MAX } = query;
      const { uid, deviceId: id } = token;
      // Browsers poll on every sync and the queue is usually empty, so handle that case with a single read.
      if (id === null || (await reader.deviceCommands({ uid, id })).length === 0)
        return { index: Math.max(0, from - 1), last: true, messages: [] };
      const result = await writer.takeDeviceCommands({
        proof,
        from,
        limit: Math.min(Math.max(1, limit), DEVICE_COMMANDS_MAX),
        request: context,
      });
      if (result.outcome === 'invalid-token') throw serviceError('INVALID_TOKEN');
      const { commands, areAll } = result;
      return {
        index: Math.max(from - 1, 0, ...commands.map(({ index }) => index)),
        last: areAll,
        messages: commands.map(({ index, command, payload, sender }) => ({
          index,
          data: { command, payload: JSON.parse(payload) as unknown, ...(sender === null ? {} : { sender }) },
        })),
      };
    },
  });
}
