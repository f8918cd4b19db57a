/**
 * The password history's routes below a user's storage endpoint. The page imports this file, so it uses no Node API.
 * Times are in ms since the epoch.
 */

/** GET lists the versions, DELETE erases them, and PUT takes a {@link PasswordHistorySwitch}. */
export const PASSWORD_HISTORY_PATH = '/password-history';
export const PASSWORD_HISTORY_DAYS_MAX = 365;

/** A record of the collection `passwords` that was overwritten or deleted. */
export interface PasswordVersion {
  /** The record's id. */
  readonly id: string;
  /** Encrypted, as it was uploaded. */
  readonly payload: string;
  /** Its timestamp: when it was uploaded, or an earlier date if that upload refilled an empty storage. */
  readonly modified: number;
  /** When it was overwritten or deleted. The records of one upload or wipe share this time. */
  readonly replacedAt: number;
}

export interface PasswordHistorySwitch {
  /** False if the user has turned the history off for their account. */
  readonly isEnabled: boolean;
}

export interface PasswordHistoryPage extends PasswordHistorySwitch {
  /** How long the server keeps a version. */
  readonly days: number;
  /** No version is missing from this time on. Some older ones may be listed too. */
  readonly since: number;
  /** The encrypted payloads of earlier `crypto/keys` records, newest first. Empty after the first page. */
  readonly keys: readonly string[];
  /** Newest first. */
  readonly versions: readonly PasswordVersion[];
  /** The query parameter `offset` of the next page. The last page has none. */
  readonly nextOffset?: string;
}
