/** The SQL store for dbwriters: one implementation for every dialect. */

import type { AssignmentStore } from '../assignment-ports.ts';
import type { AccountStore } from '../ports.ts';
import { createAccountOperations } from './account-operations.ts';
import { createLeftDataOperations } from './assignments/left-data-operations.ts';
import { createNodeOperations } from './assignments/node-operations.ts';
import { createAssignmentReader } from './assignments/reader.ts';
import { createUserOperations } from './assignments/user-operations.ts';
import { createDeviceCommandOperations } from './device-command-operations.ts';
import { createDeviceOperations } from './device-operations.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { createEmailChangeOperations } from './email-change.ts';
import { readEvents, takeFeed } from './events.ts';
import { createLimitOperations } from './limit-operations.ts';
import { createMailOperations } from './mail-operations.ts';
import { pruneRows } from './prune.ts';
import { withReadBack } from './read-back.ts';
import { createSqlReader } from './reader.ts';
import { createTokenOperations } from './token-operations.ts';
import { withStoreErrors } from './unavailable.ts';
import { withWriteHealth } from './write-health.ts';

/** Creates the store on an open connection. The schema must be current. Closing the store closes the connection. */
export function createSqlStore(context: SqlStoreContext): AccountStore & AssignmentStore {
  const { connection } = context;
  const store: AccountStore & AssignmentStore = {
    ...createAssignmentReader(connection),
    ...createSqlReader(connection),
    ...createAccountOperations(context),
    ...createEmailChangeOperations(context),
    ...createTokenOperations(context),
    ...createDeviceOperations(context),
    ...createDeviceCommandOperations(context),
    ...createLimitOperations(context),
    ...createMailOperations(context),
    ...createUserOperations(context),
    ...createNodeOperations(context),
    ...createLeftDataOperations(connection),
    emailsAfter: (after, limit, containing = []) =>
      withStoreErrors(async () => {
        const keys = connection.database.selectFrom('accounts').select('normalizedEmail').orderBy('normalizedEmail');
        const rows = await keys
          .where('normalizedEmail', '>', after ?? '')
          .$if(containing.length > 0, (query) =>
            query.where(({ eb, fn, or, val }) =>
              or(containing.map((text) => eb(fn('instr', ['normalizedEmail', val(text)]), '>', 0))),
            ),
          )
          .limit(limit)
          .execute();
        return rows.flatMap(({ normalizedEmail }) => normalizedEmail ?? []);
      }),
    eventsAfter: (after, limit) => withStoreErrors(() => readEvents(context, { after, limit })),
    takeFeed: (reader, lease) => withStoreErrors(() => takeFeed(context, reader, lease)),
    prune: (options) => withStoreErrors(() => pruneRows(context, options)),
  };
  return withWriteHealth(connection.dialect === 'mysql' ? withReadBack(store, connection.database) : store, connection);
}
