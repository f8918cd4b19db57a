/** What `picl-idp restore` prints. */

import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../../platform/firefox/password-advice.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import type { BackupManifest } from '../archive/manifest.ts';
import type { PlanSummary } from './plan-report.ts';
import type { SavedPasswords } from './saved-passwords.ts';
import type { PreparedRestore } from './staging.ts';

type Server = Pick<BackupManifest, 'serverId' | 'serverUrl'>;

export function describeServer({ serverId, serverUrl }: Server): string {
  const url = escapeForTerminal(serverUrl ?? 'URL not recorded');
  return serverId === undefined ? url : `${url} (id ${serverId})`;
}

export interface BackupDescription extends Server {
  readonly file: string;
  readonly madeAt: string;
  readonly users: number;
}

export function describeBackup(backup: BackupDescription): string {
  const { file, madeAt, users } = backup;
  return `Restoring ${escapeForTerminal(file)}\n  Server: ${describeServer(backup)}\n  Time:   ${madeAt}\n  Users:  ${users}`;
}

export interface RestoreResult extends PreparedRestore, BackupDescription {
  readonly folder: string;
  readonly hasLocalAccounts: boolean;
  /** The number of users whose Sync data is not restored because they deleted it after the backup. */
  readonly usersWithDeletedData: number;
  readonly savedPasswords: SavedPasswords;
  /** Null if no Sync data is changed. */
  readonly plan: PlanSummary | null;
  readonly dryRun: boolean;
  /** The folders that hold the replaced files. */
  readonly replaced: readonly string[];
}

export function formatReport({
  folder,
  madeAt,
  replaced,
  hasLocalAccounts,
  ...prepared
}: RestoreResult): readonly string[] {
  const { accounts, warnings, lostSecrets, oldNodeSecrets, plan } = prepared;
  if (prepared.dryRun) return formatDryRun(warnings);
  const keptNote = hasLocalAccounts ? 'accounts, account passwords and sessions' : 'users';
  const restoredNote = hasLocalAccounts
    ? 'All users must sign in again.'
    : 'Start the box with the same --accounts option as before.';
  return [
    accounts === 'kept'
      ? `${folder} has the Sync data of ${madeAt}. Its newer ${keptNote} were kept.`
      : `${folder} has all data of ${madeAt}. ${restoredNote}`,
    ...(lostSecrets.length === 0 ? [] : [`Missing secrets were restored: ${lostSecrets.join(', ')}.`]),
    ...(oldNodeSecrets.length === 0
      ? []
      : [
          'The storage node secrets come from the backup and may have been revoked since. The box rotates the secret of its built-in storage service. For other nodes, start the box and run:',
          ...oldNodeSecrets.map((node) => `  npx picl-idp secrets rotate ${node}`),
        ]),
    ...warnings,
    ...(plan === null ? [] : [PASSWORD_ADVICE_FOR_OPERATORS]),
    ...replaced.map(describeReplaced),
  ];
}

export function formatDryRun(warnings: readonly string[]): readonly string[] {
  const result = 'This was a dry run: nothing was changed.';
  return warnings.length === 0 ? [result] : ['Without --dry-run, the command would end with:', ...warnings, result];
}

export function describeReplaced(folder: string): string {
  return `The replaced files are in ${folder}: the server does not use them, and no backup includes them.`;
}
