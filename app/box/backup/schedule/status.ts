/** What the nightly backups report about themselves. Times are ms since the epoch. The admin page's script uses it too. */

/** A problem that outlasts a restart. */
export interface BackupNotice {
  readonly kind: 'foreign' | 'vanished' | 'damaged' | 'incomplete';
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

/** When backups are deleted. */
export interface RetentionOutlook {
  /** For how many days the first backup of each day is kept. */
  readonly days: number;
  /** How many other backups of those days are kept. */
  readonly extrasMax: number;
  /** The names of the backups that would be deleted if another were made now. */
  readonly deletedByNext: readonly string[];
}

export interface BackupFailure {
  /** `backup`: the latest attempt failed. `folder`: the folder is unusable, so the next attempt would fail. */
  readonly kind: 'backup' | 'folder';
  readonly at: number;
  readonly reason: string;
}

export interface BackupStatus {
  readonly folder: string;
  readonly isRunning: boolean;
  /** The newest verified backup. */
  readonly last?: { readonly name: string; readonly madeAt: number; readonly bytes: number } | undefined;
  readonly failure?: BackupFailure | undefined;
  /** Set if the latest successful attempt wrote nothing, because the server had no users. */
  readonly skippedAt?: number | undefined;
  readonly isOverdue: boolean;
  readonly nextAt: number;
  /** The time zone of the nightly backup, such as `Europe/Lisbon (UTC+01:00)`. */
  readonly timeZone: string;
  /** The number of backups that are kept now. */
  readonly count: number;
  readonly retention: RetentionOutlook;
  /** Sentences that say what the backups lack, such as accounts in MySQL. */
  readonly omissions: readonly string[];
  readonly notices: readonly BackupNotice[];
}

/** The admin page, `/__backups__` and the metrics all decide by this. */
export function hasProblem({ failure, isOverdue, notices }: BackupStatus): boolean {
  return failure !== undefined || isOverdue || notices.length > 0;
}
