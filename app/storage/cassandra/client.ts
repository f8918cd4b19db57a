/**
 * The store's Cassandra client: reads, plain writes and LWTs, with consistency levels, timeouts and a limit on requests
 * in flight.
 */

import { setTimeout as wait } from 'node:timers/promises';
import type { ArrayOrObject, QueryOptions, types } from 'cassandra-driver';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';
import { StoreUnavailable } from '../errors.ts';
import { type CassandraDriver, ROWS_MAX } from './driver.ts';
import { diagnoseDriverError, isConnectionLost, mayHaveApplied } from './driver-errors.ts';
import { type CassandraFailure, cassandraUnavailable } from './errors.ts';

/**
 * A column value. Longs are converted to numbers, uuids to strings and text sets to arrays. An unset column is null.
 */
export type Value = string | number | boolean | null | readonly string[];
export type Row = Readonly<Record<string, Value>>;

/** Values for named parameters (`:name`). An undefined value leaves its column unchanged. */
export type NamedValues = Readonly<Record<string, unknown>>;
/** Named or positional parameters. */
export type Values = NamedValues | readonly unknown[];

export interface ReadOptions {
  /**
   * The consistency level. @default LOCAL_QUORUM
   * `each-quorum`: a quorum in every region.
   * `serial`, `local-serial`: ordered after all earlier LWTs, globally or in this region. Also completes in-progress
   * Paxos rounds.
   * `all`: every replica. Read repair then brings the selected columns up to date on all of them.
   */
  readonly confirmed?: 'each-quorum' | 'serial' | 'local-serial' | 'all';
}

/**
 * The result of an LWT. If it was not applied, `row` has the current values of the condition's columns, or is undefined
 * if the row does not exist.
 */
export type LwtResult = { readonly applied: true } | { readonly applied: false; readonly row: Row | undefined };

/**
 * Requests throw StoreUnavailable, with a suggested fix, if Cassandra does not respond in time or too many requests are
 * in flight. Any other error is a bug. Statements are prepared, so pass values as parameters.
 */
export interface CassandraClient {
  /**
   * Returns all matching rows, so the statement must be bounded. If a node fails, the read is retried once on another
   * node.
   */
  read(cql: string, values: Values, options?: ReadOptions): Promise<readonly Row[]>;
  /**
   * Runs a plain write at LOCAL_QUORUM. It may be sent twice, so the statement must set `USING TIMESTAMP`. After an
   * error with `outcomeUnknown`, retrying with the same timestamp is safe. With `confirmed`, the write uses EACH_QUORUM
   * and is sent once.
   */
  write(cql: string, values: Values, options?: { readonly confirmed?: 'each-quorum' }): Promise<void>;
  /**
   * Runs an LWT without retries. Scope `global` uses SERIAL (for keyspace `picl_claims`), and `region` uses
   * LOCAL_SERIAL. After an error with `outcomeUnknown`, the write may have been applied; see `executeLwt`.
   */
  executeSerial(cql: string, values: Values, scope: 'global' | 'region'): Promise<LwtResult>;
  /**
   * Returns an increasing value for USING TIMESTAMP, in microseconds. To overwrite a row, pass its timestamp as
   * `after`, because it may come from a clock that is ahead.
   */
  timestamp(after?: number): number;
  /** Returns the data centers in which a keyspace has replicas, including the witness (the tie-breaker data center). */
  dataCentres(keyspace: string): readonly string[];
  close(): Promise<void>;
}

interface CassandraClientOptions {
  readonly driver: Pick<CassandraDriver, 'client' | 'nodes' | 'dataCentres' | 'shutdown'>;
  readonly dataCentre: string;
  readonly roleSecret: string;
  /**
   * Maximum requests in flight, of which a quarter may be cross-region. Further requests immediately throw
   * StoreUnavailable.
   */
  readonly requestsMax: number;
  readonly requestTimeoutMs: number;
  readonly timestamp: (after?: number) => number;
  /** Called for every failure, without throttling. */
  readonly report: (failure: CassandraFailure, error: unknown) => void;
}

/** Protocol codes of the consistency levels. */
const LEVELS = { all: 0x5, 'local-quorum': 0x6, 'each-quorum': 0x7, serial: 0x8, 'local-serial': 0x9 } as const;
/** Caps cross-region requests, so that an unreachable region cannot use up the whole in-flight limit. */
const CROSS_REGION_SHARE = 1 / 4;
const CLOSE_POLL_MS = 10;

/**
 * A statement and its consistency level. The driver uses retries and speculative execution only for idempotent
 * requests.
 */
interface Request {
  readonly cql: string;
  readonly values: Values;
  readonly consistency: number;
  readonly serialConsistency?: number;
  readonly isIdempotent: boolean;
  readonly isWrite: boolean;
  readonly isCrossRegion: boolean;
}

/** Creates the client on a connected driver. */
export function createCassandraClient({
  driver,
  timestamp,
  report,
  ...options
}: CassandraClientOptions): CassandraClient {
  const { dataCentre, roleSecret, requestsMax, requestTimeoutMs } = options;
  const inFlight = { all: 0, ofAllRegions: 0 };
  let isClosed = false;

  const send = async (request: Request): Promise<types.ResultSet> => {
    const { cql, values, isCrossRegion, consistency, serialConsistency, isIdempotent } = request;
    const queryOptions: QueryOptions = { prepare: true, consistency, isIdempotent };
    if (serialConsistency !== undefined) queryOptions.serialConsistency = serialConsistency;
    inFlight.all += 1;
    if (isCrossRegion) inFlight.ofAllRegions += 1;
    try {
      return await driver.client.execute(cql, values as ArrayOrObject, queryOptions);
    } finally {
      inFlight.all -= 1;
      if (isCrossRegion) inFlight.ofAllRegions -= 1;
    }
  };

  const sendWithRetry = async (request: Request): Promise<types.ResultSet> => {
    try {
      return await send(request);
    } catch (error) {
      if (!isConnectionLost(error)) throw error;
      return send(request);
    }
  };

  const execute = async (request: Request): Promise<types.ResultSet> => {
    const { isWrite, isIdempotent, isCrossRegion, serialConsistency } = request;
    const isFull =
      inFlight.all >= requestsMax ||
      (isCrossRegion && inFlight.ofAllRegions >= Math.max(1, Math.floor(requestsMax * CROSS_REGION_SHARE)));
    if (isClosed || isFull) throw rejectionError(isClosed, { ...options, report });
    try {
      // Reads are safe to repeat, but the driver retries only those that are marked idempotent.
      const needsManualRetry = !isWrite && !isIdempotent;
      return await withTimeout(needsManualRetry ? sendWithRetry(request) : send(request), requestTimeoutMs);
    } catch (error) {
      const failure = diagnoseDriverError(error, { dataCentre, roleSecret, nodes: driver.nodes() });
      if (failure === undefined) throw error;
      report(failure, error);
      const isConditional = serialConsistency !== undefined;
      // The cause is omitted, because many requests fail for the same reason and `report` logs it once.
      throw cassandraUnavailable(failure, { outcomeUnknown: isWrite && mayHaveApplied(error, { isConditional }) });
    }
  };

  return {
    read: async (cql, values, { confirmed } = {}) => {
      const result = await execute({
        cql,
        values,
        consistency: LEVELS[confirmed ?? 'local-quorum'],
        // Marking a read as idempotent enables speculative execution, which sends a slow request to a second node. That
        // is disabled for reads above LOCAL_QUORUM, because they are always slow.
        isIdempotent: confirmed === undefined,
        isWrite: false,
        isCrossRegion: confirmed !== undefined && confirmed !== 'local-serial',
      });
      if (result.pageState !== null && result.pageState !== undefined)
        throw new RangeError(`a statement matched more than ${ROWS_MAX} rows and needs a LIMIT: ${cql}`);
      return result.rows.map(plainRow);
    },
    write: async (cql, values, { confirmed } = {}) => {
      assertNoNulls(cql, values);
      const consistency = LEVELS[confirmed ?? 'local-quorum'];
      const isCrossRegion = confirmed !== undefined;
      await execute({ cql, values, consistency, isIdempotent: !isCrossRegion, isWrite: true, isCrossRegion });
    },
    executeSerial: async (cql, values, scope) => {
      assertNoNulls(cql, values);
      const { rows } = await execute({
        cql,
        values,
        // For an LWT, `consistency` sets which replicas must acknowledge the commit. LOCAL_QUORUM ensures that the next
        // read in this region sees the write. QUORUM could be met without this region, and adds a cross-region round
        // trip. EACH_QUORUM would fail while any data center is down.
        // The commit is still sent to all replicas. If some miss it, a daily Paxos repair commits the write before the
        // Paxos state expires after ten days.
        consistency: LEVELS['local-quorum'],
        serialConsistency: LEVELS[scope === 'global' ? 'serial' : 'local-serial'],
        isIdempotent: false,
        isWrite: true,
        isCrossRegion: scope === 'global',
      });
      const { '[applied]': applied, ...row } = plainRow(rows[0] as types.Row);
      if (applied === true) return { applied };
      return { applied: false, row: Object.keys(row).length === 0 ? undefined : row };
    },
    timestamp,
    dataCentres: driver.dataCentres,
    close: async () => {
      isClosed = true;
      const deadline = performance.now() + requestTimeoutMs;
      while (inFlight.all > 0 && performance.now() < deadline) await wait(CLOSE_POLL_MS);
      await driver.shutdown();
    },
  };
}

function rejectionError(
  isClosed: boolean,
  { requestsMax, report }: Pick<CassandraClientOptions, 'requestsMax' | 'report'>,
): StoreUnavailable {
  if (isClosed) return new StoreUnavailable('the Cassandra client is closed');
  const failure: CassandraFailure = {
    kind: 'busy',
    what: `too many Cassandra requests are in flight (the limit is ${requestsMax}, or a quarter of that across regions)`,
    remedy: 'add an instance, or raise CASSANDRA_REQUESTS_MAX if Cassandra has spare capacity',
  };
  report(failure, undefined);
  return cassandraUnavailable(failure);
}

/**
 * Rejects null values. Writing null creates a tombstone, and the old value reappears if a replica misses the tombstone
 * until it is purged. Write '' or 0 instead, or leave the column unset.
 */
function assertNoNulls(cql: string, values: Values): void {
  for (const [name, value] of Object.entries(values))
    if (value === null) throw new TypeError(`value ${name} must not be null: ${cql}`);
}

/** Converts a row to plain values. @throws RangeError when a number is above 2^53. */
export function plainRow(row: types.Row): Row {
  const plain: Record<string, Value> = {};
  for (const name of row.keys()) plain[name] = plainValue(name, row[name]);
  return plain;
}

function plainValue(name: string, value: unknown): Value {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') return value;
  if (Array.isArray(value)) return value.map(String);
  if (isLong(value)) {
    const number = value.toNumber();
    if (!Number.isSafeInteger(number))
      throw new RangeError(`column ${name} must be an integer below 2^53, got ${value}`);
    return number;
  }
  return String(value);
}

function isLong(value: object): value is types.Long {
  return 'toNumber' in value;
}
