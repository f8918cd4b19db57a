/**
 * Assembles the Cassandra store for the dbwriter service. Each operation is a few single-partition reads and writes,
 * with at most one LWT whose effect clients can see.
 */

import { randomUUID } from 'node:crypto';
import { uidAfterRestore } from '../../domain/assignments/least-uid.ts';
import type { AssignmentStore } from '../assignment-ports.ts';
import type { AccountStore } from '../ports.ts';
import { createAccountLifecycle } from './account-lifecycle.ts';
import { createAccountOperations } from './account-operations.ts';
import { raiseUidCounters } from './assignments/counters.ts';
import { createLeftDataOperations } from './assignments/left-data-operations.ts';
import { createMoveOperations } from './assignments/move-operations.ts';
import { createNodeList } from './assignments/node-list.ts';
import { createNodeOperations } from './assignments/node-operations.ts';
import { createNodeSlots } from './assignments/node-slots.ts';
import { findUser, isSignedOut } from './assignments/reader.ts';
import { createUserOperations } from './assignments/user-operations.ts';
import { textOf } from './columns.ts';
import { createDeviceCommandOperations } from './device-command-operations.ts';
import { createDeviceOperations } from './device-operations.ts';
import { createEventFeed } from './events.ts';
import { createFeedLease } from './feed-lease.ts';
import { createJanitor } from './janitor.ts';
import { createLimitOperations } from './limit-operations.ts';
import { createMailOperations } from './mail-operations.ts';
import type { StoreContext } from './operation.ts';
import { createCassandraReader } from './reader.ts';
import { createSessionOperations } from './session-operations.ts';
import { STATEMENTS } from './statements.ts';
import { createTokenOperations } from './token-operations.ts';

/**
 * Time limit of one store operation. It is reached only if the cluster is partitioned or overloaded, and by then the
 * caller has timed out.
 */
const OPERATION_TIMEOUT_MS = 4000;

type OptionalKeys = 'newId' | 'operationTimeoutMs';

export interface CassandraStore extends AccountStore, AssignmentStore {
  /** Skips the Sync uids that may have been assigned since the backup from which the cluster was restored. */
  skipLostUids(backupAt: number): Promise<void>;
}

/**
 * Creates the store on a connected client. The schema must be compatible with this release. Closing the store closes
 * the client.
 */
export function createCassandraStore({
  newId = randomUUID,
  operationTimeoutMs = OPERATION_TIMEOUT_MS,
  ...options
}: Omit<StoreContext, OptionalKeys> & Partial<Pick<StoreContext, OptionalKeys>>): CassandraStore {
  const context = { ...options, newId, operationTimeoutMs };
  const feed = createEventFeed(context);
  const reader = createCassandraReader(context);
  const assignments = createAssignmentOperations(context);
  const lifecycle = createAccountLifecycle(context, feed);
  return {
    ...assignments,
    ...reader,
    ...createAccountOperations(context, feed),
    ...lifecycle,
    ...createSessionOperations(context, feed),
    ...createTokenOperations(context, reader),
    ...createDeviceOperations({ ...context, reader, feed }),
    ...createDeviceCommandOperations(context),
    ...createLimitOperations(context),
    ...createMailOperations(context),
    ...createFeedLease(context),
    newestForgotTokenAt: async () => undefined,
    emailsAfter: (after, limit, containing = []) => findAccountKeys(context, { after, limit, containing }),
    eventsAfter: (cursor, limit) => feed.after(cursor, limit),
    skipLostUids: (backupAt) =>
      raiseUidCounters(context, (lastUid) => uidAfterRestore(lastUid, { backupAt, now: context.now() })),
    prune: createJanitor(context.client, lifecycle),
    close: async () => {
      await assignments.giveBack().catch(() => undefined);
      await reader.close();
    },
  };
}

/**
 * Combines the operations that assign Sync users to storage nodes. They share a cached node list and a pool of slots
 * (storage node capacity that this process has reserved for new users).
 * @returns the operations and `giveBack`, which releases the reserved slots and must be called before the client is
 * closed.
 */
function createAssignmentOperations(
  context: StoreContext,
): Omit<AssignmentStore, 'ping' | 'close'> & { giveBack(): Promise<void> } {
  const slots = createNodeSlots(context);
  const { nodesOf, forget: invalidateNodeCache } = createNodeList(context);
  const assignmentContext = { ...context, slots, nodesOf };
  return {
    findUser: (user) => findUser(user, { read: context.client.read, nodesOf }),
    isSignedOut: (storedId) => isSignedOut(context.client, storedId),
    ...createUserOperations(assignmentContext),
    ...createNodeOperations({ ...assignmentContext, invalidateNodeCache }),
    ...createLeftDataOperations(assignmentContext),
    ...createMoveOperations(assignmentContext),
    giveBack: slots.close,
  };
}

/** CQL cannot match part of a key, so this reads pages until it has enough keys or reaches the end. */
async function findAccountKeys(
  { client }: StoreContext,
  { after, limit, containing }: { after: string | undefined; limit: number; containing: readonly string[] },
): Promise<readonly string[]> {
  const found: string[] = [];
  for (let cursor = after; found.length < limit;) {
    const rows =
      cursor === undefined
        ? await client.read(STATEMENTS.firstAccounts, { rows_max: limit })
        : await client.read(STATEMENTS.accountsAfter, { normalized_email: cursor, rows_max: limit });
    const keys = rows.map((row) => textOf(row, 'normalized_email'));
    found.push(...keys.filter((key) => containing.length === 0 || containing.some((text) => key.includes(text))));
    if (keys.length < limit) break;
    cursor = keys.at(-1);
  }
  return found.slice(0, limit);
}
