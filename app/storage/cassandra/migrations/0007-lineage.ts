/**
 * Adds columns that link a session or refresh token to the credential that issued it. Also adds the size of each device
 * message, which counts toward the account's quota.
 */

import type { Migration } from './table.ts';

export const lineage: Migration = {
  number: 7,
  name: 'lineage',
  // Older releases neither read nor write these columns.
  compatibleWith: 2,
  statements: [
    'ALTER TABLE picl.sessions ADD IF NOT EXISTS (lineage text, origin text)',
    'ALTER TABLE picl.device_commands ADD IF NOT EXISTS (characters int)',
  ],
};
