/**
 * An operator command that swaps a user's active Sync data with a "kept" data set, which was retained during a server
 * migration.
 */

import { keptUser, parseAccountUser } from '../../../domain/assignments/account-users.ts';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import type { AssignmentStore } from '../../../storage/assignment-ports.ts';
import type { NodeWriter } from '../../../storage/commands/table.ts';
import { hasOlderKeys, isLive } from '../../../storage/move-users.ts';
import type { AccountReader } from '../../../storage/ports.ts';

const REQUESTER = { clientAddress: 'operators' };

export async function switchUser(
  store: AssignmentStore & Pick<AccountReader, 'accountByUid'>,
  { service, email, set }: Parameters<NodeWriter['switchUser']>[0],
): ReturnType<NodeWriter['switchUser']> {
  const find = async (address: string) => (await store.confirmedUser({ service, email: address }, REQUESTER)).user;
  const named = parseAccountUser(email);
  const account = named && named.kept === undefined ? await store.accountByUid(named.uid, REQUESTER) : undefined;
  if (account === undefined) return { outcome: 'unknown-user' };
  const keptAddress = keptUser(email, set);
  const [current, kept] = [await find(email), await find(keptAddress)];
  if (current?.generation === RETIRED_GENERATION) return { outcome: 'retired-user' };
  if (kept === undefined || !isLive(kept)) return { outcome: 'no-kept-data' };
  // Reject data that is encrypted with an old key. The next sign-in would replace the data set, and the next purge
  // would delete it.
  if (hasOlderKeys(kept, account)) return { outcome: 'older-keys' };
  // Password changes are not applied to kept data sets, so apply the account's current generation now.
  await store.endOlderCredentials(keptAddress, { generation: account.generation });
  // Use the next unused set number as the temporary name, so that the data can still be found if the swap is
  // interrupted.
  let free = set + 1;
  while ((await find(keptUser(email, free))) !== undefined) free += 1;
  await store.renameUsers(service, [
    { from: email, to: keptUser(email, free) },
    { from: keptAddress, to: email },
    { from: keptUser(email, free), to: keptAddress },
  ]);
  return { outcome: 'switched', uid: kept.uid };
}
