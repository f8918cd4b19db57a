/**
 * An operator command that swaps a user's active Sync data with a "kept" data set, which was retained during a server
 * migration.
 */

import type { NodeWriter } from '../../../dbwriter-protocol/table.ts';
import { keptUser, parseAccountUser } from '../../../domain/assignments/account-users.ts';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import type { AssignmentStore } from '../../../storage/assignment-ports.ts';
import { hasOlderKeys, isLive } from '../../../storage/move-users.ts';
import type { AccountReader } from '../../../storage/ports.ts';

const REQUESTER = { clientAddress: 'operators' };

export async function switchUser(
  store: AssignmentStore & Pick<AccountReader, 'accountByUid'>,
  { service, email, set }: Parameters<NodeWriter['switchUser']>[0],
): ReturnType<NodeWriter['switchUser']> {
  const findUser = async (userName: string) =>
    (await store.confirmedUser({ service, email: userName }, REQUESTER)).user;
  const parsedUser = parseAccountUser(email);
  const account =
    parsedUser && parsedUser.kept === undefined ? await store.accountByUid(parsedUser.uid, REQUESTER) : undefined;
  if (account === undefined) return { outcome: 'unknown-user' };
  const keptUserName = keptUser(email, set);
  const current = await findUser(email);
  const kept = await findUser(keptUserName);
  if (current?.generation === RETIRED_GENERATION) return { outcome: 'retired-user' };
  if (kept === undefined || !isLive(kept)) return { outcome: 'no-kept-data' };
  // Reject data that is encrypted with an old key. The next sign-in would replace the data set, and the next purge
  // would delete it.
  if (hasOlderKeys(kept, account)) return { outcome: 'older-keys' };
  // Password changes are not applied to kept data sets. Apply the latest change now, so that credentials from before
  // that change cannot access the data.
  await store.endOlderCredentials(keptUserName, { generation: account.generation });
  // The swap needs a temporary name. Use the next unused set number, so that the data can still be found if the swap is
  // interrupted.
  let freeSetNumber = set + 1;
  while ((await findUser(keptUser(email, freeSetNumber))) !== undefined) freeSetNumber += 1;
  await store.renameUsers(service, [
    { from: email, to: keptUser(email, freeSetNumber) },
    { from: keptUserName, to: email },
    { from: keptUser(email, freeSetNumber), to: keptUserName },
  ]);
  return { outcome: 'switched', uid: kept.uid };
}
