/**
 * The dbwriter commands that measure and delete an account's Firefox Sync data. The outcome `elsewhere` means that the
 * data is on an external storage node.
 */

import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import type { CommandContext } from './context.ts';
import { authenticateSession } from './proofs.ts';
import { authorizePasswordAction } from './security-record.ts';

export function createSyncDataCommands(
  context: CommandContext,
): Pick<AccountWriter, 'measureSyncData' | 'deleteSyncData'> {
  const { syncData } = context;
  return {
    measureSyncData: async (signedRequest) => {
      const auth = await authenticateSession(context, 'measureSyncData', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const collections = await syncData?.measure(auth.account.uid);
      return collections === undefined ? { outcome: 'elsewhere' } : { outcome: 'measured', collections };
    },
    deleteSyncData: async (input) => {
      const auth = await authorizePasswordAction(context, 'deleteSyncData', input);
      if (auth.outcome !== 'correct-password') return auth;
      const isDeleted = await syncData?.delete(auth.account.uid);
      return { outcome: isDeleted === true ? 'deleted' : 'elsewhere' };
    },
  };
}
