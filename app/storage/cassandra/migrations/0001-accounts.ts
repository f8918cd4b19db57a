/**
 * Creates the tables for accounts, tokens, devices, rate limits, events and fences. The statements are checksummed,
 * including their table comments.
 */

import type { Migration } from './list.ts';
import { byTime, MOSTLY_READ, READ_AND_WRITTEN, table } from './table.ts';

export const accounts: Migration = {
  number: 1,
  name: 'accounts',
  compatibleWith: 1,
  statements: [
    table(
      'picl_claims.accounts',
      `
  normalized_email text PRIMARY KEY,
  state text,
  uid text,
  email text,
  verified boolean,
  verified_by uuid,
  generation bigint,
  previous_generation bigint,
  keys_changed_at bigint,
  created_at bigint,
  verifier_version int,
  auth_salt text,
  sealed_secrets text,
  sealed_email_code text,
  locked_at bigint,
  sealed_unlock_code text,
  locale text,
  ended_uid text,
  ended_by uuid,
  ended_at bigint`,
      { compaction: MOSTLY_READ, comment: 'the account that has an e-mail; conditional writes at SERIAL only' },
    ),
    table(
      'picl.account_emails',
      `
  uid text PRIMARY KEY,
  normalized_email text`,
      { compaction: MOSTLY_READ, comment: 'directory: the e-mail under which an account is claimed; never changes' },
    ),
    table(
      'picl.sessions',
      `
  stored_id text PRIMARY KEY,
  uid text,
  normalized_email text,
  sealed_hawk_key text,
  generation bigint,
  created_at bigint,
  last_access_at bigint,
  user_agent text,
  device_id text,
  dead_at bigint`,
      { compaction: READ_AND_WRITTEN, comment: 'plain writes; dead_at is only ever set' },
    ),
    table(
      'picl.one_time_tokens',
      `
  stored_id text PRIMARY KEY,
  kind text,
  uid text,
  normalized_email text,
  sealed_hawk_key text,
  generation bigint,
  created_at bigint,
  payload text,
  tries_left int,
  spent_by set<text>,
  dead_at bigint,
  taken_by uuid`,
      { compaction: READ_AND_WRITTEN, comment: 'conditional writes at LOCAL_SERIAL only, births too' },
    ),
    table(
      'picl.newest_tokens',
      `
  uid text,
  kind text,
  stored_id text,
  created_at bigint,
  PRIMARY KEY ((uid, kind))`,
      { compaction: READ_AND_WRITTEN, comment: 'the newest one-time token of an account and kind; plain writes' },
    ),
    table(
      'picl.devices',
      `
  uid text,
  id text,
  session_stored_id text,
  name text,
  type text,
  created_at bigint,
  push_callback text,
  push_public_key text,
  push_auth_key text,
  available_commands text,
  dead_at bigint,
  PRIMARY KEY (uid, id)`,
      { compaction: READ_AND_WRITTEN, comment: 'plain writes; dead_at is only ever set' },
    ),
    table(
      'picl.session_devices',
      `
  session_stored_id text PRIMARY KEY,
  uid text,
  device_id text,
  claimed_at bigint,
  claimed_by uuid,
  dead_at bigint`,
      { compaction: READ_AND_WRITTEN, comment: 'which device has a session; conditional writes at LOCAL_SERIAL only' },
    ),
    table(
      'picl.limits',
      `
  region text,
  key text,
  hits int,
  window_started_at bigint,
  blocked_until bigint,
  expires_at bigint,
  change_id uuid,
  PRIMARY KEY ((region, key))`,
      { compaction: byTime('HOURS', 6), comment: 'abuse limits of a region; conditional writes at LOCAL_SERIAL only' },
    ),
    table(
      'picl.events',
      `
  region text,
  hour int,
  cursor text,
  kind text,
  uid text,
  at bigint,
  details text,
  pending_email text,
  PRIMARY KEY ((region, hour), cursor)`,
      { compaction: byTime('DAYS', 1), comment: 'what attached services learn, by the hour; plain writes' },
    ),
    table(
      'picl.event_hours',
      `
  region text,
  hour int,
  PRIMARY KEY (region, hour)`,
      { compaction: byTime('DAYS', 1), comment: 'hours of a region that have events; appended' },
    ),
    table(
      'picl.fences',
      `
  scope text,
  region text,
  fenced boolean,
  at bigint,
  reason text,
  PRIMARY KEY (scope, region)`,
      { compaction: READ_AND_WRITTEN, comment: 'regions that an operator has fenced; plain writes' },
    ),
  ],
};
