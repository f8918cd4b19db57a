/**
 * Defines and writes `operators.json`, in which a box (the single-host deployment) publishes its connection details for
 * local operator commands.
 */

import * as z from 'zod';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import type { SecretReferences } from './folder-secrets.ts';

/** The file's name in the data folder of a box. */
export const OPERATORS_FILE = 'operators.json';

export const operatorsFileSchema = z.strictObject({
  /** The public URL. */
  accountsUrl: z.string(),
  /** PEM file with the box's self-issued certificate and its CA. Unset if the box has none. */
  certificateFile: z.string().optional(),
  /** Must match the dbwriters' configured URL, because request signatures cover the host and port. */
  dbwriterUrl: z.string(),
  /** References to secrets: `file:` or `secretsmanager:`. */
  operatorSecret: z.string(),
  signingSecret: z.string(),
});
export type OperatorsFile = z.infer<typeof operatorsFileSchema>;

interface FolderPaths {
  readonly operatorsFile: string;
  readonly secrets: SecretReferences;
}

interface RunningBox extends Pick<OperatorsFile, 'accountsUrl' | 'certificateFile'> {
  readonly dbwriterPort: number;
}

/** Writes the connection details that local operator commands use to reach the running box. */
export async function writeOperatorsFile(
  { operatorsFile, secrets }: FolderPaths,
  { accountsUrl, certificateFile, dbwriterPort }: RunningBox,
): Promise<void> {
  const connectionDetails: OperatorsFile = {
    accountsUrl,
    certificateFile,
    dbwriterUrl: `http://127.0.0.1:${dbwriterPort}`,
    operatorSecret: secrets.operatorToDbwriter,
    signingSecret: secrets.tokenSigning,
  };
  await writeSecretFile(operatorsFile, JSON.stringify(connectionDetails), { replace: true });
}
