/**
 * Measures how long each region takes to receive the other region's writes after a fault-injection scenario heals a
 * partition.
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import type { Operator } from '../environment/operator.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { type Load, storedIdOf } from '../services/load.ts';
import { newEmail } from '../services/operation-requests.ts';
import { realClock } from '../workload/testbed.ts';
import type { Cell, PreparedCase } from './cells.ts';

const READ_CONCURRENCY = 32;
const BETWEEN_ROUNDS_MS = 250;
export const CONVERGENCE_TIMEOUT_MS = 120_000;

interface PartitionActivity {
  readonly load: Load;
  /** The results of the operations that the scenario tested during the partition. */
  readonly cells: readonly Cell[];
  /** The accounts and tokens that those operations used. */
  readonly prepared: readonly PreparedCase[];
  /** The interval of the partition. */
  readonly faultInterval: { readonly from: number; readonly to: number };
}

/** A row written in one region that must eventually reach the other. */
interface Stored {
  readonly cql: string;
  readonly key: string;
  /** Whether the row must also have `dead_at` set. */
  readonly isDead: boolean;
}

const FIND_SESSION = 'SELECT dead_at FROM picl.sessions WHERE stored_id = ?';
const FIND_TOKEN = 'SELECT dead_at FROM picl.one_time_tokens WHERE stored_id = ?';
const FIND_CLAIM = 'SELECT uid FROM picl_claims.accounts WHERE normalized_email = ?';

/**
 * Lists the writes that a region acknowledged during the partition, from the background load and the tested operations.
 */
function storedIn(region: string, { load, cells, prepared, faultInterval }: PartitionActivity): readonly Stored[] {
  const served = (operation: Cell['operation']) =>
    prepared.filter((one) =>
      cells.some(
        (cell) =>
          cell.operation === operation &&
          cell.got === 'served' &&
          cell.region === region &&
          cell.case === one.name &&
          cell.region === one.region,
      ),
    );
  const createdSessions = load.createdSessions.filter(
    (one) => one.region === region && one.at >= faultInterval.from && one.at < faultInterval.to,
  );
  return [
    ...createdSessions.map(({ storedId: key }) => ({ cql: FIND_SESSION, key, isDead: false })),
    ...served('sign out').map(({ fixtures: { spareToken } }) => ({
      cql: FIND_SESSION,
      key: storedIdOf('sessionToken', spareToken),
      isDead: true,
    })),
    ...served('fetch keys, once').map(({ fixtures: { keyFetchToken } }) => ({
      cql: FIND_TOKEN,
      key: storedIdOf('keyFetchToken', keyFetchToken),
      isDead: true,
    })),
    ...served('sign up').map(({ fixtures }) => ({ cql: FIND_CLAIM, key: newEmail(fixtures), isDead: false })),
  ];
}

/** Waits until each region has the other's writes. @returns the seconds that the slower direction took. */
export async function converged(
  { environment, progress }: ScenarioContext,
  activity: PartitionActivity,
): Promise<{ seconds: number; findings: readonly Finding[] }> {
  progress('waiting for the regions to converge');
  const directions = await Promise.all(
    environment.regions.map(async (from, index) => {
      const to = environment.regions[1 - index] ?? '';
      const stored = storedIn(from, activity);
      const { ms, missing } = await untilStored(environment.operatorSession(to), stored, {
        timeoutMs: CONVERGENCE_TIMEOUT_MS,
      });
      const found = `${missing} missing of ${stored.length} rows, after ${Math.round(ms)} ms`;
      return {
        ms,
        finding: { ...expectZero(`writes made in ${from} during the outage reached ${to}`, missing), found },
      };
    }),
  );
  return {
    seconds: Math.max(...directions.map(({ ms }) => ms)) / 1000,
    findings: directions.map(({ finding }) => finding),
  };
}

/**
 * Polls until all rows are readable or the timeout expires.
 * @returns the elapsed ms, and the number of rows still missing.
 */
async function untilStored(
  reader: Pick<Operator, 'execute'>,
  stored: readonly Stored[],
  { timeoutMs }: { timeoutMs: number },
): Promise<{ ms: number; missing: number }> {
  const startedAt = realClock.now();
  const ms = () => realClock.now() - startedAt;
  let open = stored;
  for (;;) {
    const left: Stored[] = [];
    await forEachConcurrent(open, { atOnce: READ_CONCURRENCY }, async (one) => {
      const [row] = await reader.execute(one.cql, [one.key]);
      if (row === undefined || (one.isDead && Number(row['dead_at'] ?? 0) === 0)) left.push(one);
    });
    if (left.length === 0 || ms() > timeoutMs) return { ms: ms(), missing: left.length };
    open = left;
    await realClock.pause(BETWEEN_ROUNDS_MS);
  }
}
