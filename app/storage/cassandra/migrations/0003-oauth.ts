/** Adds refresh token columns to sessions, the per-account session index, and device message queues. */

import { type Migration, READ_AND_WRITTEN, table } from './table.ts';

export const oauth: Migration = {
  number: 3,
  name: 'oauth',
  // Older releases treat a refresh token's row as a session. That is harmless, because no client has a key for that
  // session.
  compatibleWith: 2,
  statements: [
    'ALTER TABLE picl.sessions ADD IF NOT EXISTS (client_id text, scope text)',
    table(
      'picl.account_sessions',
      `
  uid text,
  created_at bigint,
  stored_id text,
  written boolean,
  PRIMARY KEY (uid, created_at, stored_id)`,
      { compaction: READ_AND_WRITTEN, comment: 'directory: the sessions of an account by their age; plain writes' },
    ),
    table(
      'picl.device_commands',
      `
  uid text,
  device_id text,
  message_index bigint,
  command text,
  payload text,
  sender text,
  created_at bigint,
  given_at bigint,
  PRIMARY KEY ((uid, device_id), message_index)`,
      { compaction: READ_AND_WRITTEN, comment: 'messages that wait for a device; plain writes' },
    ),
  ],
};
