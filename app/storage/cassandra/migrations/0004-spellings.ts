/**
 * Adds the exact form (spelling) of the email address with which an account's password was verified. Clients derive
 * keys from that form.
 */

import type { Migration } from './table.ts';

export const spellings: Migration = {
  number: 4,
  name: 'spellings',
  // Older releases do not update these columns when a password changes. A spelling that was recorded for an earlier
  // password is therefore only a hint.
  compatibleWith: 2,
  statements: ['ALTER TABLE picl_claims.accounts ADD IF NOT EXISTS (spelling text, spelling_generation bigint)'],
};
