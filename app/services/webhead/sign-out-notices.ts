/**
 * Sends `device_disconnected` push notifications after a sign-out. One sign-out can remove several devices, so the
 * device list is compared before and after.
 */

import type { LiveToken } from '../../storage/live-tokens.ts';
import type { DeviceRecord, SessionRecord } from '../../storage/records.ts';
import { devicesToNotify, liveDevices, notifyDisconnected } from './device-notices.ts';
import type { WebheadService } from './service.ts';

/**
 * The maximum number of removals that are broadcast, because each broadcast is a push to every remaining device. A
 * removed device is always notified of its own removal.
 */
const MAX_BROADCASTS = 5;

/** Runs a sign-out, and then sends the notices in the background. */
export async function withSignOutNotices<Outcome>(
  service: WebheadService,
  { token, account }: LiveToken<SessionRecord>,
  signOut: () => Promise<Outcome>,
): Promise<Outcome> {
  const devicesBefore = await devicesToNotify(service, account);
  const outcome = await signOut();
  const notify = (devicesAfter: readonly { readonly device: DeviceRecord }[]) => {
    const remaining = new Set(devicesAfter.map(({ device }) => device.id));
    for (const [index, removed] of devicesBefore.filter(({ id }) => !remaining.has(id)).entries()) {
      const receivers = devicesBefore.filter(
        (device) => device === removed || (index < MAX_BROADCASTS && remaining.has(device.id)),
      );
      notifyDisconnected(service, Promise.resolve(receivers), {
        isGone: (device) => device === removed,
        actingSessionId: token.storedId,
      });
    }
  };
  if (devicesBefore.length > 0) {
    liveDevices(service, account)
      .then(notify)
      .catch((error: unknown) =>
        service.log.warn({ err: error, uid: account.uid }, 'devices were not notified of a sign-out'),
      );
  }
  return outcome;
}
