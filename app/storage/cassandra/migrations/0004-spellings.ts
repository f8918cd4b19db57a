/** Adds the email spelling with which an account's password was verified. */

import type { Migration } from './table.ts';

export const spellings: Migration = {
  number: 4,
  name: 'spellings',
  // Older releases do not update these columns, so a spelling from an older generation is treated as a hint.
  compatibleWith: 2,
  statements: ['ALTER TABLE picl_claims.accounts ADD IF NOT EXISTS (spelling text, spelling_generation bigint)'],
};
