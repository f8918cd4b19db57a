/**
 * Assembles the Cassandra store for dbwriters. Each operation is a few single-partition reads and writes, with at most
 * one externally visible LWT.
 */

import { randomUUID } from 'node:crypto';
import type { AssignmentStore } from '../assignment-ports.ts';
import type { AccountStore } from '../ports.ts';
import { createAccountLifecycle } from './account-lifecycle.ts';
import { createAccountOperations } from './account-operations.ts';
import { createAssignmentOperations } from './assignments/assignment-operations.ts';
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
import { createTokenOperations } from './token-operations.ts';

/** An operation takes longer only if the cluster is partitioned or overloaded, and by then the caller has timed out. */
const OPERATION_TIMEOUT_MS = 4000;

type OptionalKeys = 'newId' | 'stepMsMax';

/**
 * Creates the store on a connected client. The schema must be compatible with this release. Closing the store closes
 * the client.
 */
export function createCassandraStore({
  newId = randomUUID,
  stepMsMax = OPERATION_TIMEOUT_MS,
  ...options
}: Omit<StoreContext, OptionalKeys> & Partial<Pick<StoreContext, OptionalKeys>>): AccountStore & AssignmentStore {
  const context = { ...options, newId, stepMsMax };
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
    ...createDeviceOperations({ ...context, reader }),
    ...createDeviceCommandOperations(context),
    ...createLimitOperations(context),
    ...createMailOperations(context),
    ...createFeedLease(context),
    eventsAfter: (cursor, limit) => feed.after(cursor, limit),
    prune: createJanitor(context.client, lifecycle),
    close: async () => {
      await assignments.giveBack().catch(() => undefined);
      await reader.close();
    },
  };
}
