/** Decides whether a restore keeps the saved passwords that are newer than the backup, and words the result. */

import { BACKUPS_FILE } from '../../box/archive/manifest.ts';
import { RECORDS_FILE } from '../../box/data-folder/layout.ts';
import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../platform/password-advice.ts';
import { askWithDefaultYes } from '../ask.ts';
import { copyNewerPasswords, countNewerPasswords, type NewerPasswords, type RecordsFiles } from './password-records.ts';

const WHY_NOT_COMPARED = {
  'not-listed': `this backup is not listed in the data folder's file \`${BACKUPS_FILE}\``,
  unreadable: `the data folder's ${RECORDS_FILE} was missing, damaged, or changed by a newer release`,
  'no-sync-data': 'the backup has no Sync data',
};

/** The databases to compare, or the reason why there are none. */
export type PasswordSource = RecordsFiles | keyof typeof WHY_NOT_COMPARED;

export interface SavedPasswords extends NewerPasswords {
  readonly outcome: 'kept' | 'discarded' | 'none-to-keep' | keyof typeof WHY_NOT_COMPARED;
}

export interface PasswordOptions {
  /** Undefined if neither `--keep-passwords` nor `--no-keep-passwords` was given. */
  readonly keepPasswords?: boolean | undefined;
  /** Skips the questions. */
  readonly yes?: boolean | undefined;
}

interface StagedPasswords {
  readonly savedPasswords: SavedPasswords;
  readonly warnings: readonly string[];
}

/**
 * Copies the newer saved passwords into the staged database, if the operator wants that.
 * @throws Error if the operator cancels the question
 */
export async function stagePasswords(source: PasswordSource, options: PasswordOptions): Promise<StagedPasswords> {
  const { keepPasswords, yes } = options;
  if (typeof source === 'string') {
    const warning = `Warning: --keep-passwords had no effect, because ${WHY_NOT_COMPARED[source]}.`;
    const savedPasswords = { outcome: source, records: 0, users: 0, usersWithOtherKeys: 0 };
    return { savedPasswords, warnings: keepPasswords === true ? [warning] : [] };
  }
  const newer = countNewerPasswords(source);
  const warnings: string[] = [];
  if (newer.usersWithOtherKeys > 0 && keepPasswords !== false)
    warnings.push(
      `Warning: the newer saved passwords of ${countOf(newer.usersWithOtherKeys, 'user')} cannot be kept, because their Sync keys differ from those in the backup.`,
    );
  if (newer.records === 0) return { savedPasswords: { outcome: 'none-to-keep', ...newer }, warnings };

  const canAsk = process.stdin.isTTY && yes !== true;
  const keeps = keepPasswords ?? (canAsk ? await askToKeep(newer) : undefined);
  if (keeps === true) copyNewerPasswords(source);
  if (keeps === undefined)
    warnings.push(
      'Warning: newer saved passwords were discarded, because --keep-passwords was not given. Until the box is started, you can still keep them: see "Change your choice" in docs/self-hosting/backups.md.',
    );
  return { savedPasswords: { outcome: keeps === true ? 'kept' : 'discarded', ...newer }, warnings };
}

async function askToKeep(newer: NewerPasswords): Promise<boolean> {
  const question = [
    `Since the backup, devices have uploaded ${describeNewer(newer)}.`,
    'If you keep them, saved passwords that were deleted since the backup stay deleted.',
    'If you do not, those come back, but changed ones can revert on every device.',
    'Keep the newer saved passwords?',
  ];
  const reply = await askWithDefaultYes(question.join('\n'));
  if (reply === 'canceled') throw new Error('nothing was restored, because the question got neither yes nor no');
  return reply === 'yes';
}

/** Returns the lines of the report. */
export function describePasswords(savedPasswords: SavedPasswords): readonly string[] {
  const newer = `${describeNewer(savedPasswords)} from after the backup`;
  switch (savedPasswords.outcome) {
    case 'no-sync-data':
      return [];
    case 'kept':
      return [
        `Kept ${newer}, so deleted ones stay deleted. Changes that a device has not uploaded yet are still at risk.`,
        PASSWORD_ADVICE_FOR_OPERATORS,
      ];
    case 'discarded':
      return [`Discarded ${newer}, so deleted ones come back.`, PASSWORD_ADVICE_FOR_OPERATORS];
    case 'none-to-keep':
      return ['The data folder had no newer saved passwords that could be kept.', PASSWORD_ADVICE_FOR_OPERATORS];
    case 'not-listed':
    case 'unreadable':
      return [PASSWORD_ADVICE_FOR_OPERATORS];
  }
}

function describeNewer({ records, users }: NewerPasswords): string {
  return `${countOf(records, 'saved password')} of ${countOf(users, 'user')}`;
}

function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
