/**
 * The CQL statements for `picl_claims.accounts`, which has one row per email address. Every write is a conditional
 * write (LWT). A rejected LWT returns the columns in its condition, so each condition names all that a retry needs.
 *
 * - A parameter is named after its column. A `seen_` parameter is the value that the caller expects to find.
 * - `state` is `live`, or `dead` once the account is deleted. "Sealed" means encrypted.
 * - `generation` rises with each password change, and `previous_generation` is the value that the change replaced.
 * - `verified_by` and `ended_by` hold the id of a write, so that a caller can recognize its own write after a timeout.
 */

import { ACCOUNT, PASSWORD, SEALED, SECURITY, SPELLING } from './columns.ts';
import { allNullCondition, clearClause, selectList, setClause, unchangedCondition } from './mapping.ts';

/** The unencrypted columns, which every service may read. */
const ACCOUNT_COLUMNS = `${selectList(ACCOUNT)}, state, ended_uid, second_factor_at`;
const PRIVATE_COLUMNS = selectList({ ...SEALED, ...SECURITY, ...SPELLING });
/** Adds the columns that are needed to check a password or to change the account. */
const SEALED_ACCOUNT_COLUMNS = `${ACCOUNT_COLUMNS}, ${PRIVATE_COLUMNS}, verified_by, ended_by, previous_generation`;
/** Every column. Read repair covers only the selected columns, and a deleted account must be repaired completely. */
const WHOLE_ACCOUNT_COLUMNS = `${SEALED_ACCOUNT_COLUMNS}, ended_at`;

/** The fields that identify an account. Its row keeps them after the account is deleted. */
const IDENTITY_FIELDS = ['normalizedEmail', 'uid', 'generation'];
/** The account's other fields, which creation sets and deletion clears. */
const DETAILS = Object.fromEntries(
  Object.entries({ ...ACCOUNT, ...SEALED }).filter(([field]) => !IDENTITY_FIELDS.includes(field)),
);

const SET_IDENTITY = setClause(['uid', 'generation']);
const CLEAR_USER_DATA = clearClause({ ...DETAILS, ...SECURITY, ...SPELLING });
/** Records which account was deleted or replaced, by which write, and when. */
const SET_DELETION_MARKER = 'ended_uid = :ended_uid, ended_by = :ended_by, ended_at = :ended_at';
const SET_NEW_ACCOUNT = `state = 'live', ${SET_IDENTITY}, ${setClause(DETAILS)}, verified_by = :verified_by, previous_generation = 0,
  ${clearClause(SPELLING)}`;
const SET_DEAD_ACCOUNT = `state = 'dead', ${SET_IDENTITY}, ${CLEAR_USER_DATA}, verified_by = :verified_by,
  previous_generation = 0, second_factor_at = 0, ${SET_DELETION_MARKER}`;

const IS_LIVE = `state = 'live' AND uid = :uid`;
/** The same condition, for a statement in which `:uid` is the uid of a new account. */
const IS_LIVE_WITH_SEEN_UID = `state = 'live' AND uid = :seen_uid`;

const SET_PASSWORD_AND_SECURITY = `UPDATE picl_claims.accounts SET ${setClause({ ...PASSWORD, ...SECURITY })}, previous_generation = :seen_generation
  WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :seen_generation`;

export const ACCOUNT_STATEMENTS = {
  // Reads
  readAccount: `SELECT ${ACCOUNT_COLUMNS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  readSealedAccount: `SELECT ${SEALED_ACCOUNT_COLUMNS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  readWholeAccount: `SELECT ${WHOLE_ACCOUNT_COLUMNS} FROM picl_claims.accounts WHERE normalized_email = :normalized_email`,
  firstAccounts: `SELECT ${WHOLE_ACCOUNT_COLUMNS} FROM picl_claims.accounts LIMIT :rows_max`,
  accountsAfter: `SELECT ${WHOLE_ACCOUNT_COLUMNS} FROM picl_claims.accounts
    WHERE token(normalized_email) > token(:normalized_email) LIMIT :rows_max`,

  // Creation: in a new row, or in place of a deleted or unverified account
  createAccount: `UPDATE picl_claims.accounts SET ${SET_NEW_ACCOUNT} WHERE normalized_email = :normalized_email
    IF state = null`,
  createAccountOverDead: `UPDATE picl_claims.accounts SET ${SET_NEW_ACCOUNT} WHERE normalized_email = :normalized_email
    IF state = 'dead' AND uid = :seen_uid`,
  createAccountOverUnverified: `UPDATE picl_claims.accounts SET ${SET_NEW_ACCOUNT}, ${clearClause(SECURITY)}, ${SET_DELETION_MARKER}
    WHERE normalized_email = :normalized_email IF ${IS_LIVE_WITH_SEEN_UID} AND verified = false`,

  // Password and security record (which holds the second factor). An `OverNull` variant is for a row whose security
  // column has never been written.
  setPassword: `UPDATE picl_claims.accounts SET ${setClause(PASSWORD)}, previous_generation = :seen_generation
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :seen_generation`,
  setPasswordAndSecurity: `${SET_PASSWORD_AND_SECURITY} AND ${unchangedCondition(SECURITY)}`,
  setPasswordAndSecurityOverNull: `${SET_PASSWORD_AND_SECURITY} AND ${allNullCondition(SECURITY)}`,
  setAccountSecurity: `UPDATE picl_claims.accounts SET ${setClause(SECURITY)}, second_factor_at = :second_factor_at
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND ${unchangedCondition(SECURITY)}`,
  setAccountSecurityOverNull: `UPDATE picl_claims.accounts SET ${setClause(SECURITY)}, second_factor_at = :second_factor_at
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND ${allNullCondition(SECURITY)}`,
  /** Stores the same secrets after they were encrypted again. */
  resealSecrets: `UPDATE picl_claims.accounts SET sealed_secrets = :sealed_secrets
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND sealed_secrets = :seen_sealed_secrets`,
  /** Records the exact form of the email address with which the current password was verified. */
  setPasswordSpelling: `UPDATE picl_claims.accounts SET ${setClause(SPELLING)} WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND generation = :spelling_generation`,

  // Email verification, locking and locale
  markVerified: `UPDATE picl_claims.accounts SET verified = true, verified_by = :verified_by
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND verified = false`,
  /** `locked_at >= 0` always holds. It is there so that a rejected LWT returns `locked_at`. */
  markVerifiedAndUnlock: `UPDATE picl_claims.accounts SET verified = true, verified_by = :verified_by, locked_at = 0,
    sealed_unlock_code = '' WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND verified = false AND locked_at >= 0`,
  lockAccount: `UPDATE picl_claims.accounts SET locked_at = :locked_at, sealed_unlock_code = :sealed_unlock_code
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND locked_at = 0`,
  unlockAccount: `UPDATE picl_claims.accounts SET locked_at = 0, sealed_unlock_code = ''
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND locked_at > 0`,
  setLocale: `UPDATE picl_claims.accounts SET locale = :locale WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND locale = ''`,

  // Deletion. The row stays, marked as dead, until no backup contains the account.
  markAccountDead: `UPDATE picl_claims.accounts SET ${SET_DEAD_ACCOUNT} WHERE normalized_email = :normalized_email
    IF ${IS_LIVE} AND generation = :generation`,
  markUnverifiedAccountDead: `UPDATE picl_claims.accounts SET ${SET_DEAD_ACCOUNT}
    WHERE normalized_email = :normalized_email IF ${IS_LIVE} AND generation = :generation AND verified = false`,
  deleteDeadAccount: `DELETE FROM picl_claims.accounts WHERE normalized_email = :normalized_email
    IF state = 'dead' AND uid = :seen_uid`,
} as const;
