/** What `picl-idp restore` prints. */

import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../../platform/firefox/password-advice.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import type { BackupManifest } from '../archive/manifest.ts';
import type { AccountChanges } from '../changes/change-list.ts';
import type { RevertedAddress } from './people.ts';
import { NOT_RESTORED, type PlanSummary } from './plan-report.ts';
import { countOf, describeSavedPasswords, type SavedPasswords } from './saved-passwords.ts';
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
  readonly revertedAddresses: readonly RevertedAddress[];
  /** The number of users whose Sync data is not restored because they deleted it after the backup. */
  readonly usersWithDeletedData: number;
  readonly savedPasswords: SavedPasswords;
  /** Null if no Sync data is changed. */
  readonly plan: PlanSummary | null;
  readonly dryRun: boolean;
  /** The folders that hold the replaced files. */
  readonly replaced: readonly string[];
}

export function formatReport(result: RestoreResult): readonly string[] {
  const { warnings, lostSecrets, oldNodeSecrets, plan, replaced } = result;
  if (result.dryRun) return formatDryRun(warnings);
  return [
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
    [...describeData(result), ...describeSavedPasswords(result.savedPasswords)].join(' '),
  ];
}

function describeData(result: RestoreResult): readonly string[] {
  const { folder, madeAt, accounts, accountChanges, hasLocalAccounts, plan } = result;
  const changed = accountChanges.changes.length === 0 ? [] : [describeChanges(accountChanges)];
  const countIn = (group: keyof PlanSummary['groups']) => plan?.groups[group]?.count ?? 0;
  const restored = countIn('restored');
  const missed = [...NOT_RESTORED, 'unfinishedInBackup' as const].reduce((sum, group) => sum + countIn(group), 0);
  const exception = missed === 0 ? [] : [`The Sync data of ${countOf(missed, 'user')} was NOT restored.`];
  if (accounts === 'restored') {
    const data = missed === 0 ? 'all data' : `the accounts, and for ${countOf(restored, 'user')} the Sync data,`;
    const next = hasLocalAccounts
      ? 'All users must sign in again.'
      : 'Start the box with the same --accounts option as before.';
    return [`${folder} has ${data} of ${madeAt}.`, ...changed, ...exception, next];
  }
  const data =
    restored === 0
      ? 'has no Sync data from the backup'
      : `has the Sync data of ${madeAt} for ${countOf(restored, 'user')}`;
  const kept = hasLocalAccounts ? 'accounts, account passwords and sessions' : 'users';
  return [`${folder} ${data}.`, ...exception, `Its newer ${kept} were kept.`, ...changed];
}

function describeChanges({ outcome, changes }: AccountChanges): string {
  const subject = `The later changes of ${countOf(changes.length, 'account')} were`;
  return outcome === 'applied' ? `${subject} applied.` : `${subject} SKIPPED: see --apply-changes above.`;
}

export function formatDryRun(warnings: readonly string[]): readonly string[] {
  const result = 'This was a dry run: nothing was changed.';
  return warnings.length === 0 ? [result] : ['Without --dry-run, the command would end with:', ...warnings, result];
}

export function describeReplaced(folder: string): string {
  return `The replaced files are in ${folder}: the server does not use them, and no backup includes them.`;
}
