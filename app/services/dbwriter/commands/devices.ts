/** Commands that register, update and remove devices. */

import type { AccountWriter, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import type { DeviceDescription } from '../../../dbwriter-protocol/values.ts';
import { holderChain, holderOf } from '../../../domain/oauth/holders.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountRecord, SessionRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { authenticateSession } from './proofs.ts';
import { revokeRelated, signOut } from './sign-out.ts';

const DEVICE_ID_BYTES = 16;

export function createDevices(context: CommandContext): Pick<AccountWriter, 'putDevice' | 'destroyDevice'> {
  return {
    putDevice: async ({ device, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'putDevice', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      if (await belongsToAncestor(context, auth, device.id)) return { outcome: 'unknown-device' };
      return putDevice(context, { uid: auth.account.uid, sessionStoredId: auth.token.storedId, device });
    },

    destroyDevice: async ({ id, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'destroyDevice', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      return { outcome: await destroyDevice(context, auth, id) };
    },
  };
}

/**
 * Removes a device and signs out its holder (the client that owns the device). There is one exception: if the caller
 * owns the device but currently uses a different device, only the device is removed.
 */
async function destroyDevice(context: CommandContext, caller: LiveToken<SessionRecord>, id: string) {
  const { token, account } = caller;
  const target = await findDeviceCredential(context, account, id);
  const deleteDevice = () => context.store.killDevice({ uid: account.uid, id }, { deadAt: context.now() });
  const hasOtherDevice = token.deviceId !== null && token.deviceId !== id;
  if (target === undefined || (hasOtherDevice && holderOf(target) === holderOf(token))) return deleteDevice();
  // Revoke the holder's other credentials first. Once the device is deleted, a retry could not find them.
  await revokeRelated(context, caller, target);
  const outcome = await deleteDevice();
  await signOut(context, caller, target);
  return outcome;
}

/**
 * Whether the device belongs to an ancestor of the caller, that is, a client that directly or indirectly issued the
 * caller's credential. The caller must not take over such a device, because removing the device would then no longer
 * sign out the ancestor.
 */
async function belongsToAncestor(
  context: CommandContext,
  { token, account }: LiveToken<SessionRecord>,
  id: string | undefined,
): Promise<boolean> {
  const ancestors = holderChain(token).slice(0, -1);
  if (id === undefined || id === token.deviceId || ancestors.length === 0) return false;
  const deviceCredential = await findDeviceCredential(context, account, id);
  return deviceCredential !== undefined && ancestors.includes(holderOf(deviceCredential));
}

async function findDeviceCredential(
  { store }: CommandContext,
  account: AccountRecord,
  id: string,
): Promise<SessionRecord | undefined> {
  return (await store.devicesOf(account)).find(({ device }) => device.id === id)?.session;
}

interface DeviceOnSession {
  readonly uid: string;
  readonly sessionStoredId: string;
}

async function putDevice(
  { store, now, random }: CommandContext,
  { uid, sessionStoredId, device }: DeviceOnSession & { device: DeviceDescription },
): Promise<CommandOutcome<'putDevice'>> {
  const { id, ...fields } = device;
  if (id !== undefined) {
    const updated = await store.updateDevice({ uid, id, sessionStoredId, ...normalizeFields(fields) });
    if (updated.outcome === 'dead-session') return { outcome: 'invalid-token' };
    return updated.outcome === 'updated' ? { outcome: 'updated', id } : updated;
  }
  const createdAt = now();
  const newDevice = { uid, id: random(DEVICE_ID_BYTES).toString('hex'), sessionStoredId, createdAt };
  const defaults = { pushCallback: null, pushPublicKey: null, pushAuthKey: null, availableCommands: null };
  const { name = '', type = '', ...optional } = fields;
  const registered = await store.registerDevice({
    ...newDevice,
    name,
    type,
    ...defaults,
    ...normalizeFields(optional),
  });
  if (registered.outcome === 'dead-session') return { outcome: 'invalid-token' };
  return registered.outcome === 'registered' ? { outcome: 'registered', id: newDevice.id, createdAt } : registered;
}

/** Drops undefined fields and converts empty push fields to null. */
function normalizeFields<Fields extends Record<string, string | undefined>>(
  device: Fields,
): { [Name in keyof Fields]: Fields[Name] } {
  const entries = Object.entries(device)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, name.startsWith('push') && value === '' ? null : value]);
  return Object.fromEntries(entries);
}

/**
 * Registers or updates the device sent with a sign-up or login. Failures are only logged, because the session is valid
 * without a device.
 */
export async function tryPutDevice(
  context: CommandContext,
  { device, ...owner }: DeviceOnSession & { device: DeviceDescription | undefined },
): Promise<string | undefined> {
  if (device === undefined) return undefined;
  try {
    const result = await putDevice(context, { ...owner, device });
    if (result.outcome === 'registered' || result.outcome === 'updated') return result.id;
    context.log.warn({ outcome: result.outcome, uid: owner.uid }, 'failed to store the device of a new session');
  } catch (error) {
    context.log.warn({ err: error, uid: owner.uid }, 'failed to store the device of a new session');
  }
  return undefined;
}
