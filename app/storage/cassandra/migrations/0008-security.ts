/**
 * Adds the security record (an account's second factor, recovery key and operator lock), and the two times that reveal
 * a sign-in that skipped the second factor.
 */

import type { Migration } from './table.ts';

export const security: Migration = {
  number: 8,
  name: 'security',
  // Older releases ignore the record, so none is written until an operator raises this value (see `../security-gate.ts`).
  compatibleWith: 2,
  statements: [
    'ALTER TABLE picl_claims.accounts ADD IF NOT EXISTS (sealed_security text, second_factor_at bigint)',
    'ALTER TABLE picl.sessions ADD IF NOT EXISTS (password_only_at bigint)',
  ],
};
