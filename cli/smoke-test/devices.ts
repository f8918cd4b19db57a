/** The smoke test's requests for devices: registering one, and sending a tab from one to another. */

import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { poll, systemClock } from '../../app/platform/concurrency/waiting.ts';
import { DAY_MS } from '../../app/platform/durations.ts';
import type { Send } from './schemes.ts';

const SEND_TAB = 'https://identity.mozilla.com/cmd/open-uri';
/** Browsers list the devices that were used in this time. */
const IDLE_MS_MAX = 21 * DAY_MS;
/** A region may read from a replica, which normally lags by less than a second. */
const REPLICA_WAIT = { timeoutMs: 3000, intervalMs: 250, clock: systemClock };

/** Phones reject a device that lacks one of these fields. */
const deviceSchema = z.object({
  id: z.string(),
  name: z.string(),
  type: z.string(),
  pushEndpointExpired: z.boolean(),
  availableCommands: z.record(z.string(), z.string()),
});
const devicesSchema = z.array(deviceSchema.extend({ isCurrentDevice: z.boolean(), location: z.object({}) }));
const REGISTRATION_SCHEMAS = { desktop: deviceSchema.pick({ id: true }), mobile: deviceSchema };
const commandsSchema = z.object({
  index: z.number(),
  messages: z.array(z.object({ data: z.object({ command: z.string(), payload: z.unknown(), sender: z.string() }) })),
});

export interface Device {
  readonly id: string;
  readonly send: Send;
}

/** Repeats a read until it shows an earlier write. */
export async function expectSoon(isVisible: () => Promise<boolean>, failure: string): Promise<void> {
  if (!(await poll(REPLICA_WAIT, isVisible, Boolean))) throw new Error(failure);
}

/** Registers a device, and then adds the key with which others encrypt tabs for it. */
export async function registerDevice(send: Send, type: 'desktop' | 'mobile'): Promise<Device> {
  const register = async (fields: object, key?: string) => {
    const availableCommands = key === undefined ? {} : { [SEND_TAB]: key };
    const response = await send('/v1/account/device', { ...fields, availableCommands });
    const id = REGISTRATION_SCHEMAS[type].safeParse(response).data?.id;
    if (id === undefined) throw new Error('POST /v1/account/device returned 200, but an incomplete device');
    await expectSoon(async () => {
      const own = (await listDevices(send)).find(({ isCurrentDevice }) => isCurrentDevice);
      return own?.id === id && own.availableCommands[SEND_TAB] === key;
    }, 'GET /v1/account/devices returned 200, but not the registered device');
    return id;
  };
  const name = 'Smoke test';
  const id = await register({ name, type });
  // A phone's refresh token identifies its device.
  await register(type === 'desktop' ? { id, name } : {}, randomBytes(16).toString('hex'));
  return { id, send };
}

export async function listDevices(send: Send): Promise<z.infer<typeof devicesSchema>> {
  const path = `/v1/account/devices?filterIdleDevicesTimestamp=${Date.now() - IDLE_MS_MAX}`;
  const devices = devicesSchema.safeParse(await send(path));
  if (!devices.success) throw new Error('GET /v1/account/devices returned 200, but not a list of complete devices');
  return devices.data;
}

/** The receiver must get the tab, and must not get it again when it asks for later commands. */
export async function sendTab({ from, to }: { readonly from: Device; readonly to: Device }): Promise<void> {
  const encrypted = randomBytes(16).toString('hex');
  await from.send('/v1/account/devices/invoke_command', { command: SEND_TAB, target: to.id, payload: { encrypted } });
  let lastIndex = 0;
  const isTabQueued = async (index: number) => {
    const commands = commandsSchema.safeParse(await to.send(`/v1/account/device/commands?index=${index}`));
    if (!commands.success) throw new Error('GET /v1/account/device/commands returned 200, but no list of commands');
    lastIndex = commands.data.index;
    return commands.data.messages.some(
      ({ data }) =>
        data.command === SEND_TAB && data.sender === from.id && Object(data.payload).encrypted === encrypted,
    );
  };
  await expectSoon(() => isTabQueued(0), 'GET /v1/account/device/commands returned 200, but not the tab that was sent');
  if (await isTabQueued(lastIndex + 1))
    throw new Error('GET /v1/account/device/commands returned 200, but the same tab again');
}

export function expectSignedOut({ id }: Device, observer: Device): Promise<void> {
  return expectSoon(
    async () => (await listDevices(observer.send)).every((device) => device.id !== id),
    'GET /v1/account/devices returned 200, but still lists a device that has signed out',
  );
}
