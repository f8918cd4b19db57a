/** What the nightly backups report about themselves. Times are ms since the epoch. The admin page's script uses it too. */

/** A problem that outlasts a restart. */
export interface BackupNotice {
  readonly kind: 'foreign' | 'vanished' | 'incomplete';
  /** Commands in it are enclosed in backticks. */
  readonly message: string;
  readonly canDismiss: boolean;
}

export interface ListedBackup {
  readonly name: string;
  /**
   * `verified`: when it was written. `incomplete`: it has damaged accounts. `vanished`: it went together with all others.
   * `changed`: the file is no longer the one that was written. `unknown`: this server has no record of writing it.
   */
  readonly state: 'verified' | 'incomplete' | 'vanished' | 'changed' | 'unknown';
  /** Undefined for an unknown file. */
  readonly written?: { readonly madeAt: number; readonly bytes: number; readonly isBeforeMigration: boolean };
}

export interface BackupList {
  /** This server's backups, newest first, and then the unknown files. */
  readonly backups: readonly ListedBackup[];
  /** How many more there are. */
  readonly omitted: number;
}

export interface BackupStatus {
  readonly folder: string;
  readonly isRunning: boolean;
  /** The newest verified backup. */
  readonly last?: { readonly name: string; readonly madeAt: number; readonly bytes: number } | undefined;
  /** Set if the latest attempt failed, or if the folder cannot be checked. */
  readonly failure?: { readonly at: number; readonly reason: string } | undefined;
  /** Set if the latest successful attempt wrote nothing, because the server had no users. */
  readonly skippedAt?: number | undefined;
  readonly isOverdue: boolean;
  readonly nextAt: number;
  /** The time zone of the nightly backup, such as `Europe/Lisbon (UTC+01:00)`. */
  readonly timeZone: string;
  /** The number of backups that are kept now. */
  readonly count: number;
  /** Sentences that say what the backups lack, such as accounts in MySQL. */
  readonly omissions: readonly string[];
  readonly notices: readonly BackupNotice[];
}
