/** Records what issued a credential, and the size of each message for the account's quota. */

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
