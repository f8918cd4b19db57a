/**
 * The session variables that could change a result or a commit. Every connection sets them, so that neither the server's
 * defaults nor its `init_connect` apply. Each exists since MySQL 8.0, and needs no privilege. server-check.ts rejects
 * wrong values of those that a session cannot set.
 */

import { COLLATION } from './server-check.ts';

/** `DEFAULT` would mean the server's value. */
const UNLIMITED = '18446744073709551615';

/** SQL expressions by variable. */
type Variables = Readonly<Record<string, string | number>>;

export interface SessionTimeouts {
  /** The deadline for connecting, and for each statement. A connection that misses it is closed. */
  readonly timeoutMs: number;
  /** The server closes the connection and releases its locks if the client is silent for this long. */
  readonly waitTimeoutSeconds: number;
  /** How long a statement waits for a row lock. @default - half of `timeoutMs` */
  readonly rowLockWaitSeconds?: number;
}

const TRANSACTIONS: Variables = {
  autocommit: 1,
  // With CHAIN, a commit opens a transaction that nothing commits. With RELEASE, it closes the connection.
  completion_type: "'NO_CHAIN'",
  // Under REPEATABLE READ, a transaction that waited for a lock might not see what the previous holder wrote.
  transaction_isolation: "'READ-COMMITTED'",
  // An UPDATE that merges two indexes locks other accounts' rows, and so does a scan that replaces a list of keys.
  optimizer_switch: "'index_merge=off'",
  range_optimizer_max_mem_size: 8_388_608,
};

const WRITES: Variables = {
  // Escaping is safe only without the mode NO_BACKSLASH_ESCAPES.
  sql_mode: "'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'",
  sql_safe_updates: 0,
  unique_checks: 1,
  auto_increment_increment: 1,
  auto_increment_offset: 1,
  // The driver reads row counts from the server's messages.
  lc_messages: "'en_US'",
};

const RESULTS: Variables = {
  sql_select_limit: UNLIMITED,
  max_join_size: UNLIMITED,
  sql_big_selects: 1,
  sql_auto_is_null: 0,
  group_concat_max_len: 1_048_576,
  div_precision_increment: 4,
  max_sort_length: 1024,
  // A sort fails if its buffer cannot hold several rows.
  sort_buffer_size: 262_144,
  time_zone: "'+00:00'",
  // Any other value stops the session's clock.
  timestamp: 'default',
};

export function sessionVariables({ timeoutMs, waitTimeoutSeconds, rowLockWaitSeconds }: SessionTimeouts): Variables {
  // A lock wait ends before the deadline, so that the connection survives it.
  const lockWaitSeconds = Math.max(1, Math.floor(timeoutMs / 2000));
  return {
    ...TRANSACTIONS,
    ...WRITES,
    ...RESULTS,
    innodb_lock_wait_timeout: rowLockWaitSeconds ?? lockWaitSeconds,
    lock_wait_timeout: lockWaitSeconds,
    wait_timeout: waitTimeoutSeconds,
    // A client can also fall silent in the middle of a statement or its result.
    net_read_timeout: waitTimeoutSeconds,
    net_write_timeout: waitTimeoutSeconds,
    // Closing a connection does not stop its SELECT, so abandoned reads would pile up on a slow server.
    max_execution_time: 2 * timeoutMs,
  };
}

export function setVariablesSql(timeouts: SessionTimeouts): string {
  const assignments = Object.entries(sessionVariables(timeouts)).map(([name, value]) => `${name} = ${value}`);
  // Escaping is safe only with this character set. The collation applies where two literals are compared, as the
  // optimizer does with the bounds of a range.
  // MariaDB lacks some of the variables and skips the versioned comment, so that the version check gets to reject it.
  return `set names utf8mb4 collate ${COLLATION} /*!80000 , ${assignments.join(', ')} */`;
}
