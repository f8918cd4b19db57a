/** The SQL store for dbwriters: one implementation for every dialect. */

import type { AssignmentStore } from '../assignment-ports.ts';
import type { AccountStore } from '../ports.ts';
import { createAccountSteps } from './account-steps.ts';
import { createLeftDataSteps } from './assignments/left-data-steps.ts';
import { createNodeSteps } from './assignments/node-steps.ts';
import { createAssignmentReader } from './assignments/reader.ts';
import { createUserSteps } from './assignments/user-steps.ts';
import { createDeviceCommandSteps } from './device-command-steps.ts';
import { createDeviceSteps } from './device-steps.ts';
import type { SqlConnection } from './dialect/dialect.ts';
import { readEvents, takeFeed } from './events.ts';
import { createLimitSteps } from './limit-steps.ts';
import { createMailSteps } from './mail-steps.ts';
import { pruneRows } from './prune.ts';
import { createSqlReader } from './reader.ts';
import { createTokenSteps } from './token-steps.ts';
import { storeStep } from './unavailable.ts';

export interface SqlStoreContext {
  readonly connection: SqlConnection;
  /** The region of the events. */
  readonly region: string;
  /** The host in `UID@HOST`, the address by which services know our accounts. */
  readonly accountsHost: string;
  /** ms since the epoch */
  readonly now: () => number;
}

/** Creates the store on an open connection. The schema must be current. Closing the store closes the connection. */
export function createSqlStore(context: SqlStoreContext): AccountStore & AssignmentStore {
  const { connection, region } = context;
  return {
    ...createAssignmentReader(connection),
    ...createSqlReader(connection),
    ...createAccountSteps(context),
    ...createTokenSteps(context),
    ...createDeviceSteps(context),
    ...createDeviceCommandSteps(context),
    ...createLimitSteps(context),
    ...createMailSteps(context),
    ...createUserSteps(context),
    ...createNodeSteps(context),
    ...createLeftDataSteps(connection),
    eventsAfter: (after, limit) => storeStep(() => readEvents(connection.database, { region, after, limit })),
    takeFeed: (reader, turn) => storeStep(() => takeFeed(connection.database, { region, reader, turn })),
    prune: (options) => storeStep(() => pruneRows(connection.database, { region, options })),
  };
}
