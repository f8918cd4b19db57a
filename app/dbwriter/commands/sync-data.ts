/** Commands that measure and delete an account's Firefox Sync data. */

import type { AccountWriter } from '../../storage/commands/table.ts';
import { provePassword } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { proveSession } from './proofs.ts';

export function createSyncDataCommands(
  context: CommandContext,
): Pick<AccountWriter, 'measureSyncData' | 'deleteSyncData'> {
  const { syncData } = context;
  return {
    measureSyncData: async (signed) => {
      const proven = await proveSession(context, 'measureSyncData', signed);
      if (proven === undefined) return { outcome: 'invalid-token' };
      const collections = await syncData?.measure(proven.account.uid);
      return collections === undefined ? { outcome: 'elsewhere' } : { outcome: 'measured', collections };
    },
    deleteSyncData: async (input) => {
      const proven = await provePassword(context, input);
      if (proven.outcome !== 'right') return proven;
      const isDeleted = await syncData?.delete(proven.account.uid);
      return { outcome: isDeleted === true ? 'deleted' : 'elsewhere' };
    },
  };
}
