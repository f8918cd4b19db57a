/** Classifies MySQL errors, and removes user data from them. */

export const ERRNO = {
  accessDenied: 1045,
  noSuchDatabase: 1049,
  noSuchColumn: 1054,
  duplicateColumn: 1060,
  duplicateKey: 1062,
  tableAccessDenied: 1142,
  noSuchTable: 1146,
  lockWaitTimeout: 1205,
  deadlock: 1213,
  tooManyPreparedStatements: 1461,
  lockNowait: 3572,
} as const;

/** The server or the transaction is read-only. The former writer responds with these after a switchover. */
const READ_ONLY = [1290, 1792, 1836];
/** A shutdown, a failed commit or a killed statement. The write may have been committed anyway. */
const INTERRUPTED = [1053, 1180, 1317];
/** A null, duplicate, locked, out-of-range, malformed or oversized value. */
const CAUSED_BY_ROW = [1048, 1062, 1205, 1213, 1264, 1366, 1406];
/** A table or another file cannot grow. */
const DISK_FULL = [1021, 1114, 3675];
/** The host, the user, its password or its authentication plugin is rejected. */
const LOGIN_REJECTED = [1129, 1130, 1251, 1524, 1698, 1820, 1862, 3118, 3955];
/** These messages name only users, tables, columns and options. Others may quote a value, such as an email address. */
const SAFE_MESSAGES = [
  1040,
  1044,
  1045,
  1049,
  1054,
  1142,
  1146,
  1205,
  1213,
  1227,
  1406,
  ...READ_ONLY,
  ...LOGIN_REJECTED,
];

/** A failed statement or connection. Unlike the errors of mysql2, it contains no statement text, so it can be logged. */
export class MysqlError extends Error {
  override readonly name = 'MysqlError';
  /** For example `ER_LOCK_DEADLOCK` or `ECONNREFUSED`. */
  readonly code: string | undefined;
  /** The server's error number. Undefined if the server did not respond. */
  readonly errno: number | undefined;

  constructor({ message, code, errno, sqlState }: Error & { code?: unknown; errno?: number; sqlState?: string }) {
    const serverErrno = sqlState === undefined ? undefined : errno;
    const isSafe = serverErrno === undefined || SAFE_MESSAGES.includes(serverErrno);
    super(isSafe ? message || String(code) : `MySQL error ${errno} (${code})`);
    this.code = code === undefined ? undefined : String(code);
    this.errno = serverErrno;
  }

  get isReadOnly(): boolean {
    return this.errno !== undefined && READ_ONLY.includes(this.errno);
  }

  get isDiskFull(): boolean {
    return this.errno !== undefined && DISK_FULL.includes(this.errno);
  }

  /** Whether the statement was rolled back, and might succeed without one of its rows. */
  get isCausedByRow(): boolean {
    return this.errno !== undefined && CAUSED_BY_ROW.includes(this.errno);
  }

  /** Whether the statement may have taken effect. */
  get isInterrupted(): boolean {
    return this.errno === undefined || INTERRUPTED.includes(this.errno);
  }
}

export function hasErrno(error: unknown, errno: number): boolean {
  return error instanceof MysqlError && error.errno === errno;
}

/** Whether a statement was rolled back because another session holds a lock. */
export function isLockConflict(error: unknown): boolean {
  return hasErrno(error, ERRNO.lockNowait) || hasErrno(error, ERRNO.lockWaitTimeout);
}
