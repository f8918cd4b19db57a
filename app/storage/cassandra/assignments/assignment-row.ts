/** Converts rows of `picl_claims.assignments`, which record each user's storage node, to assignment objects. */

import type { KnownUser } from '../../../domain/assignments/decide-user.ts';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import type { Assignment } from '../../assignment-ports.ts';
import type { Row } from '../client.ts';
import { textOf } from '../columns.ts';
import { assignmentRecord } from './columns.ts';
import type { NodeListSnapshot } from './node-list.ts';

export interface StoredAssignment extends Omit<KnownUser, 'hasNode'> {
  readonly uid: number;
  readonly node: string;
  /**
   * When the node list used for this assignment was read, in epoch ms. Any later revocation of the node applies to the
   * user.
   */
  readonly placedAt: number;
  /** Whether the user was unassigned from the node. */
  readonly isUnassigned: boolean;
  readonly changeId: string;
}

/** Undefined for a user who never had a node. */
export function storedAssignment(row: Row | undefined): StoredAssignment | undefined {
  return row === undefined || textOf(row, 'change_id') === '' ? undefined : assignmentRecord(row);
}

/**
 * Returns the assignment as services see it. The local node list may be stale, so a user keeps a node that is not
 * listed yet.
 */
export function resolveAssignment(
  stored: StoredAssignment | undefined,
  { nodes, removed }: Pick<NodeListSnapshot, 'nodes' | 'removed'>,
): Assignment | undefined {
  if (stored === undefined) return undefined;
  const node = nodes.find(({ node: nodeUrl }) => nodeUrl === stored.node);
  const { placedAt, isUnassigned, changeId: version, ...user } = stored;
  const isNodeValid = node === undefined ? !removed.has(stored.node) : placedAt > node.revokedAt;
  return { ...user, version, hasNode: isNodeValid && !isUnassigned };
}

/** Whether the user has stopped using this uid, so that its data can be purged. */
export function hasAbandonedUid(stored: Omit<StoredAssignment, 'changeId'> | undefined, uid: number): boolean {
  return stored?.uid !== uid || stored.isUnassigned || stored.generation === RETIRED_GENERATION;
}
