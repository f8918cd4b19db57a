/**
 * Measures how long each region takes to receive the other region's writes after a fault-injection scenario heals a
 * partition.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { OperatorSession } from '../environment/operator.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { type Load, storedIdOf } from '../services/load.ts';
import { signUpEmail } from '../services/operation-requests.ts';
import { realClock } from '../workload/testbed.ts';
import type { MatrixCell, PreparedCase } from './matrix-cells.ts';

const READ_CONCURRENCY = 32;
const POLL_INTERVAL_MS = 250;
export const CONVERGENCE_TIMEOUT_MS = 120_000;

interface PartitionActivity {
  readonly load: Load;
  /** The results of the operations that the scenario tested during the partition. */
  readonly cells: readonly MatrixCell[];
  /** The accounts and tokens that those operations used. */
  readonly prepared: readonly PreparedCase[];
  /** The interval of the partition. */
  readonly faultInterval: { readonly from: number; readonly to: number };
}

/** A row written in one region that must eventually reach the other. */
interface ExpectedRow {
  readonly cql: string;
  readonly key: string;
  /** Whether the write revoked or consumed a token, in which case the row must also have `dead_at` set. */
  readonly isDead: boolean;
}

const FIND_SESSION = 'SELECT dead_at FROM picl.sessions WHERE stored_id = ?';
const FIND_TOKEN = 'SELECT dead_at FROM picl.one_time_tokens WHERE stored_id = ?';
const FIND_CLAIM = 'SELECT uid FROM picl_claims.accounts WHERE normalized_email = ?';

/**
 * Lists the writes that a region acknowledged during the partition, from the background load and the tested operations.
 */
function listAcknowledgedWrites(
  region: string,
  { load, cells, prepared, faultInterval }: PartitionActivity,
): readonly ExpectedRow[] {
  const casesWithSuccessful = (operation: MatrixCell['operation']) =>
    prepared.filter((preparedCase) =>
      cells.some(
        (cell) =>
          cell.operation === operation &&
          cell.got === 'served' &&
          cell.region === region &&
          cell.case === preparedCase.name &&
          cell.region === preparedCase.region,
      ),
    );
  const createdSessions = load.createdSessions.filter(
    (session) => session.region === region && session.at >= faultInterval.from && session.at < faultInterval.to,
  );
  return [
    ...createdSessions.map(({ storedId: key }) => ({ cql: FIND_SESSION, key, isDead: false })),
    ...casesWithSuccessful('sign out').map(({ fixtures: { spareToken } }) => ({
      cql: FIND_SESSION,
      key: storedIdOf('sessionToken', spareToken),
      isDead: true,
    })),
    ...casesWithSuccessful('fetch keys, once').map(({ fixtures: { keyFetchToken } }) => ({
      cql: FIND_TOKEN,
      key: storedIdOf('keyFetchToken', keyFetchToken),
      isDead: true,
    })),
    ...casesWithSuccessful('sign up').map(({ fixtures }) => ({
      cql: FIND_CLAIM,
      key: signUpEmail(fixtures),
      isDead: false,
    })),
  ];
}

/** Waits until each region has the other's writes. @returns the seconds that the slower direction took. */
export async function waitForConvergence(
  { environment, progress }: ScenarioContext,
  activity: PartitionActivity,
): Promise<{ seconds: number; findings: readonly Finding[] }> {
  progress('waiting for the regions to converge');
  const directions = await Promise.all(
    environment.regions.map(async (from, index) => {
      const to = environment.regions[1 - index] ?? '';
      const expectedRows = listAcknowledgedWrites(from, activity);
      const { ms, missing } = await waitForRows(environment.operatorSession(to), expectedRows, {
        timeoutMs: CONVERGENCE_TIMEOUT_MS,
      });
      const found = `${missing} missing of ${expectedRows.length} rows, after ${Math.round(ms)} ms`;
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
async function waitForRows(
  reader: Pick<OperatorSession, 'execute'>,
  expectedRows: readonly ExpectedRow[],
  { timeoutMs }: { timeoutMs: number },
): Promise<{ ms: number; missing: number }> {
  const startedAt = realClock.now();
  const ms = () => realClock.now() - startedAt;
  let pending = expectedRows;
  for (;;) {
    const stillMissing: ExpectedRow[] = [];
    await forEachConcurrent(pending, { atOnce: READ_CONCURRENCY }, async (expected) => {
      const [row] = await reader.execute(expected.cql, [expected.key]);
      if (row === undefined || (expected.isDead && Number(row['dead_at'] ?? 0) === 0)) stillMissing.push(expected);
    });
    if (stillMissing.length === 0 || ms() > timeoutMs) return { ms: ms(), missing: stillMissing.length };
    pending = stillMissing;
    await realClock.sleep(POLL_INTERVAL_MS);
  }
}
