/**
 * The CQL statements of the account store. Parameters are named after their columns; a `seen_` parameter is the
 * expected value in an LWT condition.
 */

import { DEVICE_COMMANDS_MAX, DEVICES_MAX, SESSIONS_MAX } from '../ports.ts';
import {
  ACCOUNT,
  DEVICE,
  DEVICE_COMMAND,
  DEVICE_KEY,
  EVENT,
  LIMIT,
  MAIL,
  PASSWORD,
  SEALED,
  SECURITY,
  SESSION,
  SPELLING,
  TOKEN,
} from './columns.ts';
import {
  allNullCondition,
  clearClause,
  insertClause,
  namesOf,
  selectList,
  setClause,
  unchangedCondition,
} from './mapping.ts';

const UNENCRYPTED_COLUMNS = `${selectList(ACCOUNT)}, state, ended_uid, second_factor_at`;
const COLUMNS_WITH_SECRETS = `${UNENCRYPTED_COLUMNS}, ${selectList({ ...SEALED, ...SECURITY, ...SPELLING })}, verified_by, ended_by, previous_generation`;
/** Every column. Read repair covers only the selected columns, and a deleted account must be repaired completely. */
const ALL_ACCOUNT_COLUMNS = `${COLUMNS_WITH_SECRETS}, ended_at`;

/** Deleting an account keeps its key, uid and generation, and clears the other columns. */
const { normalizedEmail: _key, uid, generation, ...CLEARED_ON_DELETE } = { ...ACCOUNT, ...SEALED };
/** The columns of a new account. */
const NEW_ACCOUNT = `state = 'live', ${setClause({ uid, generation, ...CLEARED_ON_DELETE })}, verified_by = :verified_by, previous_generation = 0,
  ${clearClause(SPELLING)}`;
/** Records the deletion or replacement of an account: its uid, the id of the change, and the time. */
const SET_DELETION_MARKER = 'ended_uid = :ended_uid, ended_by = :ended_by, ended_at = :ended_at';
const DELETED_ACCOUNT = `state = 'dead', ${setClause({ uid, generation })}, ${clearClause({ ...CLEARED_ON_DELETE, ...SECURITY, ...SPELLING })}, verified_by = :verified_by,
  previous_generation = 0, second_factor_at = 0, ${SET_DELETION_MARKER}`;
const IS_LIVE = `state = 'live' AND uid = :uid`;
/** The same condition, for statements that write another uid. */
const SEEN_IS_LIVE = `state = 'live' AND uid = :seen_uid`;

const SET_PASSWORD_AND_SECURITY = `UPDATE picl_claims.accounts SET ${setClause({ ...PASSWORD, ...SECURITY })}, previous_generation = :seen_generation
  WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :seen_generation`;

const INDEX_ENTRY_COLUMNS =
  'uid, normalized_email, TTL(normalized_email) AS seconds_left, WRITETIME(normalized_email) AS written_at';

const DEVICE_WRITE_TIMES = namesOf(DEVICE)
  .map((name) => `WRITETIME(${name}) AS ${name}_written_at`)
  .join(', ');

/** The device of a session, and the id of the change that set it. */
export const DEVICE_OF_SESSION = ['device_id', 'claimed_at', 'claimed_by'];
const SET_DEVICE = setClause(['uid', ...DEVICE_OF_SESSION]);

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

/** A rejected LWT returns the columns in its condition, so each condition names all columns that a retry needs. */
export const STATEMENTS = {
  // picl_claims.accounts
  readAccount: `SELECT ${UNENCRYPTED_COLUMNS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  readSealedAccount: `SELECT ${COLUMNS_WITH_SECRETS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  readWholeAccount: `SELECT ${ALL_ACCOUNT_COLUMNS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  firstAccounts: `SELECT ${ALL_ACCOUNT_COLUMNS} FROM picl_claims.accounts LIMIT :rows_max`,
  accountsAfter: `SELECT ${ALL_ACCOUNT_COLUMNS} FROM picl_claims.accounts
    WHERE token(normalized_email) > token(:normalized_email) LIMIT :rows_max`,
  createAccount: `UPDATE picl_claims.accounts SET ${NEW_ACCOUNT} WHERE normalized_email = :normalized_email
    IF state = null`,
  createAccountOverDead: `UPDATE picl_claims.accounts SET ${NEW_ACCOUNT} WHERE normalized_email = :normalized_email
    IF state = 'dead' AND uid = :seen_uid`,
  createAccountOverUnverified: `UPDATE picl_claims.accounts SET ${NEW_ACCOUNT}, ${clearClause(SECURITY)}, ${SET_DELETION_MARKER}
    WHERE normalized_email = :normalized_email IF ${SEEN_IS_LIVE} AND verified = false`,
  setPassword: `UPDATE picl_claims.accounts SET ${setClause(PASSWORD)}, previous_generation = :seen_generation
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :seen_generation`,
  setPasswordAndSecurity: `${SET_PASSWORD_AND_SECURITY} AND ${unchangedCondition(SECURITY)}`,
  setPasswordAndSecurityOverNull: `${SET_PASSWORD_AND_SECURITY} AND ${allNullCondition(SECURITY)}`,
  setAccountSecurity: `UPDATE picl_claims.accounts SET ${setClause(SECURITY)}, second_factor_at = :second_factor_at
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND ${unchangedCondition(SECURITY)}`,
  setAccountSecurityOverNull: `UPDATE picl_claims.accounts SET ${setClause(SECURITY)}, second_factor_at = :second_factor_at
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND ${allNullCondition(SECURITY)}`,
  resealSecrets: `UPDATE picl_claims.accounts SET sealed_secrets = :sealed_secrets
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND sealed_secrets = :seen_sealed_secrets`,
  setPasswordSpelling: `UPDATE picl_claims.accounts SET ${setClause(SPELLING)} WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND generation = :spelling_generation`,
  markVerified: `UPDATE picl_claims.accounts SET verified = true, verified_by = :verified_by
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND verified = false`,
  markVerifiedAndUnlock: `UPDATE picl_claims.accounts SET verified = true, verified_by = :verified_by, locked_at = 0,
    sealed_unlock_code = '' WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND verified = false AND locked_at >= 0`,
  lockAccount: `UPDATE picl_claims.accounts SET locked_at = :locked_at, sealed_unlock_code = :sealed_unlock_code
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND locked_at = 0`,
  unlockAccount: `UPDATE picl_claims.accounts SET locked_at = 0, sealed_unlock_code = ''
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND locked_at > 0`,
  setLocale: `UPDATE picl_claims.accounts SET locale = :locale WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND locale = ''`,
  deleteAccount: `UPDATE picl_claims.accounts SET ${DELETED_ACCOUNT} WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND generation = :generation`,
  deleteUnverifiedAccount: `UPDATE picl_claims.accounts SET ${DELETED_ACCOUNT}
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :generation AND verified = false`,
  forgetDeadAccount: `DELETE FROM picl_claims.accounts WHERE normalized_email = :normalized_email
    IF state = 'dead' AND uid = :seen_uid`,

  // picl.account_emails: the uid-to-email index
  readEntry: `SELECT ${INDEX_ENTRY_COLUMNS} FROM picl.account_emails WHERE uid = :uid`,
  firstEntries: `SELECT ${INDEX_ENTRY_COLUMNS} FROM picl.account_emails LIMIT :rows_max`,
  entriesAfter: `SELECT ${INDEX_ENTRY_COLUMNS} FROM picl.account_emails WHERE token(uid) > token(:uid) LIMIT :rows_max`,
  writeEntry: `INSERT INTO picl.account_emails ${insertClause(['uid', 'normalized_email'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,

  // picl.sessions
  readSession: `SELECT ${selectList(SESSION)}, device_id, dead_at FROM picl.sessions WHERE stored_id = :stored_id`,
  readSessionWithTimes: `SELECT ${selectList(SESSION)}, device_id, dead_at, WRITETIME(last_access_at) AS used_written_at,
    WRITETIME(device_id) AS device_written_at FROM picl.sessions WHERE stored_id = :stored_id`,
  writeSession: `INSERT INTO picl.sessions ${insertClause(SESSION)} USING TIMESTAMP :written_at AND TTL :seconds`,
  pointSession: `UPDATE picl.sessions USING TIMESTAMP :written_at AND TTL :seconds SET device_id = :device_id
    WHERE stored_id = :stored_id`,
  killSession: `UPDATE picl.sessions USING TIMESTAMP :written_at AND TTL :seconds SET dead_at = :dead_at
    WHERE stored_id = :stored_id`,

  // picl.account_sessions
  readAccountSessions: `SELECT stored_id FROM picl.account_sessions WHERE uid = :uid ORDER BY created_at DESC
    LIMIT ${SESSION_ROWS_MAX}`,
  writeAccountSession: `INSERT INTO picl.account_sessions ${insertClause(['uid', 'created_at', 'stored_id', 'written'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  forgetAccountSession: `DELETE FROM picl.account_sessions USING TIMESTAMP :written_at
    WHERE uid = :uid AND created_at = :created_at AND stored_id = :stored_id`,

  // picl.device_commands
  readDeviceCommands: `SELECT ${selectList(DEVICE_COMMAND)}, given_at FROM picl.device_commands
    WHERE uid = :uid AND device_id = :device_id LIMIT ${DEVICE_COMMANDS_MAX}`,
  readDeviceCommandSizes: `SELECT characters FROM picl.device_commands
    WHERE uid = :uid AND device_id = :device_id LIMIT ${DEVICE_COMMANDS_MAX}`,
  addDeviceCommand: `INSERT INTO picl.device_commands ${insertClause([...namesOf(DEVICE_COMMAND), 'characters'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  giveDeviceCommand: `UPDATE picl.device_commands USING TIMESTAMP :written_at AND TTL :seconds SET given_at = :given_at
    WHERE uid = :uid AND device_id = :device_id AND message_index = :message_index`,
  forgetDeviceCommand: `DELETE FROM picl.device_commands USING TIMESTAMP :written_at
    WHERE uid = :uid AND device_id = :device_id AND message_index = :message_index`,
  forgetDeviceCommands: `DELETE FROM picl.device_commands USING TIMESTAMP :written_at
    WHERE uid = :uid AND device_id = :device_id`,

  // picl.mails and picl.newest_mails
  addMail: `INSERT INTO picl.mails ${insertClause(['region', 'minute', ...namesOf(MAIL)])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  emptyMail: `UPDATE picl.mails USING TIMESTAMP :written_at AND TTL :seconds SET sealed = ''
    WHERE region = :region AND minute = :minute AND id = :id`,
  mailsAfter: `SELECT ${selectList(MAIL)} FROM picl.mails WHERE region = :region AND minute = :minute AND id > :after
    LIMIT :rows_max`,
  readNewestMail: `SELECT id, failed_id, failed_at, WRITETIME(id) AS written_at FROM picl.newest_mails
    WHERE uid = :uid AND kind = :kind`,
  writeNewestMail: `INSERT INTO picl.newest_mails ${insertClause(['uid', 'kind', 'id'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  failMail: `UPDATE picl.newest_mails USING TIMESTAMP :written_at AND TTL :seconds
    SET failed_id = :failed_id, failed_at = :failed_at WHERE uid = :uid AND kind = :kind`,

  // picl.one_time_tokens and picl.newest_tokens
  readToken: `SELECT ${selectList(TOKEN)}, dead_at, taken_by, spent_by FROM picl.one_time_tokens WHERE stored_id = :stored_id`,
  createToken: `INSERT INTO picl.one_time_tokens ${insertClause(TOKEN)} IF NOT EXISTS USING TTL :seconds`,
  takeToken: `UPDATE picl.one_time_tokens USING TTL :seconds SET dead_at = :dead_at, taken_by = :taken_by
    WHERE stored_id = :stored_id IF kind = :kind AND dead_at = null`,
  endTokenAgain: `UPDATE picl.one_time_tokens USING TTL :seconds SET dead_at = :dead_at WHERE stored_id = :stored_id
    IF dead_at = :dead_at`,
  spendTry: `UPDATE picl.one_time_tokens USING TTL :seconds SET tries_left = :tries_left, spent_by = spent_by + :spent_by
    WHERE stored_id = :stored_id IF kind = :kind AND tries_left = :seen_tries_left AND dead_at = null`,
  readNewest: `SELECT stored_id, created_at, WRITETIME(stored_id) AS written_at FROM picl.newest_tokens
    WHERE uid = :uid AND kind = :kind`,
  writeNewest: `INSERT INTO picl.newest_tokens ${insertClause(['uid', 'kind', 'stored_id', 'created_at'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,

  // picl.devices and picl.session_devices
  readDevices: `SELECT ${selectList({ ...DEVICE_KEY, ...DEVICE })}, dead_at FROM picl.devices WHERE uid = :uid
    LIMIT ${DEVICE_ROWS_MAX}`,
  readDeviceDeaths: `SELECT id, dead_at, WRITETIME(created_at) AS birth_written_at, WRITETIME(dead_at) AS death_written_at
    FROM picl.devices WHERE uid = :uid LIMIT ${DEVICE_ROWS_MAX}`,
  readDevice: `SELECT ${selectList({ ...DEVICE_KEY, ...DEVICE })}, dead_at, ${DEVICE_WRITE_TIMES} FROM picl.devices
    WHERE uid = :uid AND id = :id`,
  writeDevice: `INSERT INTO picl.devices ${insertClause({ ...DEVICE_KEY, ...DEVICE })}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  killDevice: `UPDATE picl.devices USING TIMESTAMP :written_at AND TTL :seconds SET dead_at = :dead_at
    WHERE uid = :uid AND id = :id`,
  clearDevice: 'DELETE FROM picl.devices USING TIMESTAMP :written_at WHERE uid = :uid AND id = :id',
  readAttachment: `SELECT ${selectList(DEVICE_OF_SESSION)}, dead_at FROM picl.session_devices WHERE session_stored_id = :session_stored_id`,
  claimSession: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_DEVICE}
    WHERE session_stored_id = :session_stored_id IF ${allNullCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  claimSessionFrom: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_DEVICE}
    WHERE session_stored_id = :session_stored_id IF ${unchangedCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  endUnclaimed: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_DEVICE}, dead_at = :dead_at
    WHERE session_stored_id = :session_stored_id IF ${allNullCondition(DEVICE_OF_SESSION)} AND dead_at = null`,
  endAttachment: `UPDATE picl.session_devices USING TTL :seconds SET ${SET_DEVICE}, dead_at = :dead_at
    WHERE session_stored_id = :session_stored_id IF ${unchangedCondition(DEVICE_OF_SESSION)} AND dead_at = null`,

  // picl.limits
  readLimit: `SELECT ${selectList(LIMIT_ROW)} FROM picl.limits WHERE region = :region AND key = :key`,
  createLimit: `UPDATE picl.limits USING TTL :seconds SET ${setClause(LIMIT_ROW)} WHERE region = :region AND key = :key
    IF ${allNullCondition(LIMIT_ROW)}`,
  changeLimit: `UPDATE picl.limits USING TTL :seconds SET ${setClause(LIMIT_ROW)} WHERE region = :region AND key = :key
    IF ${unchangedCondition(LIMIT_ROW)}`,

  // picl.events, picl.event_hours and picl.feed_readers
  writeEventHour: `INSERT INTO picl.event_hours ${insertClause(['region', 'hour'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  writeEvent: `INSERT INTO picl.events ${insertClause(['region', 'hour', ...namesOf(EVENT), 'pending_email'])}
    USING TIMESTAMP :written_at AND TTL :seconds`,
  dropEvent: `DELETE FROM picl.events USING TIMESTAMP :written_at
    WHERE region = :region AND hour = :hour AND cursor = :cursor`,
  eventHoursFrom: 'SELECT hour FROM picl.event_hours WHERE region = :region AND hour >= :hour LIMIT :rows_max',
  eventsAfter: `SELECT ${selectList(EVENT)}, pending_email, WRITETIME(kind) AS written_at FROM picl.events
    WHERE region = :region AND hour = :hour AND cursor > :after LIMIT :rows_max`,
  readFeedReader: `SELECT ${selectList(FEED_READER)} FROM picl.feed_readers WHERE region = :region AND reader = :reader`,
  createFeedReader: `UPDATE picl.feed_readers SET ${setClause(FEED_READER)} WHERE region = :region AND reader = :reader
    IF change_id = null`,
  changeFeedReader: `UPDATE picl.feed_readers SET ${setClause(FEED_READER)} WHERE region = :region AND reader = :reader
    IF change_id = :seen_change_id`,
  readTime: 'SELECT to_unix_timestamp(now()) AS ms FROM system.local',
} as const;
