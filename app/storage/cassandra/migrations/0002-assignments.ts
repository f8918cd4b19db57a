/**
 * Creates the tables for storage nodes, user assignments, the purge queue and feed leases. The statements are
 * checksummed, including their table comments.
 */

import { type Migration, MOSTLY_READ, READ_AND_WRITTEN, table } from './table.ts';

export const assignments: Migration = {
  number: 2,
  name: 'assignments',
  compatibleWith: 1,
  statements: [
    table(
      'picl_claims.assignments',
      `
  service text,
  email text,
  uid bigint,
  node text,
  generation text,
  keys_changed_at text,
  client_state text,
  old_client_states text,
  placed_at bigint,
  unassigned boolean,
  change_id uuid,
  PRIMARY KEY ((service, email))`,
      {
        compaction: MOSTLY_READ,
        comment: 'the one node that a user of a service has; conditional writes at SERIAL only',
      },
    ),
    table(
      'picl_claims.numbers',
      `
  name text PRIMARY KEY,
  number bigint,
  change_id uuid`,
      {
        compaction: READ_AND_WRITTEN,
        comment:
          'users given a number, and room of nodes in use or lent to dbwriters; conditional writes at SERIAL only',
      },
    ),
    table(
      'picl.nodes',
      `
  service text,
  node text,
  capacity bigint,
  closed boolean,
  down boolean,
  revoked_at bigint,
  removed boolean,
  PRIMARY KEY (service, node)`,
      { compaction: MOSTLY_READ, comment: 'nodes of services; plain writes' },
    ),
    table(
      'picl.node_users',
      `
  service text,
  node text,
  bucket int,
  uid bigint,
  email text,
  PRIMARY KEY ((service, node, bucket), uid)`,
      { compaction: READ_AND_WRITTEN, comment: 'directory: who may have data on a node; plain writes' },
    ),
    table(
      'picl.left_data',
      `
  service text,
  day int,
  cursor text,
  email text,
  uid bigint,
  node text,
  generation text,
  keys_changed_at text,
  client_state text,
  PRIMARY KEY ((service, day), cursor)`,
      { compaction: READ_AND_WRITTEN, comment: 'data that users left on nodes, to be purged; plain writes' },
    ),
    table(
      'picl.feed_readers',
      `
  region text,
  reader text,
  cursor text,
  holder text,
  held_until bigint,
  change_id uuid,
  PRIMARY KEY ((region, reader))`,
      {
        compaction: READ_AND_WRITTEN,
        comment: 'how far a feed was read for others; conditional writes at LOCAL_SERIAL only',
      },
    ),
    table(
      'picl.left_days',
      `
  service text,
  day int,
  PRIMARY KEY (service, day)`,
      { compaction: READ_AND_WRITTEN, comment: 'days on which users left data; plain writes' },
    ),
  ],
};
