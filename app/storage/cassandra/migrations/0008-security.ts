/** Adds the security record: an account's second factor, recovery key and operator lock. */

import type { Migration } from './table.ts';

export const security: Migration = {
  number: 8,
  name: 'security',
  // Older releases ignore the column, so it stays empty until an operator raises this value (see `../security-gate.ts`).
  compatibleWith: 2,
  statements: ['ALTER TABLE picl_claims.accounts ADD IF NOT EXISTS (sealed_security text)'],
};
