/**
 * Tests the failure matrix in `cases.ts` against running services. A case is a kind of region failure, and a cell is
 * the result of one operation in one case.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import { CASES, type CellResult, expectedResult, type FailureCase, OPERATIONS, type OperationName } from '../cases.ts';
import type { StoreEnvironment } from '../environment/environment.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { beginPasswordChange, observeRequest, type RequestOutcome, regionClient } from '../services/client.ts';
import { createMatrixFixtures, type MatrixFixtures } from '../services/fixtures.ts';
import { ALREADY_APPLIED_ERRNOS, EXPECTED_ERRNOS, OPERATION_REQUESTS } from '../services/operation-requests.ts';
import { realClock } from '../workload/testbed.ts';
import { computePercentiles, formatPercentiles } from './percentiles.ts';

const CONCURRENCY = 4;
/**
 * The maximum attempts for an operation that should be available, because a loaded host can cause a spurious 503. An
 * operation that should return 503 is not retried.
 */
const MAX_ATTEMPTS = 30;
/** A cell that needs more attempts than this is reported as slow. */
const SLOW_AFTER_ATTEMPTS = 4;
/** The delay before each further attempt once a cell is slow. */
const BACKOFF_MS = 1000;
/** Threshold for the median latency of a 503. */
const MEDIAN_LIMIT_MS = 2500;
/**
 * Threshold for the slowest 503. It is below browser and load balancer timeouts, but allows for operations that send
 * three requests and get the 503 only on the last.
 */
const SLOWEST_LIMIT_MS = 10_000;

export interface MatrixCell {
  readonly case: string;
  readonly region: string;
  readonly operation: OperationName;
  readonly wanted: CellResult;
  readonly got: RequestOutcome | `refused with errno ${number}`;
  readonly ms: number;
  /** Whether the operation needed too many attempts, or an attempt got no response. */
  readonly isSlow: boolean;
}

function findCase(name: string): FailureCase {
  const failureCase = CASES.find((candidate) => candidate.name === name);
  if (failureCase === undefined) throw new RangeError(`no case ${name}`);
  return failureCase;
}

/** A case to test in a region, with its fixtures. */
export interface PreparedCase {
  readonly name: string;
  readonly region: string;
  readonly fixtures: MatrixFixtures;
}

/** Creates the fixtures for each case through its region's services. Call it while the cluster is healthy. */
export async function prepareCases(
  { environment, runName, progress }: ScenarioContext<StoreEnvironment>,
  cases: readonly { readonly name: string; readonly region: string }[],
): Promise<readonly PreparedCase[]> {
  const services = await environment.services();
  const prepared: PreparedCase[] = [];
  for (const { name, region } of cases) {
    progress(`accounts and tokens for "${name}" in ${region}`);
    const key = `${runName}-${region}-${name.replace(/\W+/g, '-')}`;
    prepared.push({
      name,
      region,
      fixtures: await createMatrixFixtures(services, regionClient(services, region), key),
    });
  }
  return prepared;
}

/** Tests a case in every region for which it was prepared. */
export async function testCaseInRegions(
  context: ScenarioContext<StoreEnvironment>,
  prepared: readonly PreparedCase[],
  name: string,
): Promise<readonly MatrixCell[]> {
  const cells: MatrixCell[] = [];
  for (const preparedCase of prepared.filter((candidate) => candidate.name === name))
    cells.push(...(await testCaseInRegion(context, preparedCase)));
  return cells;
}

interface CaseOverrides {
  readonly expected?: (operation: (typeof OPERATIONS)[number]) => CellResult;
  readonly store?: Pick<AccountStore, 'changeLimit' | 'eventsAfter'>;
}

export async function testCaseInRegion(
  { environment, progress }: ScenarioContext<StoreEnvironment>,
  { region, name, fixtures }: PreparedCase,
  { expected = (operation) => expectedResult(operation, findCase(name)), store }: CaseOverrides = {},
): Promise<readonly MatrixCell[]> {
  const services = await environment.services();
  const deps = {
    client: regionClient(services, region),
    fixtures,
    store: store ?? (await environment.store(region)),
    startStore: () => environment.startStore(region),
    beginChange: (account: { email: string; password: string }) => beginPasswordChange(services, region, account),
  };
  const cells: MatrixCell[] = [];
  await forEachConcurrent(OPERATIONS, { atOnce: CONCURRENCY }, async (operation) => {
    progress(`${name} in ${region}: ${operation.name}`);
    const wanted = expected(operation);
    const send = () => observeRequest(() => OPERATION_REQUESTS[operation.name](deps));
    let result = await send();
    let attempts = 1;
    let isSlow = result.outcome === 'unreachable';
    for (; attempts < MAX_ATTEMPTS && isFailure(result.outcome) && wanted !== 'unavailable'; attempts += 1) {
      if (attempts >= SLOW_AFTER_ATTEMPTS) await realClock.sleep(BACKOFF_MS);
      result = await send();
      isSlow ||= attempts >= SLOW_AFTER_ATTEMPTS || result.outcome === 'unreachable';
    }
    const { errno, ms } = result;
    // An attempt that failed may still have been applied. The retry is then rejected with a known errno, which
    // counts as success.
    const wasAlreadyApplied = attempts > 1 && errno !== undefined && errno === ALREADY_APPLIED_ERRNOS[operation.name];
    const outcome = wasAlreadyApplied ? 'served' : result.outcome;
    const hasExpectedErrno = outcome !== 'refused' || errno === EXPECTED_ERRNOS[operation.name];
    const got = hasExpectedErrno ? outcome : (`refused with errno ${errno ?? 0}` as const);
    cells.push({ case: name, region, operation: operation.name, wanted, got, ms: Math.round(ms), isSlow });
  });
  return cells;
}

function isFailure(outcome: MatrixCell['got']): boolean {
  return outcome === 'unavailable' || outcome === 'unreachable';
}

/** A safety finding for each case and region, and performance findings for retries and for the latency of a 503. */
export function cellFindings(cells: readonly MatrixCell[]): readonly Finding[] {
  const groups = Map.groupBy(cells, (cell) => `${cell.case}, requested in ${cell.region}`);
  const unavailableLatency = computePercentiles(cells.filter(({ got }) => got === 'unavailable').map(({ ms }) => ms));
  return [
    ...[...groups].map(([label, groupCells]): Finding => {
      const mismatches = groupCells.filter(({ wanted, got }) =>
        wanted === 'unavailable' ? !isFailure(got) : wanted !== got,
      );
      const descriptions = mismatches.map(({ operation, wanted, got }) => `${operation}: ${got}, not ${wanted}`);
      return {
        kind: 'safety',
        what: `cells of "${label}" that match the matrix`,
        found: [`${groupCells.length - mismatches.length} of ${groupCells.length}`, ...descriptions].join('; '),
        holds: mismatches.length === 0,
      };
    }),
    {
      ...expectZero(
        `cells that timed out or needed more than ${SLOW_AFTER_ATTEMPTS} tries`,
        cells.filter(({ isSlow }) => isSlow).length,
      ),
      kind: 'performance',
    },
    {
      kind: 'performance',
      what: 'latency of 503 responses',
      found: formatPercentiles(unavailableLatency),
      holds: unavailableLatency.p50 <= MEDIAN_LIMIT_MS && unavailableLatency.max <= SLOWEST_LIMIT_MS,
    },
  ];
}
