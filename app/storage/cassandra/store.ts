/**
 * Assembles the Cassandra store for dbwriters. Each operation is a few single-partition reads and writes, with at most
 * one externally visible LWT.
 */

import { randomUUID } from 'node:crypto';
import type { AssignmentStore } from '../assignment-ports.ts';
import type { AccountStore } from '../ports.ts';
import { createAccountLifecycle } from './account-lifecycle.ts';
import { createAccountSteps } from './account-steps.ts';
import { createAssignmentSteps } from './assignments/assignment-steps.ts';
import { createDeviceCommandSteps } from './device-command-steps.ts';
import { createDeviceSteps } from './device-steps.ts';
import { createEventFeed } from './events.ts';
import { createFeedLease } from './feed-lease.ts';
import { createJanitor } from './janitor.ts';
import { createLimitSteps } from './limit-steps.ts';
import { createMailSteps } from './mail-steps.ts';
import { createCassandraReader } from './reader.ts';
import { createSessionSteps } from './session-steps.ts';
import type { StoreContext } from './step.ts';
import { createTokenSteps } from './token-steps.ts';

/** An operation takes longer only if the cluster is partitioned or overloaded, and by then the caller has timed out. */
const STEP_MS_MAX = 4000;

type Chosen = 'newId' | 'stepMsMax';

/**
 * Creates the store on a connected client. The schema must be compatible with this release. Closing the store closes
 * the client.
 */
export function createCassandraStore({
  newId = randomUUID,
  stepMsMax = STEP_MS_MAX,
  ...options
}: Omit<StoreContext, Chosen> & Partial<Pick<StoreContext, Chosen>>): AccountStore & AssignmentStore {
  const context = { ...options, newId, stepMsMax };
  const feed = createEventFeed(context);
  const reader = createCassandraReader(context);
  const assignments = createAssignmentSteps(context);
  const lifecycle = createAccountLifecycle(context, feed);
  return {
    ...assignments,
    ...reader,
    ...createAccountSteps(context, feed),
    ...lifecycle,
    ...createSessionSteps(context, feed),
    ...createTokenSteps(context, reader),
    ...createDeviceSteps({ ...context, reader }),
    ...createDeviceCommandSteps(context),
    ...createLimitSteps(context),
    ...createMailSteps(context),
    ...createFeedLease(context),
    eventsAfter: (cursor, limit) => feed.after(cursor, limit),
    prune: createJanitor(context.client, lifecycle),
    close: async () => {
      await assignments.giveBack().catch(() => undefined);
      await reader.close();
    },
  };
}
