/**
 * Preserves a phone's device registration when the user changes the password on that phone.
 * The registration is attached to a refresh token, which the password change revokes, and mobile Firefox does not
 * register again. The new session therefore inherits the device. The device then moves to the next refresh token that
 * the phone requests.
 */

import { holderOf } from '../../../domain/oauth/holders.ts';
import { SYNC_SCOPES } from '../../../domain/oauth/scopes.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountRecord, DeviceRecord, SessionRecord } from '../../../storage/records.ts';
import { decodeOrigin } from '../../../storage/token-codec.ts';
import type { CommandContext } from './context.ts';
import { issueSession } from './new-tokens.ts';

/**
 * Returns the device that the new session should inherit: the device that the calling client registered with a refresh
 * token. Call this before setting the password.
 * Desktop Firefox inherits nothing, because it registers with its session and registers again after the change.
 */
export async function findDeviceToInherit(
  { store }: CommandContext,
  account: AccountRecord,
  auth: LiveToken<SessionRecord> | undefined,
): Promise<DeviceRecord | undefined> {
  if (auth?.account.uid !== account.uid) return undefined;
  // Consider only the client's oldest device, because an attacker who copied the session may have registered a newer
  // device.
  const oldest = (await store.devicesOf(account)).find(({ session }) => holderOf(session) === holderOf(auth.token));
  if (oldest === undefined) return undefined;
  // Inherit the device if it is on a refresh token (which has a client id), or on a session that itself inherited
  // it.
  return oldest.session.clientId !== null || hasInheritedDevice(oldest.session) ? oldest.device : undefined;
}

/**
 * Creates the session that follows a password change. A failure to register the device is only logged, because the
 * password has already changed.
 */
export async function issueSessionWithDevice(
  context: CommandContext,
  device: DeviceRecord | undefined,
  options: Parameters<typeof issueSession>[1],
): ReturnType<typeof issueSession> {
  if (device === undefined) return issueSession(context, options);
  const session = await issueSession(context, { ...options, origin: { kind: 'inheritedDevice' } });
  const warn = (cause: object) =>
    context.log.warn({ ...cause, uid: device.uid }, 'a device was not kept across a password change');
  try {
    const { outcome } = await context.store.registerDevice({ ...device, sessionStoredId: session.storedId });
    if (outcome !== 'registered') warn({ outcome });
  } catch (error) {
    warn({ err: error });
  }
  return session;
}

/**
 * Moves a session's inherited device to a refresh token that the session has just issued, if the token has a Sync
 * scope.
 */
export async function moveInheritedDevice(
  { store }: CommandContext,
  session: SessionRecord,
  { storedId, scope }: { readonly storedId: string; readonly scope: string },
): Promise<void> {
  const { uid, deviceId } = session;
  const isForSync = scope.split(' ').some((name) => SYNC_SCOPES.includes(name));
  if (hasInheritedDevice(session) && deviceId !== null && isForSync)
    await store.updateDevice({ uid, id: deviceId, sessionStoredId: storedId });
}

function hasInheritedDevice(session: SessionRecord): boolean {
  return decodeOrigin(session)?.kind === 'inheritedDevice';
}
