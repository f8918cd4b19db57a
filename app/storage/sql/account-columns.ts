/** The columns of the table `accounts`: who reads each one, and what a deletion leaves of it. */

import type { AccountRecord, SealedAccountRecord } from '../records.ts';
import type { AccountRow } from './schema.ts';

/** The column says nothing about the person, and stays until the deleted row is pruned. */
const KEPT = Symbol('kept');

type ColumnName = Exclude<keyof AccountRow, 'deadAt'>;

interface Column<Name extends ColumnName> {
  readonly readBy: Name extends keyof AccountRecord ? 'all' : 'dbwriter';
  readonly afterDeletion: AccountRow[Name] | typeof KEPT;
}

/** The type checker rejects this map until it has every column of `AccountRow`. */
const COLUMNS: { readonly [Name in ColumnName]: Column<Name> } = {
  uid: { readBy: 'all', afterDeletion: KEPT },
  normalizedEmail: { readBy: 'all', afterDeletion: null },
  email: { readBy: 'all', afterDeletion: '' },
  verified: { readBy: 'all', afterDeletion: KEPT },
  generation: { readBy: 'all', afterDeletion: KEPT },
  keysChangedAt: { readBy: 'all', afterDeletion: KEPT },
  createdAt: { readBy: 'all', afterDeletion: KEPT },
  verifierVersion: { readBy: 'all', afterDeletion: KEPT },
  authSalt: { readBy: 'all', afterDeletion: '' },
  lockedAt: { readBy: 'all', afterDeletion: null },
  locale: { readBy: 'all', afterDeletion: null },
  sealedSecrets: { readBy: 'dbwriter', afterDeletion: '' },
  sealedEmailCode: { readBy: 'dbwriter', afterDeletion: '' },
  sealedUnlockCode: { readBy: 'dbwriter', afterDeletion: null },
  sealedSecurity: { readBy: 'dbwriter', afterDeletion: null },
  spelling: { readBy: 'dbwriter', afterDeletion: null },
  spellingGeneration: { readBy: 'dbwriter', afterDeletion: null },
};

const NAMES = Object.keys(COLUMNS) as readonly ColumnName[];

/** The columns of an `AccountRecord`, which every service may read. */
export const ACCOUNT_COLUMNS = NAMES.filter((name): name is keyof AccountRecord => COLUMNS[name].readBy === 'all');

/** The values that a deletion writes. */
export const ERASED_VALUES: Partial<AccountRow> = Object.fromEntries(
  NAMES.map((name) => [name, COLUMNS[name].afterDeletion]).filter(([, value]) => value !== KEPT),
);

export type ReadAccountRow = Pick<AccountRow, keyof AccountRecord>;

/** Converts an account row to a record. Returns undefined for a deleted account. */
export function accountRecord(row: ReadAccountRow | undefined): AccountRecord | undefined {
  if (row === undefined || row.normalizedEmail === null) return undefined;
  return { ...row, normalizedEmail: row.normalizedEmail, verified: row.verified === 1 };
}

/** Like {@link accountRecord}, for a whole row. */
export function sealedAccountRecord(row: AccountRow | undefined): SealedAccountRecord | undefined {
  if (row === undefined) return undefined;
  const { deadAt, sealedSecurity, spelling, spellingGeneration, ...required } = row;
  const account = accountRecord(required);
  if (account === undefined) return undefined;
  return {
    ...required,
    ...account,
    sealedSecurity: sealedSecurity ?? undefined,
    ...(spelling === null ? {} : { spelling, spellingGeneration: spellingGeneration ?? undefined }),
  };
}
