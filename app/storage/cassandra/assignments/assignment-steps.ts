/** Combines the user and storage node operations, which share a node list cache and a pool of reserved slots. */

import type { AssignmentStore } from '../../assignment-ports.ts';
import type { StoreContext } from '../step.ts';
import { createLeftDataSteps } from './left-data-steps.ts';
import { createMoveSteps } from './move-steps.ts';
import { createNodeList } from './node-list.ts';
import { createNodeSlots } from './node-slots.ts';
import { createNodeSteps } from './node-steps.ts';
import { findUser } from './reader.ts';
import { createUserSteps } from './user-steps.ts';

/**
 * @returns the operations and `giveBack`, which releases the reserved slots and must be called before the client is
 * closed.
 */
export function createAssignmentSteps(
  context: StoreContext,
): Omit<AssignmentStore, 'ping' | 'close'> & { giveBack(): Promise<void> } {
  const slots = createNodeSlots(context);
  const { nodesOf, forget } = createNodeList(context);
  const shared = { ...context, slots, nodesOf };
  return {
    findUser: (user) => findUser(user, { read: context.client.read, nodesOf }),
    ...createUserSteps(shared),
    ...createNodeSteps({ ...shared, forgetNodes: forget }),
    ...createLeftDataSteps(shared),
    ...createMoveSteps(shared),
    giveBack: slots.close,
  };
}
