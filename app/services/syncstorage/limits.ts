/**
 * The limits that the storage service advertises and enforces. All are listed, because clients assume a lower value for
 * a missing one.
 */

export const LIMITS = {
  max_post_bytes: 2_621_440,
  max_post_records: 100,
  max_record_payload_bytes: 2_621_440,
  max_request_bytes: 2_625_536,
  max_total_bytes: 262_144_000,
  max_total_records: 10_000,
} as const;

const MIB = 1_048_576;

/**
 * Internal limits. They are not advertised, because a device has only one or two requests in flight and stays far below
 * them.
 */
export const BOUNDS = {
  connections: 512,
  /** Authenticated requests in flight. Fewer than connections, so that there is always an idle connection to close. */
  requests: 256,
  userRequests: 16,
  /** `userRequests` applies only from this total on, so that a program can send many requests in parallel to a quiet service. */
  busyRequests: 128,
  /** Bytes of request and response bodies in memory: six of the largest uploads in total, and two per user. */
  bytes: 16 * MIB,
  userBytes: 6 * MIB,
  /** How long a client may send or read nothing in the middle of a request. */
  stalledMs: 60_000,
  /** Firefox has 13. */
  userCollections: 100,
  /** Uncommitted batches. An interrupted sync leaves one behind for two hours. */
  userBatches: 200,
  /** Records in one upload. Up to this many, those beyond `max_post_records` are listed as failed. */
  uploadRecords: 1000,
  /** Arrays, objects and their items in a body: as many as `uploadRecords` records with all fields have. */
  jsonValues: 10_000,
  /** A list of records has two levels. A few more fail only the record that has them. */
  jsonDepth: 16,
} as const;
