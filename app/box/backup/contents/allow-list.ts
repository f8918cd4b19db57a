/** Chooses the allow list and the notes that a restore leaves in the data folder of a box with external accounts. */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { allowListSchema, EMPTY_ALLOW_LIST } from '../../../services/tokenserver/allowed-users.ts';
import { isReadOnly } from '../../data-folder/ownership.ts';
import { unstage } from '../../data-folder/replacing.ts';
import { ALLOWED_USERS_FILE } from '../../external-accounts/external-accounts-files.ts';
import { USER_NOTES_FILE, userNotesSchema } from '../../users/notes.ts';
import { readSecretFile } from './secret-files.ts';

interface AllowListOptions {
  /** The unpacked backup. */
  readonly staging: string;
  readonly folder: string;
  /** Whether the folder's own files are at least as new as the backup's. */
  readonly isFolderNewer: boolean;
}

/** @throws if the list cannot be read, so that it is not treated as lost */
export async function hasUsableAllowList(folder: string): Promise<boolean> {
  return (await readSecretFile(join(folder, ALLOWED_USERS_FILE), allowListSchema)) !== undefined;
}

/** Keeps the folder's list if it is newer, so that a disallowed user stays out. @returns warnings */
export async function stageAllowList({ staging, folder, isFolderNewer }: AllowListOptions): Promise<readonly string[]> {
  if ((await hasUsableAllowList(folder)) && (isFolderNewer || isReadOnly(folder, ALLOWED_USERS_FILE))) {
    unstage(staging, ALLOWED_USERS_FILE);
    return [];
  }
  if (await hasUsableAllowList(staging))
    return [
      'The allow list went back to the time of the backup: users who were disallowed since can sync again, and those who were allowed since cannot. Check `picl-idp users list`.',
    ];
  await writeFile(join(staging, ALLOWED_USERS_FILE), JSON.stringify(EMPTY_ALLOW_LIST), { mode: 0o600 });
  return ['The backup has no usable allow list, so the list went back to empty: run `picl-idp users allow UID`.'];
}

/** Keeps the folder's notes if they are intact and newer, or if the backup's are damaged. @returns warnings */
export async function stageUserNotes({ staging, folder, isFolderNewer }: AllowListOptions): Promise<readonly string[]> {
  const hasUsableNotes = async (parent: string) =>
    (await readSecretFile(join(parent, USER_NOTES_FILE), userNotesSchema)) !== undefined;
  const prefersFolder = isFolderNewer && (await hasUsableNotes(folder));
  const isDamaged = existsSync(join(staging, USER_NOTES_FILE)) && !(await hasUsableNotes(staging));
  if (prefersFolder || isDamaged || isReadOnly(folder, USER_NOTES_FILE)) unstage(staging, USER_NOTES_FILE);
  if (prefersFolder || !isDamaged) return [];
  return [
    `The backup's notes on users are damaged, and were not restored. An older backup may have ${USER_NOTES_FILE}.`,
  ];
}
