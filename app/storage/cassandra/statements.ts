/**
 * The CQL statements of the account store, grouped by table.
 *
 * - A parameter is named after its column. The exceptions are `:written_at` (the write timestamp), `:seconds` (the
 *   TTL), the paging parameters, and `:seen_COLUMN` (the value that a conditional write, or LWT, expects to find).
 * - A `mark...Dead` statement revokes something, usually by setting `dead_at`, and keeps its row.
 *   `delete...` removes rows.
 * - `change_id` and the `_by` columns hold ids of writes, so that a caller can recognize its own write after a timeout.
 * - A rejected LWT returns the columns in its condition, so each condition names all that a retry needs.
 */

import { DEVICE_COMMANDS_MAX, DEVICES_MAX, SESSIONS_MAX } from '../account-limits.ts';
import { ACCOUNT_STATEMENTS } from './account-statements.ts';
import { DEVICE, DEVICE_COMMAND, DEVICE_KEY, EVENT, LIMIT, MAIL, SESSION, TOKEN } from './columns.ts';
import { allNullCondition, insertClause, namesOf, selectList, setClause, unchangedCondition } from './mapping.ts';

const EMAIL_ENTRY_COLUMNS =
  'uid, normalized_email, TTL(normalized_email) AS seconds_left, WRITETIME(normalized_email) AS written_at';

const DEVICE_WRITE_TIMES = namesOf(DEVICE)
  .map((name) => `WRITETIME(${name}) AS ${name}_written_at`)
  .join(', ');

/** The device for which a session is reserved, and the time and id of the write that reserved it. */
export const DEVICE_OF_SESSION = ['device_id', 'claimed_at', 'claimed_by'];
const SET_SESSION_DEVICE = setClause(['uid', ...DEVICE_OF_SESSION]);

export const LIMIT_ROW = [...namesOf(LIMIT), 'change_id'];
const FEED_READER = ['cursor', 'holder', 'held_until', 'change_id'];

/**
 * Maximum device rows read per account. It exceeds the device limit, because rows of destroyed devices remain until a
 * registration cleans them up.
 */
const DEVICE_ROWS_MAX = 4 * DEVICES_MAX;
/**
 * Maximum rows read from an account's session index. It exceeds the session limit, because a delayed update or a
 * crashed writer can leave revoked sessions in the index.
 */
const SESSION_ROWS_MAX = 2 * SESSIONS_MAX;

export const STATEMENTS = {
  ...ACCOUNT_STATEMENTS,

  // picl.account_emails: an index with one entry per uid, which gives the email address
  readEmailEntry: `SELECT ${EMAIL_ENTRY_COLUMNS} FROM picl.account_emails WHERE uid = :uid`,
  firstEmailEntries: `SELECT ${EMAIL_ENTRY_COLUMNS} FROM picl.account_emails LIMIT :rows_max`,
  emailEntriesAfter: `SELECT ${EMAIL_ENTRY_COLUMNS} FROM picl.account_emails WHERE token(uid) > token(:uid) LIMIT :rows_max`,
  writeEmailEntry: `INSERT INTO picl.account_emails ${insertClause(['uid', 'normalized_email'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,

  // picl.sessions: sessions by `stored_id`, the form in which a token's id is stored
  readSession: `SELECT ${selectList(SESSION)}, device_id, dead_at FROM picl.sessions WHERE stored_id = :stored_id`,
  readSessionWithTimes: `SELECT ${selectList(SESSION)}, device_id, dead_at, WRITETIME(last_access_at) AS used_written_at,
    WRITETIME(device_id) AS device_written_at FROM picl.sessions WHERE stored_id = :stored_id`,
  writeSession: `INSERT INTO picl.sessions ${insertClause(SESSION)} USING TIMESTAMP :written_at AND TTL :seconds`,
  setDeviceIdInSession: `UPDATE picl.sessions USING TIMESTAMP :written_at AND TTL :seconds SET device_id = :device_id
    WHERE stored_id = :stored_id`,
  markSessionDead: `UPDATE picl.sessions USING TIMESTAMP :written_at AND TTL :seconds SET dead_at = :dead_at
    WHERE stored_id = :stored_id`,

  // picl.account_sessions: an index of each account's sessions. `written`, its only non-key column, is always true.
  readAccountSessions: `SELECT stored_id FROM picl.account_sessions WHERE uid = :uid ORDER BY created_at DESC
    LIMIT ${SESSION_ROWS_MAX}`,
  writeAccountSession: `INSERT INTO picl.account_sessions ${insertClause(['uid', 'created_at', 'stored_id', 'written'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  deleteAccountSession: `DELETE FROM picl.account_sessions USING TIMESTAMP :written_at
    WHERE uid = :uid AND created_at = :created_at AND stored_id = :stored_id`,

  // picl.device_commands: the messages queued for each device, such as a sent tab
  readDeviceCommands: `SELECT ${selectList(DEVICE_COMMAND)}, given_at FROM picl.device_commands
    WHERE uid = :uid AND device_id = :device_id LIMIT ${DEVICE_COMMANDS_MAX}`,
  readDeviceCommandSizes: `SELECT characters FROM picl.device_commands
    WHERE uid = :uid AND device_id = :device_id LIMIT ${DEVICE_COMMANDS_MAX}`,
  addDeviceCommand: `INSERT INTO picl.device_commands ${insertClause([...namesOf(DEVICE_COMMAND), 'characters'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  markDeviceCommandDelivered: `UPDATE picl.device_commands USING TIMESTAMP :written_at AND TTL :seconds SET given_at = :given_at
    WHERE uid = :uid AND device_id = :device_id AND message_index = :message_index`,
  deleteDeviceCommand: `DELETE FROM picl.device_commands USING TIMESTAMP :written_at
    WHERE uid = :uid AND device_id = :device_id AND message_index = :message_index`,
  deleteDeviceCommands: `DELETE FROM picl.device_commands USING TIMESTAMP :written_at
    WHERE uid = :uid AND device_id = :device_id`,

  // picl.mails: the outgoing mail queue, partitioned by region and minute
  addMail: `INSERT INTO picl.mails ${insertClause(['region', 'minute', ...namesOf(MAIL)])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  eraseMailContent: `UPDATE picl.mails USING TIMESTAMP :written_at AND TTL :seconds SET sealed = ''
    WHERE region = :region AND minute = :minute AND id = :id`,
  mailsAfter: `SELECT ${selectList(MAIL)} FROM picl.mails WHERE region = :region AND minute = :minute AND id > :after
    LIMIT :rows_max`,

  // picl.newest_mails: an account's latest mail of each kind, and the latest that could not be sent
  readNewestMail: `SELECT id, failed_id, failed_at, WRITETIME(id) AS written_at FROM picl.newest_mails
    WHERE uid = :uid AND kind = :kind`,
  writeNewestMail: `INSERT INTO picl.newest_mails ${insertClause(['uid', 'kind', 'id'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  recordMailFailure: `UPDATE picl.newest_mails USING TIMESTAMP :written_at AND TTL :seconds
    SET failed_id = :failed_id, failed_at = :failed_at WHERE uid = :uid AND kind = :kind`,

  // picl.one_time_tokens: single-use tokens, such as those for a password reset
  readToken: `SELECT ${selectList(TOKEN)}, dead_at, spent_by FROM picl.one_time_tokens WHERE stored_id = :stored_id`,
  createToken: `INSERT INTO picl.one_time_tokens ${insertClause(TOKEN)} IF NOT EXISTS USING TTL :seconds`,
  /**
   * Uses the token up. Of several concurrent callers in a region, only one succeeds. `spent_by` holds the IDs of uses and
   * guesses. The column `taken_by` is unused, but a migration created it.
   */
  takeToken: `UPDATE picl.one_time_tokens USING TTL :seconds SET dead_at = :dead_at, spent_by = spent_by + :spent_by
    WHERE stored_id = :stored_id IF kind = :kind AND dead_at = null`,
  /**
   * Writes the same `dead_at` again, to replicate it: a `takeToken` that timed out may have been completed in only
   * one region. The condition ignores `dead_at`, which a use in the other region may have overwritten.
   */
  rewriteTokenDeadAt: `UPDATE picl.one_time_tokens USING TTL :seconds SET dead_at = :dead_at WHERE stored_id = :stored_id
    IF kind = :kind`,
  /** Counts one guess at the token's code. */
  spendTry: `UPDATE picl.one_time_tokens USING TTL :seconds SET tries_left = :tries_left, spent_by = spent_by + :spent_by
    WHERE stored_id = :stored_id IF kind = :kind AND tries_left = :seen_tries_left AND dead_at = null`,

  // picl.newest_tokens: an account's latest one-time token of each kind, which supersedes the earlier ones
  readNewestToken: `SELECT stored_id, created_at, WRITETIME(stored_id) AS written_at FROM picl.newest_tokens
    WHERE uid = :uid AND kind = :kind`,
  writeNewestToken: `INSERT INTO picl.newest_tokens ${insertClause(['uid', 'kind', 'stored_id', 'created_at'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,

  // picl.devices
  readDevices: `SELECT ${selectList({ ...DEVICE_KEY, ...DEVICE })}, dead_at FROM picl.devices WHERE uid = :uid
    LIMIT ${DEVICE_ROWS_MAX}`,
  /** Lists an account's devices, dead ones included, with the write timestamps of their creation and `dead_at`. */
  readDeviceStates: `SELECT id, dead_at, WRITETIME(created_at) AS birth_written_at, WRITETIME(dead_at) AS death_written_at
    FROM picl.devices WHERE uid = :uid LIMIT ${DEVICE_ROWS_MAX}`,
  readDevice: `SELECT ${selectList({ ...DEVICE_KEY, ...DEVICE })}, dead_at, ${DEVICE_WRITE_TIMES} FROM picl.devices
    WHERE uid = :uid AND id = :id`,
  writeDevice: `INSERT INTO picl.devices ${insertClause({ ...DEVICE_KEY, ...DEVICE })}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  markDeviceDead: `UPDATE picl.devices USING TIMESTAMP :written_at AND TTL :seconds SET dead_at = :dead_at
    WHERE uid = :uid AND id = :id`,
  deleteDevice: 'DELETE FROM picl.devices USING TIMESTAMP :written_at WHERE uid = :uid AND id = :id',

  // picl.session_devices: reserves a session for one device, by LWT. The `create` statements require that the session
  // has no reservation yet, and the other writes that its reservation is unchanged.
  readSessionDevice: `SELECT ${selectList(DEVICE_OF_SESSION)}, dead_at FROM picl.session_devices WHERE session_stored_id = :session_stored_id`,
  createSessionDevice: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_SESSION_DEVICE}
    WHERE session_stored_id = :session_stored_id IF ${allNullCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  changeSessionDevice: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_SESSION_DEVICE}
    WHERE session_stored_id = :session_stored_id IF ${unchangedCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  createDeadSessionDevice: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_SESSION_DEVICE}, dead_at = :dead_at
    WHERE session_stored_id = :session_stored_id IF ${allNullCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  markSessionDeviceDead: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_SESSION_DEVICE}, dead_at = :dead_at
    WHERE session_stored_id = :session_stored_id IF ${unchangedCondition(DEVICE_OF_SESSION)} AND dead_at = null`,

  // picl.limits: the rate limit counters of each region
  readLimit: `SELECT ${selectList(LIMIT_ROW)} FROM picl.limits WHERE region = :region AND key = :key`,
  createLimit: `UPDATE picl.limits USING TTL :seconds SET ${setClause(LIMIT_ROW)} WHERE region = :region AND key = :key
    IF ${allNullCondition(LIMIT_ROW)}`,
  changeLimit: `UPDATE picl.limits USING TTL :seconds SET ${setClause(LIMIT_ROW)} WHERE region = :region AND key = :key
    IF ${unchangedCondition(LIMIT_ROW)}`,

  // picl.events: each region's feed of account events, partitioned by hour. picl.event_hours lists the partitions.
  writeEventHour: `INSERT INTO picl.event_hours ${insertClause(['region', 'hour'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  /** `pending_email` names the event's account until the change that the event reports is known to be applied. */
  writeEvent: `INSERT INTO picl.events ${insertClause(['region', 'hour', ...namesOf(EVENT), 'pending_email'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  deleteEvent: `DELETE FROM picl.events USING TIMESTAMP :written_at
    WHERE region = :region AND hour = :hour AND cursor = :cursor`,
  eventHoursFrom: 'SELECT hour FROM picl.event_hours WHERE region = :region AND hour >= :hour LIMIT :rows_max',
  eventsAfter: `SELECT ${selectList(EVENT)}, pending_email, WRITETIME(kind) AS written_at FROM picl.events
    WHERE region = :region AND hour = :hour AND cursor > :after LIMIT :rows_max`,

  // picl.feed_readers: each consumer's position in the event feed, and the lease on that position
  readFeedReader: `SELECT ${selectList(FEED_READER)} FROM picl.feed_readers WHERE region = :region AND reader = :reader`,
  createFeedReader: `UPDATE picl.feed_readers SET ${setClause(FEED_READER)} WHERE region = :region AND reader = :reader
    IF change_id = null`,
  changeFeedReader: `UPDATE picl.feed_readers SET ${setClause(FEED_READER)} WHERE region = :region AND reader = :reader
    IF change_id = :seen_change_id`,

  // The Cassandra node's clock
  readTime: 'SELECT to_unix_timestamp(now()) AS ms FROM system.local',
} as const;
