/** Creates the outgoing email queue. */

import { byTime, type Migration, READ_AND_WRITTEN, table } from './table.ts';

export const mails: Migration = {
  number: 5,
  name: 'mails',
  // Older releases have no queue.
  compatibleWith: 2,
  statements: [
    table(
      'picl.mails',
      `
  region text,
  minute int,
  id text,
  uid text,
  kind text,
  sealed text,
  taken_at bigint,
  PRIMARY KEY ((region, minute), id)`,
      {
        compaction: byTime('DAYS', 1),
        comment: 'mails of a region, by the minute in which they were taken; plain writes',
      },
    ),
    table(
      'picl.newest_mails',
      `
  uid text,
  kind text,
  id text,
  failed_id text,
  failed_at bigint,
  PRIMARY KEY ((uid, kind))`,
      {
        compaction: READ_AND_WRITTEN,
        comment: 'the newest mail of an account and kind, and which was last tried in vain; plain writes',
      },
    ),
  ],
};
