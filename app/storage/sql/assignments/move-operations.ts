/**
 * Renames users and storage nodes in a SQL store when a server's host name changes. Each operation is one transaction.
 */

import type { AssignmentStore } from '../../assignment-ports.ts';
import type { SqlStoreContext } from '../dialect/dialect.ts';
import { createTransactionRunner, withStoreErrors } from '../unavailable.ts';
import { findNode, releaseAssignments } from './node-choice.ts';

type MoveOperations = Pick<AssignmentStore, 'usersOf' | 'renameUsers' | 'moveNodeUsers'>;

export function createMoveOperations({ connection, now }: SqlStoreContext): MoveOperations {
  const { database } = connection;
  const { withLock } = createTransactionRunner(connection);
  const serviceIdQuery = (service: string) =>
    database.selectFrom('services').select('id').where('service', '=', service);
  return {
    usersOf: (service) =>
      withStoreErrors(async () => {
        const rows = await database
          .selectFrom('users')
          .select('email')
          .distinct()
          .where('service', '=', serviceIdQuery(service))
          .execute();
        return rows.map(({ email }) => email);
      }),

    renameUsers: (service, renames) =>
      withLock(['assignments'], async (transaction) => {
        for (const { from, to } of renames) {
          const existingUser = await transaction
            .selectFrom('users')
            .select('uid')
            .where('email', '=', to)
            .where('service', '=', serviceIdQuery(service))
            .executeTakeFirst();
          if (existingUser !== undefined) throw new Error(`${from} cannot be renamed: there is already a user ${to}`);
          await transaction
            .updateTable('users')
            .set({ email: to })
            .where('email', '=', from)
            .where('service', '=', serviceIdQuery(service))
            .execute();
        }
      }),

    moveNodeUsers: (service, { from, to }) =>
      withLock(['assignments'], async (transaction) => {
        const source = await findNode(transaction, service, from);
        const target = await findNode(transaction, service, to);
        if (source === undefined || target === undefined) return 'unknown-node';
        const revokedUsers = await transaction
          .selectFrom('users')
          .select('uid')
          .where('nodeid', '=', source.id)
          .where('replaced_at', 'is', null)
          .where('created_at', '<=', source.revokedBefore)
          .execute();
        for (const { uid } of revokedUsers) await releaseAssignments(transaction, { uids: [uid], leftAt: now() });
        // Assignments created up to a node's `revokedBefore` time are invalid. Advance `created_at` past the target
        // node's time, so that the moved assignments stay valid.
        await transaction
          .updateTable('users')
          .set({ created_at: target.revokedBefore + 1 })
          .where('nodeid', '=', source.id)
          .where('replaced_at', 'is', null)
          .where('created_at', '<=', target.revokedBefore)
          .execute();
        await transaction.updateTable('users').set({ nodeid: target.id }).where('nodeid', '=', source.id).execute();
        return 'moved';
      }),
  };
}
