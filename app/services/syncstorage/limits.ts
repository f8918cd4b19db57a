/**
 * The limits that the Sync storage service advertises and enforces. Every protocol limit is listed, because clients
 * assume a lower value for any limit that is omitted.
 */

export const LIMITS = {
  max_post_bytes: 2_621_440,
  max_post_records: 100,
  max_record_payload_bytes: 2_621_440,
  max_request_bytes: 2_625_536,
  max_total_bytes: 262_144_000,
  max_total_records: 10_000,
} as const;

export const MIB = 1_048_576;
/** Bounds the rows that one statement counts, and what one user costs in a database that grows by itself. */
export const MYSQL_QUOTA_MIB = 1000;

/**
 * Internal limits. They are not advertised, because a device has only one or two requests in flight and stays far below
 * them.
 */
export const INTERNAL_LIMITS = {
  connections: 512,
  /**
   * Authenticated requests in flight. This is lower than `connections`, so that there is always an idle connection to
   * evict.
   */
  requests: 256,
  userRequests: 16,
  /**
   * `userRequests` is enforced only while at least this many requests are in flight. One client can therefore send many
   * parallel requests to an idle service.
   */
  busyRequests: 128,
  /**
   * Requests that wait for another device's first sync. They count as in flight, but cannot make the service busy by
   * themselves. Further ones get their response at once.
   */
  leaseWaits: 64,
  userLeaseWaits: 4,
  /**
   * Bytes of request and response bodies in memory. There is room for six maximum-size uploads in total, and two per
   * user.
   */
  bytes: 16 * MIB,
  userBytes: 6 * MIB,
  /** What the essential collections may store beyond the quota. This holds about 13,000 logins. */
  reserveBytes: 10 * MIB,
  /** Collections per user, unless a further one is essential. Firefox uses 13. */
  userCollections: 100,
  /** Uncommitted batches per user. An interrupted sync leaves a batch behind for two hours. */
  userBatches: 200,
  /** Sessions that one call of a dbwriter signs out. The call also deletes up to as many expired sign-outs. */
  signOutsPerCall: 200,
  /** A user's password history, counted like the quota but outside it. This holds about 13,000 versions. */
  passwordHistoryBytes: 10 * MIB,
  /** Earlier `crypto/keys` records per user. Only a fresh start of Sync replaces that record. */
  passwordHistoryKeys: 50,
  /** Dates of replaced logins per account. A refill can use no more than fit into one batch. */
  passwordDates: LIMITS.max_total_records,
  /**
   * An upload with more records than this is rejected entirely. In a smaller upload, records beyond `max_post_records`
   * are reported as failed.
   */
  uploadRecords: 1000,
  /** JSON values per request body. This is enough for `uploadRecords` records with every field set. */
  jsonValues: 10_000,
  /**
   * JSON nesting depth. A valid list of records has a depth of two. Up to this limit, deeper nesting fails only the
   * affected record.
   */
  jsonDepth: 16,
} as const;
