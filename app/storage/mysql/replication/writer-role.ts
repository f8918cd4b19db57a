/**
 * Decides whether a dbwriter is active or on standby. It is active while its region's MySQL endpoint accepts writes
 * and the table `replication` names its region. A promoted server thus stays closed until `picl-idp region` opens it.
 */

import { outsideRequests } from '../../../platform/http/request-id.ts';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import { StoreUnavailable } from '../../errors.ts';
import type { SqlConnection } from '../../sql/dialect/dialect.ts';
import { connectMysql, type MysqlSettings } from '../connect.ts';
import { MysqlError } from '../errors.ts';
import { cannotWrite } from '../write-probe.ts';
import { advancePosition, type Position, type ReplicationRow, readReplicationRow } from './position.ts';
import { NOT_WRITER, type ReplicaReport, type WriterStatus } from './protocol.ts';
import { storeReport, waitForReports } from './reports.ts';

const RENEW_INTERVAL_MS = 1000;
const LOG_INTERVAL_MS = 60_000;

type Stop = () => Promise<unknown>;

export interface WriterRole {
  status(report?: ReplicaReport): Promise<WriterStatus>;
  /** Waits until the replicas have all earlier commits. @returns the hosts of those that lag or are silent. */
  waitForReplicas(): Promise<readonly string[]>;
  /** Returns the epoch in which a command may run. @throws an error with the status code NOT_WRITER */
  admit(minEpoch: number): Promise<number>;
  /**
   * Commits a position after a command. This also proves that the command read from the writer, not from a server that
   * has become a replica. @throws StoreUnavailable if the epoch has ended.
   */
  commit(epoch: number): Promise<Position>;
  /** Rejects on a configuration error. A standby is healthy. */
  ping(): Promise<void>;
  stop(): Promise<void>;
}

interface WriterRoleOptions {
  readonly settings: MysqlSettings;
  readonly region: string;
  /** Starts the background work, whenever the dbwriter becomes active. */
  readonly startWork: () => Promise<Stop>;
  readonly log: Log;
}

export async function startWriterRole({ settings, region, startWork, log }: WriterRoleOptions): Promise<WriterRole> {
  const mayLog = createLogThrottle({ intervalMs: LOG_INTERVAL_MS, now: Date.now });
  let connection: SqlConnection | undefined;
  let row: ReplicationRow = { region: null, epoch: 0, micros: 0 };
  let isActive: boolean | undefined;
  let isStopped = false;
  let failure: unknown;
  let stopWork: Stop | undefined;
  let workFailure: unknown;

  const advance = async () => {
    // A connection of its own, so that a full pool does not look like a lost writer.
    connection ??= await connectMysql({ ...settings, MYSQL_CONNECTIONS_MAX: 1 }, { readOnly: false });
    if (!isActive) row = await readReplicationRow(connection.database);
    if ((row.region ?? region) !== region) return undefined;
    return advancePosition(connection.database, { region, epoch: row.epoch });
  };
  const updateWork = coalesce(async () => {
    try {
      if (isActive && !isStopped) stopWork ??= await startWork();
      else {
        await stopWork?.();
        stopWork = undefined;
      }
      workFailure = undefined;
    } catch (err) {
      workFailure = err;
      if (mayLog()) log.error({ err }, 'background work cannot be started or stopped');
    }
  });
  const renew = coalesce(async () => {
    let error: Error | undefined;
    const position = await advance().catch((cause: Error) => {
      error = cause;
      return undefined;
    });
    if (isExpectedOnStandby(error)) failure = undefined;
    else failure = error instanceof MysqlError ? cannotWrite(error) : error;
    if (failure !== undefined && mayLog()) log.error({ err: failure }, 'the store cannot be written');
    if (isActive !== (position !== undefined))
      log[isActive ? 'warn' : 'info'](
        { reason: error?.message },
        `the dbwriter is ${position ? 'active' : 'on standby'}`,
      );
    isActive = position !== undefined;
    void updateWork();
    return position;
  });

  /** The reports that the next write stores. A pool of one connection has no room for a write per caller. */
  const reports = new Map<string, number>();
  const storeReports = coalesce(async () => {
    const batch = [...reports];
    reports.clear();
    try {
      for (const [replica, micros] of batch) if (connection) await storeReport(connection.database, replica, micros);
    } catch (err) {
      if (mayLog()) log.warn({ err }, "a replica's position cannot be stored");
    }
  });

  await renew();
  const timer = setInterval(renew, RENEW_INTERVAL_MS).unref();
  return {
    status: async (report) => {
      const position = isActive ? await renew() : undefined;
      if (position !== undefined && report !== undefined) {
        reports.set(report.replica, report.epoch === position.epoch ? report.micros : 0);
        await storeReports();
      }
      return { position, epoch: row.epoch };
    },
    waitForReplicas: async () => {
      const position = await renew();
      if (position !== undefined && connection !== undefined) return waitForReports(connection.database, position);
      throw new StoreUnavailable('the MySQL writer was lost during a command', { outcomeUnknown: true });
    },
    admit: async (minEpoch) => {
      // Another dbwriter behind the same load balancer may have noticed a promotion first.
      if (!isActive) await renew();
      if (isActive && row.epoch >= minEpoch) return row.epoch;
      const writer = (row.region ?? region) === region ? 'down or in the other region' : `in ${row.region}`;
      const message = `the dbwriters of ${region} are on standby: the MySQL writer is ${writer}`;
      throw Object.assign(new Error(message), { statusCode: NOT_WRITER });
    },
    commit: async (epoch) => {
      const position = await renew();
      if (position?.epoch === epoch) return position;
      throw new StoreUnavailable('the MySQL writer was lost during a command', { outcomeUnknown: true });
    },
    ping: async () => {
      const cause = failure ?? workFailure;
      if (cause !== undefined) throw new StoreUnavailable('the dbwriter cannot become active', { cause });
    },
    stop: async () => {
      isStopped = true;
      clearInterval(timer);
      await updateWork();
      await connection?.close();
    },
  };
}

/** A replica is read-only, and the writer endpoint of a secondary Aurora cluster does not respond at all. */
function isExpectedOnStandby(error: unknown): boolean {
  if (error instanceof StoreUnavailable) return isExpectedOnStandby(error.cause);
  return (
    error instanceof MysqlError && error.code !== 'HANDSHAKE_SSL_ERROR' && (error.isReadOnly || error.isInterrupted)
  );
}

/** Gives each caller the result of a run that starts after its call. Runs never overlap, and must not reject. */
function coalesce<Result>(run: () => Promise<Result>): () => Promise<Result> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<Result> | undefined;
  return () => {
    next ??= running.then(() => {
      next = undefined;
      return outsideRequests(run);
    });
    running = next;
    return next;
  };
}
