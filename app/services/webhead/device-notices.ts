/**
 * Sends push notifications about account changes to devices. They are sent in the background and never delay a
 * response.
 */

import { HOUR_SECONDS } from '../../platform/durations.ts';
import { liveCredential } from '../../storage/live-tokens.ts';
import type { AccountRecord, DeviceRecord } from '../../storage/records.ts';
import type { WebheadService } from './service.ts';

/**
 * How long the push service holds a notification for an offline device. `device_connected` is not held, because clients
 * discover new devices on their own.
 */
const TTL_SECONDS = {
  device_connected: 0,
  device_disconnected: 5 * HOUR_SECONDS,
  password_changed: 6 * HOUR_SECONDS,
  password_reset: 6 * HOUR_SECONDS,
  // Without it, a client still fetches the profile when its copy is two minutes old.
  profile_updated: 0,
  account_destroyed: 5 * HOUR_SECONDS,
} as const;

interface DeviceNotice {
  readonly event: keyof typeof TTL_SECONDS;
  readonly data?: Readonly<Record<string, string>>;
  /** The stored id of the session that caused the change. Its device is not notified. */
  readonly actingSessionId?: string | undefined;
}

/** Returns the account's devices whose sessions are still valid. */
export async function liveDevices(
  { reader, now, sessionIdleMs }: WebheadService,
  account: AccountRecord,
): Promise<readonly { device: DeviceRecord; lastAccessAt: number }[]> {
  const devices = await reader.devicesOf(account);
  return devices
    .filter(
      ({ session: token }) =>
        liveCredential({ token, account }, { now: now(), maxIdleMs: sessionIdleMs }) !== undefined,
    )
    .map(({ device, session }) => ({ device, lastAccessAt: session.lastAccessAt }));
}

/**
 * Returns the devices to notify, or an empty list if the read fails. If a write will remove the devices, start this
 * read before the write. Pass the promise to `notifyDevices`, so that the read does not delay the response.
 */
export async function devicesToNotify(
  service: WebheadService,
  account: AccountRecord,
): Promise<readonly DeviceRecord[]> {
  // Skip unverified accounts: anyone can create them and register many push URLs that point at third-party servers.
  if (!account.verified) return [];
  try {
    return (await liveDevices(service, account)).map(({ device }) => device);
  } catch (error) {
    service.log.warn({ err: error, uid: account.uid }, 'devices were not notified of a change to their account');
    return [];
  }
}

export function notifyDevices(
  { push }: WebheadService,
  devices: Promise<readonly DeviceRecord[]>,
  { event, data, actingSessionId }: DeviceNotice,
): void {
  const payload = JSON.stringify({ version: 1, command: `fxaccounts:${event}`, data });
  void devices.then((deviceList) =>
    push.send(
      deviceList.filter(({ sessionStoredId }) => sessionStoredId !== actingSessionId),
      { payload, ttlSeconds: TTL_SECONDS[event] },
    ),
  );
}

/**
 * Notifies the account's devices of a disconnect, including the disconnected device, which has no other way to find
 * out. Sends nothing for a session without a device.
 */
export function notifyDisconnected(
  service: WebheadService,
  devices: Promise<readonly DeviceRecord[]>,
  { isGone, actingSessionId }: { readonly isGone: (device: DeviceRecord) => boolean; readonly actingSessionId: string },
): void {
  void devices.then((deviceList) => {
    const disconnected = deviceList.find(isGone);
    if (disconnected !== undefined)
      notifyDevices(service, devices, {
        event: 'device_disconnected',
        data: { id: disconnected.id },
        actingSessionId,
      });
  });
}
