/**
 * Assigns users to storage nodes in Cassandra. An assignment takes a slot (capacity for one user) on a node,
 * allocates a new uid, adds the user to the `node_users` index, and queues the user's old data for purging.
 * Each change is committed by one global LWT with optimistic locking. `seen` is the assignment that the caller read,
 * and the outcome `moved` means that a concurrent writer has changed it since.
 */

import { RETIRED_GENERATION, supersededClientStates } from '../../../domain/assignments/decide-user.ts';
import { minNewUid } from '../../../domain/assignments/least-uid.ts';
import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import type { AssignmentStore, ServiceUser } from '../../assignment-ports.ts';
import { StoreUnavailable } from '../../errors.ts';
import { catchUnavailable } from '../lwt.ts';
import type { StoreContext } from '../operation.ts';
import { hasAbandonedUid, resolveAssignment, type StoredAssignment } from './assignment-row.ts';
import { type CounterState, uidCounterName, updateCounter } from './counters.ts';
import type { ListedStorageNode, NodeListSnapshot } from './node-list.ts';
import type { NodeSlots, ReturnSlot } from './node-slots.ts';
import { findUser } from './reader.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';
import { bucketOf, changeAssignment, queueForPurge, readAssignment, replaceAssignment } from './user-change.ts';

/** Number of uids that a dbwriter reserves at a time. Uids that remain when it exits are never used. */
const UID_BLOCK_SIZE = 100;

export interface AssignmentContext extends StoreContext {
  readonly nodesOf: (service: string) => Promise<NodeListSnapshot>;
  readonly slots: NodeSlots;
}

type UserOperations = Pick<
  AssignmentStore,
  'confirmedUser' | 'raiseUser' | 'assignUser' | 'retireUser' | 'endOlderCredentials' | 'unassignUser'
>;
type AssignUser = AssignmentStore['assignUser'];

export function createUserOperations(context: AssignmentContext): UserOperations {
  const { confirmations, nodesOf } = context;
  const nextUid = createUidAllocator(context);
  /** @returns whether any service knows the user. */
  const updateInAllServices = async (
    email: string,
    change: Parameters<typeof changeAssignment>[2],
  ): Promise<boolean> => {
    let isKnown = false;
    for (const service of Object.keys(SERVICE_PATTERNS))
      if ((await changeAssignment(context, { service, email }, change)) !== undefined) isKnown = true;
    return isKnown;
  };
  return {
    confirmedUser: (user, requester) =>
      findUser(user, { nodesOf, read: (cql, keys) => confirmations.claims(cql, keys, requester) }),

    raiseUser: async (user, { seen, claims }) => {
      const stored = await readAssignment(context, user);
      if (stored === undefined || stored.changeId !== seen.version) return 'moved';
      const { generation, keysChangedAt } = claims;
      const next = { ...stored, generation, keysChangedAt, changeId: context.newId() };
      return (await replaceAssignment(context, user, { seenId: seen.version, next })) ? 'raised' : 'moved';
    },

    assignUser: (user, options) => assignUser(context, user, { ...options, nextUid }),

    retireUser: async (email) => {
      const isKnown = await updateInAllServices(email, (stored) =>
        stored.generation === RETIRED_GENERATION ? undefined : { ...stored, generation: RETIRED_GENERATION },
      );
      return isKnown ? 'retired' : 'unknown-user';
    },

    endOlderCredentials: async (email, { generation }) => {
      await updateInAllServices(email, (stored) => {
        const lastRevokedGeneration = BigInt(generation - 1);
        return stored.generation < lastRevokedGeneration ? { ...stored, generation: lastRevokedGeneration } : undefined;
      });
    },

    unassignUser: async (user) => {
      const isRetired = ({ generation }: StoredAssignment) => generation === RETIRED_GENERATION;
      const stored = await changeAssignment(context, user, (current) =>
        current.isUnassigned || isRetired(current) ? undefined : { ...current, isUnassigned: true },
      );
      return stored === undefined || isRetired(stored) ? 'unknown-user' : 'unassigned';
    },
  };
}

type UidAllocator = (service: string, nodes: readonly ListedStorageNode[], minUid: number) => Promise<number>;

interface UidBlock {
  readonly uids: number[];
  /** The latest revocation of a storage node when the block was created. */
  readonly revokedAt: number;
  refill?: Promise<void> | undefined;
}

/**
 * Creates a uid allocator. It reserves one block at a time, so that no two dbwriters issue the same uid. A node's
 * revocation discards the block: `store move` relies on that, because the users that it imports may have those uids.
 */
function createUidAllocator(context: StoreContext): UidAllocator {
  const blocks = new Map<string, UidBlock>();
  return async (service, nodes, minUid) => {
    const revokedAt = Math.max(0, ...nodes.map((node) => node.revokedAt));
    const reserved = blocks.get(service);
    const block: UidBlock = reserved?.revokedAt === revokedAt ? reserved : { uids: [], revokedAt };
    blocks.set(service, block);
    for (;;) {
      const uid = block.uids.pop();
      if (uid !== undefined && uid >= minUid) return uid;
      if (uid !== undefined) continue;
      const floor = Math.max(minUid, minNewUid(context.now()));
      const firstAfter = ({ number }: CounterState) => Math.max(number + 1, floor);
      block.refill ??= updateCounter(
        context,
        uidCounterName(service),
        (counter) => firstAfter(counter) + UID_BLOCK_SIZE - 1,
      )
        .then((counter) => {
          const first = firstAfter(counter);
          block.uids.push(...Array.from({ length: UID_BLOCK_SIZE }, (_, index) => first + UID_BLOCK_SIZE - 1 - index));
        })
        .finally(() => {
          block.refill = undefined;
        });
      await block.refill;
    }
  };
}

async function assignUser(
  context: AssignmentContext,
  user: ServiceUser,
  { seen, claims, node, minUid = 1, nextUid }: Parameters<AssignUser>[1] & { nextUid: UidAllocator },
): ReturnType<AssignUser> {
  const { nodesOf } = context;
  const { service } = user;
  const stored = await readAssignment(context, user);
  if ((stored?.changeId ?? '') !== (seen?.version ?? '')) return { outcome: 'moved' };
  const list = await nodesOf(service);
  const { nodes, readAt } = list;
  // Use the current node list, because the user's node may have been revoked since `seen` was read.
  const current = resolveAssignment(stored, list);
  const preferredUrl = node ?? (current?.hasNode === true ? current.node : undefined);
  const preferredNode = nodes.find((candidate) => candidate.node === preferredUrl);
  if (node !== undefined && preferredNode === undefined) return { outcome: 'unknown-node' };
  // A user still holds a slot on the node that has their data, even if that node was revoked.
  const currentNodeUrl = stored === undefined || hasAbandonedUid(stored, stored.uid) ? undefined : stored.node;
  const reservation =
    preferredNode === undefined
      ? await chooseNode(context, { service, nodes, currentNodeUrl })
      : await reserveSlot(context, { service, storageNode: preferredNode, currentNodeUrl, allowOverCapacity: true });
  if (reservation === undefined) return { outcome: 'no-capacity' };

  const { storageNode, returnSlot } = reservation;
  const uid = await nextUid(service, nodes, minUid).catch((error: unknown) => {
    returnSlot();
    throw error;
  });
  const next: StoredAssignment = {
    ...claims,
    uid,
    node: storageNode.node,
    isUnassigned: false,
    oldClientStates: supersededClientStates(claims, current),
    placedAt: Math.max(readAt, storageNode.revokedAt + 1),
    changeId: context.newId(),
  };
  const assigned = resolveAssignment(next, { nodes: [storageNode], removed: new Set() });
  const isAssigned = await commitAssignment(context, user, { stored, next, returnSlot });
  if (isAssigned && currentNodeUrl !== undefined && currentNodeUrl !== storageNode.node)
    await context.slots.release({ service, node: currentNodeUrl });
  return isAssigned && assigned !== undefined ? { outcome: 'assigned', user: assigned } : { outcome: 'moved' };
}

/** A storage node on which a slot (capacity for one user) was reserved. */
interface SlotReservation {
  readonly storageNode: ListedStorageNode;
  readonly returnSlot: ReturnSlot;
}

interface Placement {
  readonly stored: StoredAssignment | undefined;
  readonly next: StoredAssignment;
  readonly returnSlot: ReturnSlot;
}

/**
 * Replaces the stored assignment. The slot and the `node_users` entry are rolled back only if the write definitely
 * failed.
 * @returns false if a concurrent change won.
 */
async function commitAssignment(
  context: AssignmentContext,
  user: ServiceUser,
  { stored, next, returnSlot }: Placement,
): Promise<boolean> {
  const { client } = context;
  const entry = { service: user.service, node: next.node, bucket: bucketOf(next.uid), uid: next.uid };
  let writeResult: boolean | StoreUnavailable;
  try {
    const indexValues = { ...entry, email: user.email, written_at: client.timestamp() };
    await client.write(ASSIGNMENT_STATEMENTS.writeNodeUser, indexValues);
    if (stored !== undefined) await queueForPurge(context, user, stored);
    writeResult = await catchUnavailable(replaceAssignment(context, user, { seenId: stored?.changeId ?? '', next }));
    if (writeResult === true) return true;
    if (writeResult instanceof StoreUnavailable && writeResult.outcomeUnknown) throw writeResult;
    // The write may have been applied and then overwritten before its outcome was known. In that case the user has the
    // new uid, so the slot and the index entry must not be rolled back.
    if (writeResult === false && (await readAssignment(context, user))?.uid === next.uid) return false;
    await client.write(ASSIGNMENT_STATEMENTS.dropNodeUser, { ...entry, written_at: client.timestamp() });
  } catch (error) {
    // The write may or may not have been applied, so queue the new uid for purging. The purge skips a uid that is in
    // use. Otherwise it removes the index entry, and frees the slot when it recounts the node's users.
    await queueForPurge(context, user, next).catch(() => undefined);
    throw error;
  }
  returnSlot();
  if (writeResult instanceof StoreUnavailable) throw writeResult;
  return false;
}

/**
 * Takes a slot on one of the two least utilized nodes, chosen at random to spread new users. Falls back to the other
 * nodes in order.
 */
async function chooseNode(
  context: AssignmentContext,
  {
    service,
    nodes,
    currentNodeUrl,
  }: {
    readonly service: string;
    readonly nodes: readonly ListedStorageNode[];
    readonly currentNodeUrl: string | undefined;
  },
): Promise<SlotReservation | undefined> {
  const availableNodes = nodes.filter(({ closed, down }) => !closed && !down);
  const utilizations = await Promise.all(
    availableNodes.map(async (storageNode) => ({
      storageNode,
      utilization: (await context.slots.taken({ service, node: storageNode.node })) / storageNode.capacity,
    })),
  );
  utilizations.sort((left, right) => left.utilization - right.utilization);
  const [first, second, ...others] = utilizations;
  const ordered =
    first !== undefined && second !== undefined && Math.random() < 0.5 ? [second, first, ...others] : utilizations;
  for (const { storageNode } of ordered) {
    const reservation = await reserveSlot(context, { service, storageNode, currentNodeUrl, allowOverCapacity: false });
    if (reservation !== undefined) return reservation;
  }
  return undefined;
}

interface SlotRequest {
  readonly service: string;
  readonly storageNode: ListedStorageNode;
  /** The node on which the user already has a slot. */
  readonly currentNodeUrl: string | undefined;
  readonly allowOverCapacity: boolean;
}

async function reserveSlot(
  { slots }: AssignmentContext,
  { service, storageNode, currentNodeUrl, allowOverCapacity }: SlotRequest,
): Promise<SlotReservation | undefined> {
  if (storageNode.node === currentNodeUrl) return { storageNode, returnSlot: () => undefined };
  const returnSlot = await slots.take(
    { service, node: storageNode.node },
    { capacity: storageNode.capacity, allowOverCapacity },
  );
  return returnSlot && { storageNode, returnSlot };
}
