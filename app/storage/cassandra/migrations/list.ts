/** The ordered list of Cassandra migrations, and the checksum that detects a modified one. */

import { createHash } from 'node:crypto';
import { accounts } from './0001-accounts.ts';
import { assignments } from './0002-assignments.ts';
import { oauth } from './0003-oauth.ts';
import { spellings } from './0004-spellings.ts';
import { mails } from './0005-mails.ts';
import { syncTimes } from './0006-sync-times.ts';
import { lineage } from './0007-lineage.ts';
import { security } from './0008-security.ts';
import type { Migration } from './table.ts';

export const MIGRATIONS: readonly Migration[] = [
  accounts,
  assignments,
  oauth,
  spellings,
  mails,
  syncTimes,
  lineage,
  security,
];

/** For example `0001-accounts`. */
export function migrationTitle({ number, name }: Pick<Migration, 'number' | 'name'>): string {
  return `${String(number).padStart(4, '0')}-${name}`;
}

/** SHA-256 of a migration's statements, in hex. */
export function migrationChecksum({ statements }: Migration): string {
  return createHash('sha256').update(JSON.stringify(statements)).digest('hex');
}
