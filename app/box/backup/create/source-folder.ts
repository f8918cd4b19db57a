/** Reads what a backup must know about the data folder, but cannot see in its copy. */

import { access, constants } from 'node:fs/promises';
import { join } from 'node:path';
import { signingSecretSchema } from '../../../domain/assignments/signing-secret.ts';
import { describeFileError, ignoreMissing } from '../../../platform/files/file-errors.ts';
import { readCopiedSecret } from '../../../platform/settings/secrets.ts';
import { findSecretProblems, isPresent } from '../../data-folder/folder-secrets.ts';
import { LOCKS } from '../../data-folder/layout.ts';
import { expectsAllowList } from '../../external-accounts/access-files.ts';
import { ALLOWED_USERS_FILE } from '../../external-accounts/external-accounts-files.ts';
import { NODE_SECRETS_FILE, readSecretFile } from '../contents/secret-files.ts';
import type { BackupSummary } from '../contents/summary.ts';

interface SourceFolder {
  readonly hasLocalAccounts: boolean;
  /** Why a box would not start on the folder. */
  readonly folderProblems: readonly string[];
}

/** @param withheld the secrets that the copy lacks on purpose */
export async function inspectSourceFolder(
  folder: string,
  { accounts }: BackupSummary,
  withheld: readonly string[],
): Promise<SourceFolder> {
  const secret = await readSecretFile(join(folder, NODE_SECRETS_FILE), signingSecretSchema).catch(() => undefined);
  // Without the secret's record, an allow list is the best evidence of external accounts.
  const hasLocalAccounts =
    secret === undefined ? accounts > 0 || !expectsAllowList(folder) : secret.accountsHost === undefined;
  const hasLostList = !hasLocalAccounts && expectsAllowList(folder) && !isPresent(join(folder, ALLOWED_USERS_FILE));
  const folderProblems = hasLostList ? [`${ALLOWED_USERS_FILE} is missing`] : [];
  for (const name of await findDamagedSecrets(folder, withheld)) folderProblems.push(`${name} is damaged`);
  for (const lockFile of LOCKS.map((name) => join(folder, `${name}.writer`)))
    await access(lockFile, constants.R_OK | constants.W_OK)
      .catch(ignoreMissing)
      .catch((error: unknown) =>
        folderProblems.push(`${lockFile} cannot be used: ${describeFileError(error, lockFile)}`),
      );
  return { hasLocalAccounts, folderProblems };
}

async function findDamagedSecrets(folder: string, names: readonly string[]): Promise<readonly string[]> {
  // The secrets folder may be unreadable, which the copy has reported.
  if (names.length === 0) return [];
  const problems = await findSecretProblems(join(folder, 'secrets'), folder, readCopiedSecret);
  return problems.map(({ file }) => `secrets/${file}`).filter((name) => names.includes(name));
}
