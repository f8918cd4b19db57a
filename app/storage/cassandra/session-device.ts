/**
 * Attaches sessions to devices. Session and device rows use plain writes, which cannot detect races. A writer therefore
 * first claims (reserves) the session for its device, with an LWT at LOCAL_SERIAL. The claim is stored in the session's
 * row in `session_devices`, which the code calls the attachment.
 */

import type { Hex } from '../../domain/accounts/hex.ts';
import { StoreUnavailable } from '../errors.ts';
import type { DeviceRecord, SessionRecord } from '../records.ts';
import { readRow } from './claims.ts';
import type { NamedValues, Row } from './client.ts';
import { deviceWrittenAt, liveDeviceRecord, numberOf, sessionRecord, textOf } from './columns.ts';
import { REVOCATION_SECONDS } from './lifetimes.ts';
import type { Lwt, LwtOutcome } from './lwt.ts';
import { createExpectedValuesReader } from './mapping.ts';
import { requesterFor, runLwt, type StoreContext } from './operation.ts';
import { isLiveSessionOfDevice } from './reader.ts';
import { DEVICE_OF_SESSION, STATEMENTS } from './statements.ts';

/**
 * Age after which a claim without a device can be taken over. A writer creates the device right after claiming the
 * session, so such a claim was left by a crash.
 */
const ABANDONED_MS = 10_000;
/** Maximum attempts when concurrent writers win the race. */
const MAX_ATTEMPTS = 5;

const expectedAttachmentValues = createExpectedValuesReader(DEVICE_OF_SESSION);

export interface StoredSession extends SessionRecord {
  readonly normalizedEmail: string;
  /** The write timestamp of the session's `device_id`. */
  readonly pointedAt: number;
}

/** A live device and a live session that point to each other. */
export interface AttachedDevice {
  readonly device: DeviceRecord;
  readonly writtenAt: number;
  readonly session: StoredSession;
}

export function toStoredSession(row: Row | undefined): StoredSession | undefined {
  const session = sessionRecord(row);
  return session && { ...session, pointedAt: numberOf(row, 'device_written_at') };
}

/**
 * Finds a device with its session, which must be `sessionStoredId` if given. Either row may be stale locally, so a miss
 * is confirmed in all regions, unless the device is marked as destroyed.
 */
export async function findAttachedDevice(
  { client, confirmations }: StoreContext,
  { uid, id, sessionStoredId }: { uid: Hex; id: Hex; sessionStoredId?: Hex },
): Promise<AttachedDevice | undefined> {
  const readLocal = (cql: string, keys: NamedValues) => readRow(client, cql, keys);
  const readEverywhere = async (cql: string, keys: NamedValues) =>
    (await confirmations.rows(cql, keys, requesterFor(uid)))[0];
  for (const read of [readLocal, readEverywhere]) {
    const row = await read(STATEMENTS.readDevice, { uid, id });
    if (numberOf(row, 'dead_at') > 0) return undefined;
    const device = liveDeviceRecord(row);
    if (device === undefined) continue;
    const session = toStoredSession(await read(STATEMENTS.readSessionWithTimes, { stored_id: device.sessionStoredId }));
    if (session === undefined || !isLiveSessionOfDevice(session, device)) continue;
    if (sessionStoredId === undefined || sessionStoredId === session.storedId)
      return { device, writtenAt: deviceWrittenAt(row), session };
  }
  return undefined;
}

/** Whether a session belongs to this device. */
export async function hasDevice(context: StoreContext, { uid, storedId }: SessionRecord, id: Hex): Promise<boolean> {
  return (await findAttachedDevice(context, { uid, id, sessionStoredId: storedId })) !== undefined;
}

interface Claim {
  readonly session: SessionRecord;
  /** An empty id releases the session. */
  readonly deviceId: Hex;
  readonly deadline: number;
}

/**
 * Claims a session for a device. Returns `held` if another device has the session, or `dead` if the session and its
 * device were destroyed.
 */
export async function claimSession(
  context: StoreContext,
  claim: Claim,
): Promise<{ outcome: 'claimed' } | { outcome: 'held'; deviceId: Hex } | { outcome: 'dead' }> {
  const { session, deviceId } = claim;
  let row: Row | undefined;
  // Assume that the session is unclaimed, as most are. Otherwise the rejected LWT returns the current claim.
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const result = await changeAttachment(context, row, claim);
    if (result.outcome === 'done') return { outcome: 'claimed' };
    ({ row } = result);
    if (numberOf(row, 'dead_at') > 0) return { outcome: 'dead' };
    const currentDeviceId = textOf(row, 'device_id');
    if (currentDeviceId === deviceId) return { outcome: 'claimed' };
    // If the claim is recent, its writer may still be about to create the device.
    const isRecent = context.now() - numberOf(row, 'claimed_at') < ABANDONED_MS;
    if (currentDeviceId !== '' && (isRecent || (await hasDevice(context, session, currentDeviceId))))
      return { outcome: 'held', deviceId: currentDeviceId };
  }
  throw new StoreUnavailable(`the session's device was modified concurrently ${MAX_ATTEMPTS} times: try again`);
}

/** Releases a session that a device has moved away from, if it still belongs to the device. */
export async function freeSession(context: StoreContext, claim: Claim): Promise<void> {
  const { session, deviceId } = claim;
  const row = await readRow(context.client, STATEMENTS.readSessionDevice, keyOf(session));
  if (textOf(row, 'device_id') !== deviceId || numberOf(row, 'dead_at') > 0) return;
  await changeAttachment(context, row, { ...claim, deviceId: '' });
}

/** Marks the attachment as destroyed. @returns true for exactly one of several concurrent callers. */
export async function endAttachment(context: StoreContext, claim: Claim & { deadAt: number }): Promise<boolean> {
  let row = await readRow(context.client, STATEMENTS.readSessionDevice, keyOf(claim.session));
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    if (numberOf(row, 'dead_at') > 0) return false;
    const result = await changeAttachment(context, row, claim);
    if (result.outcome === 'done') return true;
    ({ row } = result);
  }
  return false;
}

/** Sets a session's device by compare-and-swap. With `deadAt`, destroys the attachment permanently. */
function changeAttachment(
  context: StoreContext,
  previousRow: Row | undefined,
  { session, deviceId, deadline, deadAt }: Claim & { deadAt?: number },
): Promise<LwtOutcome> {
  const claimId = context.newId();
  const isUnclaimed = previousRow === undefined || previousRow['claimed_by'] === null;
  const newValues = { uid: session.uid, device_id: deviceId, claimed_at: context.now(), claimed_by: claimId };
  const [createCql, updateCql] =
    deadAt === undefined
      ? [STATEMENTS.createSessionDevice, STATEMENTS.changeSessionDevice]
      : [STATEMENTS.createDeadSessionDevice, STATEMENTS.markSessionDeviceDead];
  const lwt: Lwt = {
    scope: 'region',
    change: {
      cql: isUnclaimed ? createCql : updateCql,
      values: {
        ...keyOf(session),
        ...newValues,
        ...(deadAt === undefined ? {} : { dead_at: deadAt }),
        ...(isUnclaimed ? {} : expectedAttachmentValues(previousRow)),
        seconds: REVOCATION_SECONDS,
      },
    },
    readBack: { cql: STATEMENTS.readSessionDevice, values: keyOf(session) },
    // After a timeout: our write was applied (`mine`), can be retried (`as-seen`), or lost a race (`moved`).
    classify: (row) => {
      const currentClaimId = textOf(row, 'claimed_by');
      if (currentClaimId === claimId) return 'mine';
      return currentClaimId === textOf(previousRow, 'claimed_by') && numberOf(row, 'dead_at') === 0
        ? 'as-seen'
        : 'moved';
    },
  };
  return runLwt(context, lwt, deadline);
}

function keyOf({ storedId }: Pick<SessionRecord, 'storedId'>) {
  return { session_stored_id: storedId };
}
