/**
 * Updates a user's storage node assignment by LWT. Data left on the old node is queued for purging first, so that it is
 * never orphaned.
 */

import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import { DAY_MS } from '../../../platform/durations.ts';
import type { ServiceUser } from '../../assignment-ports.ts';
import { StoreUnavailable } from '../../errors.ts';
import { type StoreContext, swapRow } from '../operation.ts';
import { hasAbandonedUid, type StoredAssignment, storedAssignment } from './assignment-row.ts';
import { assignmentValues, purgeEntryValues } from './columns.ts';
import type { NodeSlots } from './node-slots.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

const { readAssignment: read, createAssignment: create, changeAssignment: change } = ASSIGNMENT_STATEMENTS;

const TIMESTAMP_DIGITS = 15;
const BUCKETS = 64;
/** Maximum attempts when concurrent writers win the race. */
const MAX_ATTEMPTS = 5;

export async function readAssignment(
  { client }: Pick<StoreContext, 'client'>,
  { service, email }: ServiceUser,
): Promise<StoredAssignment | undefined> {
  const [row] = await client.read(read, { service, email }, { confirmed: 'serial' });
  return storedAssignment(row);
}

/**
 * Writes an assignment if it has not changed since it was read. If writers race, one gets `true`. Also returns `false`
 * if the write was applied but overwritten before its outcome was known; the caller must then read and decide again.
 */
export async function replaceAssignment(
  context: StoreContext,
  { service, email }: ServiceUser,
  { seenId, next }: { readonly seenId: string; readonly next: StoredAssignment },
): Promise<boolean> {
  return swapRow(context, {
    scope: 'global',
    statements: { read, create, change },
    keys: { service, email },
    values: assignmentValues(next),
    seenId,
    changeId: next.changeId,
  });
}

/**
 * Updates a user's assignment, retrying on conflict. If the user leaves a node, frees the slot on it.
 * @param change returns the new assignment, or undefined to leave it unchanged.
 * @returns the resulting assignment; undefined for an unknown user.
 */
export async function changeAssignment(
  context: StoreContext & { readonly slots: Pick<NodeSlots, 'release'> },
  user: ServiceUser,
  change: (stored: StoredAssignment) => Omit<StoredAssignment, 'changeId'> | undefined,
): Promise<StoredAssignment | undefined> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const stored = await readAssignment(context, user);
    const changed = stored && change(stored);
    if (stored === undefined || changed === undefined) return stored;
    // Queue the purge first. In the other order, a crash between the two writes would leave the data on the node
    // forever.
    const isLeavingNode = hasAbandonedUid(changed, stored.uid) && !hasAbandonedUid(stored, stored.uid);
    // The sweep may have passed an unassigned user's uid while the account existed, so retiring queues it again.
    const isRetiring = changed.generation === RETIRED_GENERATION && stored.generation !== RETIRED_GENERATION;
    if (isLeavingNode || isRetiring) await writePurgeEntry(context, user, stored);
    const next = { ...changed, changeId: context.newId() };
    if (!(await replaceAssignment(context, user, { seenId: stored.changeId, next }))) continue;
    if (isLeavingNode) await context.slots.release({ service: user.service, node: stored.node });
    return next;
  }
  throw new StoreUnavailable(`the user's assignment was modified concurrently ${MAX_ATTEMPTS} times: try again`);
}

/** Queues a user's data for purging. The purge rechecks the assignment before it deletes anything. */
export async function queueForPurge(context: StoreContext, user: ServiceUser, stored: StoredAssignment): Promise<void> {
  // An abandoned uid was already queued by the change that abandoned it.
  if (!hasAbandonedUid(stored, stored.uid)) await writePurgeEntry(context, user, stored);
}

async function writePurgeEntry(
  { client, now }: StoreContext,
  { service, email }: ServiceUser,
  stored: StoredAssignment,
): Promise<void> {
  const { uid } = stored;
  const queuedAt = now();
  const day = Math.floor(queuedAt / DAY_MS);
  const cursor = `${cursorAt(queuedAt)}-${uid}`;
  await client.write(ASSIGNMENT_STATEMENTS.writeLeftDay, { service, day, written_at: client.timestamp() });
  const values = { service, day, ...purgeEntryValues({ ...stored, cursor, email }) };
  await client.write(ASSIGNMENT_STATEMENTS.writeLeftData, { ...values, written_at: client.timestamp() });
}

/** Returns the day partition that holds a cursor's entry. */
export function dayOf(cursor: string): number {
  return Math.floor(Number(cursor.slice(0, TIMESTAMP_DIGITS)) / DAY_MS);
}

/** Returns the cursor prefix for a time. */
export function cursorAt(ms: number): string {
  return String(Math.max(0, ms)).padStart(TIMESTAMP_DIGITS, '0');
}

/** Returns the `node_users` bucket of a uid. */
export function bucketOf(uid: number): number {
  return uid % BUCKETS;
}

/** Returns the next bucket, or undefined after the last. */
export function nextBucket(bucket: number): number | undefined {
  return bucket + 1 < BUCKETS ? bucket + 1 : undefined;
}
