/** Adds the time at which a session last obtained a Firefox Sync token. */

import type { Migration } from './table.ts';

export const syncTimes: Migration = {
  number: 6,
  name: 'sync-times',
  // Older releases leave the column as it is.
  compatibleWith: 2,
  statements: ['ALTER TABLE picl.sessions ADD IF NOT EXISTS (synced_at bigint)'],
};
