/**
 * Assigns users to Sync storage nodes in Cassandra. Each change is one global LWT. The outcome `moved` means that a
 * concurrent change won.
 */

import { clientStatesBefore, RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import { leastUid } from '../../../domain/assignments/least-uid.ts';
import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import type { AssignmentStore, ServiceUser } from '../../assignment-ports.ts';
import { StoreUnavailable } from '../../errors.ts';
import { catchUnavailable } from '../lwt.ts';
import type { StoreContext } from '../operation.ts';
import { assignmentOf, hasLeft, type StoredAssignment } from './assignment-row.ts';
import { type CounterState, changeNumber } from './counters.ts';
import type { ListedStorageNode, NodeListSnapshot } from './node-list.ts';
import type { NodeSlots, ReturnSlot } from './node-slots.ts';
import { findUser } from './reader.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';
import { bucketOf, changeAssignment, readAssignment, replaceAssignment, writeLeftData } from './user-change.ts';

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
  const inEveryService = async (email: string, change: Parameters<typeof changeAssignment>[2]): Promise<boolean> => {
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
      const isKnown = await inEveryService(email, (stored) =>
        stored.generation === RETIRED_GENERATION ? undefined : { ...stored, generation: RETIRED_GENERATION },
      );
      return isKnown ? 'retired' : 'unknown-user';
    },

    endOlderCredentials: async (email, { generation }) => {
      await inEveryService(email, (stored) => {
        const last = BigInt(generation - 1);
        return stored.generation < last ? { ...stored, generation: last } : undefined;
      });
    },

    unassignUser: async (user) => {
      const isRetired = ({ generation }: StoredAssignment) => generation === RETIRED_GENERATION;
      const stored = await changeAssignment(context, user, (found) =>
        found.isUnassigned || isRetired(found) ? undefined : { ...found, isUnassigned: true },
      );
      return stored === undefined || isRetired(stored) ? 'unknown-user' : 'unassigned';
    },
  };
}

/** Creates a uid allocator. It reserves one block at a time, so that no two dbwriters issue the same uid. */
function createUidAllocator(context: StoreContext): (service: string) => Promise<number> {
  const blocks = new Map<string, { readonly uids: number[]; refill: Promise<void> | undefined }>();
  return async (service) => {
    const block = blocks.get(service) ?? { uids: [], refill: undefined };
    blocks.set(service, block);
    for (;;) {
      const uid = block.uids.pop();
      if (uid !== undefined) return uid;
      const least = leastUid(context.now());
      const firstAfter = ({ number }: CounterState) => Math.max(number + 1, least);
      block.refill ??= changeNumber(context, `uid ${service}`, (given) => firstAfter(given) + UID_BLOCK_SIZE - 1)
        .then((given) => {
          const first = firstAfter(given);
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
  { seen, claims, node, nextUid }: Parameters<AssignUser>[1] & { nextUid: (service: string) => Promise<number> },
): ReturnType<AssignUser> {
  const { nodesOf } = context;
  const { service } = user;
  const stored = await readAssignment(context, user);
  if ((stored?.changeId ?? '') !== (seen?.version ?? '')) return { outcome: 'moved' };
  const list = await nodesOf(service);
  const { nodes, readAt } = list;
  // Use the current node list, because the user's node may have been revoked since `seen` was read.
  const known = assignmentOf(stored, list);
  const address = node ?? (known?.hasNode === true ? known.node : undefined);
  const wanted = nodes.find((one) => one.node === address);
  if (node !== undefined && wanted === undefined) return { outcome: 'unknown-node' };
  // A user still holds a slot on the node that has their data, even if that node was revoked.
  const held = stored === undefined || hasLeft(stored, stored.uid) ? undefined : stored.node;
  const taken =
    wanted === undefined
      ? await chooseNode(context, { service, nodes, held })
      : await takeNode(context, { service, place: wanted, held, beyond: true });
  if (taken === undefined) return { outcome: 'no-capacity' };

  const { place, giveBack } = taken;
  const uid = await nextUid(service).catch((error: unknown) => {
    giveBack();
    throw error;
  });
  const next: StoredAssignment = {
    ...claims,
    uid,
    node: place.node,
    isUnassigned: false,
    oldClientStates: clientStatesBefore(claims, known),
    placedAt: Math.max(readAt, place.revokedAt + 1),
    changeId: context.newId(),
  };
  const assigned = assignmentOf(next, { nodes: [place], removed: new Set() });
  const isPlaced = await assignNode(context, user, { stored, next, giveBack });
  if (isPlaced && held !== undefined && held !== place.node) await context.slots.release({ service, node: held });
  return isPlaced && assigned !== undefined ? { outcome: 'assigned', user: assigned } : { outcome: 'moved' };
}

/** A storage node on which a slot (capacity for one user) was reserved. */
interface TakenNode {
  readonly place: ListedStorageNode;
  readonly giveBack: ReturnSlot;
}

interface Placement {
  readonly stored: StoredAssignment | undefined;
  readonly next: StoredAssignment;
  readonly giveBack: ReturnSlot;
}

/**
 * Replaces the stored assignment. The slot and the `node_users` entry are rolled back only if the write definitely
 * failed.
 * @returns false if a concurrent change won.
 */
async function assignNode(
  context: AssignmentContext,
  user: ServiceUser,
  { stored, next, giveBack }: Placement,
): Promise<boolean> {
  const { client } = context;
  const entry = { service: user.service, node: next.node, bucket: bucketOf(next.uid), uid: next.uid };
  let placed: boolean | StoreUnavailable;
  try {
    const written = { ...entry, email: user.email, written_at: client.timestamp() };
    await client.write(ASSIGNMENT_STATEMENTS.writeNodeUser, written);
    if (stored !== undefined) await writeLeftData(context, user, stored);
    placed = await catchUnavailable(replaceAssignment(context, user, { seenId: stored?.changeId ?? '', next }));
    if (placed === true) return true;
    if (placed instanceof StoreUnavailable && placed.outcomeUnknown) throw placed;
    // The write may have been applied and then overwritten before its outcome was known. In that case the user has the
    // new uid.
    if (placed === false && (await readAssignment(context, user))?.uid === next.uid) return false;
    await client.write(ASSIGNMENT_STATEMENTS.dropNodeUser, { ...entry, written_at: client.timestamp() });
  } catch (error) {
    // The outcome is unknown, so let the purge resolve it: if the user has another uid, the purge removes the entry and
    // its recount frees the slot.
    await writeLeftData(context, user, next).catch(() => undefined);
    throw error;
  }
  giveBack();
  if (placed instanceof StoreUnavailable) throw placed;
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
    held,
  }: { readonly service: string; readonly nodes: readonly ListedStorageNode[]; readonly held: string | undefined },
): Promise<TakenNode | undefined> {
  const open = nodes.filter(({ closed, down }) => !closed && !down);
  const used = await Promise.all(
    open.map(async (place) => ({
      place,
      // The fraction of the node's capacity that is in use.
      part: (await context.slots.taken({ service, node: place.node })) / place.capacity,
    })),
  );
  used.sort((left, right) => left.part - right.part);
  const [first, second, ...others] = used;
  const ordered =
    first !== undefined && second !== undefined && Math.random() < 0.5 ? [second, first, ...others] : used;
  for (const { place } of ordered) {
    const taken = await takeNode(context, { service, place, held, beyond: false });
    if (taken !== undefined) return taken;
  }
  return undefined;
}

interface WantedNode {
  readonly service: string;
  readonly place: ListedStorageNode;
  /** The node on which the user already has a slot. */
  readonly held: string | undefined;
  /** Takes the slot even if the node is full. */
  readonly beyond: boolean;
}

async function takeNode(
  { slots }: AssignmentContext,
  { service, place, held, beyond }: WantedNode,
): Promise<TakenNode | undefined> {
  if (place.node === held) return { place, giveBack: () => undefined };
  const giveBack = await slots.take({ service, node: place.node }, { capacity: place.capacity, beyond });
  return giveBack && { place, giveBack };
}
