/** Combines the user and storage node operations, which share a node list cache and a pool of reserved slots. */

import type { AssignmentStore } from '../../assignment-ports.ts';
import type { StoreContext } from '../operation.ts';
import { createLeftDataOperations } from './left-data-operations.ts';
import { createMoveOperations } from './move-operations.ts';
import { createNodeList } from './node-list.ts';
import { createNodeOperations } from './node-operations.ts';
import { createNodeSlots } from './node-slots.ts';
import { findUser } from './reader.ts';
import { createUserOperations } from './user-operations.ts';

/**
 * @returns the operations and `giveBack`, which releases the reserved slots and must be called before the client is
 * closed.
 */
export function createAssignmentOperations(
  context: StoreContext,
): Omit<AssignmentStore, 'ping' | 'close'> & { giveBack(): Promise<void> } {
  const slots = createNodeSlots(context);
  const { nodesOf, forget } = createNodeList(context);
  const shared = { ...context, slots, nodesOf };
  return {
    findUser: (user) => findUser(user, { read: context.client.read, nodesOf }),
    ...createUserOperations(shared),
    ...createNodeOperations({ ...shared, forgetNodes: forget }),
    ...createLeftDataOperations(shared),
    ...createMoveOperations(shared),
    giveBack: slots.close,
  };
}
