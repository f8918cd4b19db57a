/** The list of Sync users that a backup holds instead of the accounts if those are in MySQL. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { BackupRefused, USER_LIST_FILE } from '../archive/manifest.ts';
import { readSecretFile } from './secret-files.ts';

const userListSchema = z.object({
  accounts: z.int(),
  unopenedAccounts: z.int(),
  /** The owner of each Sync uid that has data. */
  owners: z.array(z.tuple([z.int(), z.string()])),
});
export type UserList = z.infer<typeof userListSchema>;

/** Whether the copy is of a box whose accounts are in MySQL. Only such a copy has a user list. */
export function hasAccountsInMysql(copyFolder: string): boolean {
  return existsSync(join(copyFolder, USER_LIST_FILE));
}

/** @throws BackupRefused */
export async function readUserList(copyFolder: string): Promise<UserList> {
  const list = await readSecretFile(join(copyFolder, USER_LIST_FILE), userListSchema);
  if (list === undefined) throw new BackupRefused(`${USER_LIST_FILE} is damaged`);
  return list;
}
