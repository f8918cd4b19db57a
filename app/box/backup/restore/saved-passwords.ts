/** Decides whether a restore keeps the saved passwords that are newer than the backup, and words the result. */

import { RECORDS_FILE } from '../../data-folder/layout.ts';
import type { UserPlan } from './user-plan.ts';

const WHY_NOT_COMPARED = {
  'other-server': "the data folder is another server's",
  unreadable: `the data folder's ${RECORDS_FILE} was missing, damaged, or changed by a newer release`,
  'no-sync-data': 'the backup has no Sync data',
};

export type WhyNotCompared = keyof typeof WHY_NOT_COMPARED;
export type PasswordChoice = 'keep' | 'discard';

interface NewerPasswords {
  /** The number of records that can be kept. */
  readonly records: number;
  /** The number of users who have such records. */
  readonly users: number;
  /** The number of users whose newer records cannot be kept, because the restored keys would not decrypt them. */
  readonly usersWithOtherKeys: number;
}

export interface SavedPasswords extends NewerPasswords {
  readonly outcome: 'kept' | 'discarded' | 'none-to-keep' | WhyNotCompared;
}

export interface PasswordOptions {
  /** Undefined keeps those that can be read. True fails if the Sync database is too damaged for that. */
  readonly keepPasswords?: boolean | undefined;
}

export const PASSWORDS_NOT_KEPT = `nothing was restored, because the data folder's ${RECORDS_FILE} is damaged, and its newer saved passwords cannot be read. To restore without them, pass --no-keep-passwords`;

export function countNewerPasswords(users: readonly UserPlan[]): NewerPasswords {
  return {
    records: users.reduce((sum, { passwords }) => sum + passwords.records, 0),
    users: users.filter(({ passwords }) => passwords.records > 0).length,
    usersWithOtherKeys: users.filter(({ passwords }) => passwords.hasOtherKeys).length,
  };
}

export function choosePasswords({ keepPasswords }: PasswordOptions): PasswordChoice {
  return keepPasswords === false ? 'discard' : 'keep';
}

export interface PasswordResult {
  readonly savedPasswords: SavedPasswords;
  readonly warnings: readonly string[];
}

export function notCompared(reason: WhyNotCompared, { keepPasswords }: PasswordOptions): PasswordResult {
  const warning = `Warning: --keep-passwords had no effect, because ${WHY_NOT_COMPARED[reason]}.`;
  const savedPasswords = { outcome: reason, records: 0, users: 0, usersWithOtherKeys: 0 };
  return { savedPasswords, warnings: keepPasswords === true ? [warning] : [] };
}

export function passwordResult(newer: NewerPasswords, choice: PasswordChoice): PasswordResult {
  const warnings: string[] = [];
  if (newer.usersWithOtherKeys > 0 && choice === 'keep')
    warnings.push(
      `Warning: the newer saved passwords of ${countOf(newer.usersWithOtherKeys, 'user')} cannot be kept, because their Sync keys differ from those in the backup.`,
    );
  if (newer.records === 0) return { savedPasswords: { outcome: 'none-to-keep', ...newer }, warnings };
  return { savedPasswords: { outcome: choice === 'keep' ? 'kept' : 'discarded', ...newer }, warnings };
}

/** The sentences with which a restore ends. */
export function describeSavedPasswords(saved: SavedPasswords): readonly string[] {
  const { outcome, usersWithOtherKeys } = saved;
  const lost =
    usersWithOtherKeys === 0
      ? []
      : [`The newer saved passwords of ${countOf(usersWithOtherKeys, 'user')} could not be kept.`];
  if (outcome === 'no-sync-data') return [];
  if (outcome === 'other-server' || outcome === 'unreadable') return ['No newer saved passwords were kept.'];
  if (outcome === 'none-to-keep') return lost.length > 0 ? lost : ['No restored user had newer saved passwords.'];
  return [`${outcome === 'kept' ? 'Kept' : 'Discarded'} the newer saved passwords: ${describeNewer(saved)}.`, ...lost];
}

function describeNewer({ records, users }: NewerPasswords): string {
  return `${countOf(records, 'saved password')} of ${countOf(users, 'user')}`;
}

export function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
