/** The record that binds the data folder of a box (the single-host deployment) to its accounts service. */

import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret, secretFilePath } from '../../platform/settings/secrets.ts';
import type { FolderContents } from '../data-folder/data-checks.ts';
import { type DataFolder, DataFolderInvalid } from '../data-folder/data-folder.ts';
import { accountsServiceOf, MOZILLA_USERS_HOST } from '../options/accounts-service.ts';

/** The box's settings that this file needs. */
interface AccountsConfig {
  readonly BOX_ACCOUNTS?: string | undefined;
  readonly BOX_DATA_FOLDER: string;
}

/**
 * Records the accounts host in a data folder that has no users, and checks it in any other. With other accounts, the box
 * would take the stored users for deleted ones, and purge their data.
 * @param readContents is called only if the host differs
 * @throws DataFolderInvalid
 */
export async function bindFolderToAccounts(
  { BOX_DATA_FOLDER: folder, BOX_ACCOUNTS: accounts }: AccountsConfig,
  { secrets }: DataFolder,
  readContents: () => FolderContents,
): Promise<void> {
  const secret = await readJsonSecret(secrets.tokenSigning, signingSecretSchema);
  const accountsHost = accounts && new URL(accountsServiceOf(accounts).apiUrl).host;
  if (secret.accountsHost === accountsHost) return;
  const contents = readContents();
  // A recorded host without databases means that they are lost or elsewhere.
  if (contents === 'used' || (contents === 'new' && secret.accountsHost !== undefined)) {
    const ifLost = secret.accountsHost
      ? ''
      : '. If you recreated token-signing.json, see docs/reference/data-files.md first';
    throw new DataFolderInvalid(
      `${folder} was created ${describeAccounts(secret.accountsHost)}, and cannot be used ${describeAccounts(accountsHost)}: its users would lose their Sync data. Start it as before, or pass --data with an empty folder (in a container, use a new volume). Firefox then uploads its data again${ifLost}`,
    );
  }
  const file = secretFilePath(secrets.tokenSigning);
  await writeSecretFile(file, JSON.stringify({ ...secret, accountsHost }), { replace: true });
}

function describeAccounts(host: string | undefined): string {
  if (host === undefined) return 'for local accounts (without --accounts)';
  return host === MOZILLA_USERS_HOST ? 'with --accounts mozilla' : `with an --accounts URL on ${host}`;
}
