/**
 * Tests the failure matrix in `cases.ts` against running services. A case is a kind of region failure, and a cell is
 * the result of one operation in one case.
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import { CASES, type Case, type CellResult, expectedResult, OPERATIONS, type OperationName } from '../cases.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { beginPasswordChange, clientIn, observeRequest, type RequestOutcome } from '../services/client.ts';
import { createMatrixFixtures, type MatrixFixtures } from '../services/fixtures.ts';
import { ERRNOS, OPERATION_REQUESTS, REPEATED_ERRNOS } from '../services/operation-requests.ts';
import { realClock } from '../workload/testbed.ts';
import { percentilesOf, percentilesText } from './percentiles.ts';

const CONCURRENCY = 4;
/**
 * The maximum attempts for an operation that should be available, because a loaded host can cause a spurious 503. An
 * operation that should return 503 is not retried.
 */
const TRIES_MAX = 30;
/** A cell that needs more attempts than this is reported as slow. */
const PROMPT_TRIES_MAX = 4;
/** The delay before each further attempt once a cell is slow. */
const BACKOFF_MS = 1000;
/** Threshold for the median latency of a 503. */
const MEDIAN_LIMIT_MS = 2500;
/**
 * Threshold for the slowest 503, below browser and load balancer timeouts. Some cells take three requests to reach
 * their 503.
 */
const SLOWEST_LIMIT_MS = 10_000;

export interface Cell {
  readonly case: string;
  readonly region: string;
  readonly operation: OperationName;
  readonly wanted: CellResult;
  readonly got: RequestOutcome | `refused with errno ${number}`;
  readonly ms: number;
  /** Whether the operation needed too many attempts, or an attempt got no response. */
  readonly isSlow: boolean;
}

function caseNamed(name: string): Case {
  const found = CASES.find((one) => one.name === name);
  if (found === undefined) throw new RangeError(`no case ${name}`);
  return found;
}

/** A case to test in a region, with its fixtures. */
export interface PreparedCase {
  readonly name: string;
  readonly region: string;
  readonly fixtures: MatrixFixtures;
}

/** Creates the fixtures for each case through its region's services. Call it while the cluster is healthy. */
export async function prepareCases(
  { environment, runName, progress }: ScenarioContext,
  places: readonly { readonly name: string; readonly region: string }[],
): Promise<readonly PreparedCase[]> {
  const services = await environment.services();
  const prepared: PreparedCase[] = [];
  for (const { name, region } of places) {
    progress(`accounts and tokens for "${name}" in ${region}`);
    const key = `${runName}-${region}-${name.replace(/\W+/g, '-')}`;
    prepared.push({ name, region, fixtures: await createMatrixFixtures(services, clientIn(services, region), key) });
  }
  return prepared;
}

/** Tests a case in every region for which it was prepared. */
export async function tryCases(
  context: ScenarioContext,
  prepared: readonly PreparedCase[],
  name: string,
): Promise<readonly Cell[]> {
  const cells: Cell[] = [];
  for (const one of prepared.filter((each) => each.name === name)) cells.push(...(await tryCase(context, one)));
  return cells;
}

async function tryCase(
  { environment, progress }: ScenarioContext,
  { region, name, fixtures }: PreparedCase,
): Promise<readonly Cell[]> {
  const services = await environment.services();
  const deps = {
    client: clientIn(services, region),
    fixtures,
    store: await environment.store(region),
    startStore: () => environment.startStore(region),
    beginChange: (account: { email: string; password: string }) => beginPasswordChange(services, region, account),
  };
  const cells: Cell[] = [];
  await forEachConcurrent(OPERATIONS, { atOnce: CONCURRENCY }, async (operation) => {
    progress(`${name} in ${region}: ${operation.name}`);
    const wanted = expectedResult(operation, caseNamed(name));
    const send = () => observeRequest(() => OPERATION_REQUESTS[operation.name](deps));
    let result = await send();
    let tries = 1;
    let isSlow = result.outcome === 'unreachable';
    for (; tries < TRIES_MAX && isFailure(result.outcome) && wanted !== 'unavailable'; tries += 1) {
      if (tries >= PROMPT_TRIES_MAX) await realClock.pause(BACKOFF_MS);
      result = await send();
      isSlow ||= tries >= PROMPT_TRIES_MAX || result.outcome === 'unreachable';
    }
    const { errno, ms } = result;
    // An attempt that failed may still have been applied. The retry is then rejected with a known errno, which
    // counts as success.
    const tookEffectBefore = tries > 1 && errno !== undefined && errno === REPEATED_ERRNOS[operation.name];
    const outcome = tookEffectBefore ? 'served' : result.outcome;
    const isExpected = outcome !== 'refused' || errno === ERRNOS[operation.name];
    const got = isExpected ? outcome : (`refused with errno ${errno ?? 0}` as const);
    cells.push({ case: name, region, operation: operation.name, wanted, got, ms: Math.round(ms), isSlow });
  });
  return cells;
}

function isFailure(outcome: Cell['got']): boolean {
  return outcome === 'unavailable' || outcome === 'unreachable';
}

/** A safety finding for each case and region, and performance findings for retries and for the latency of a 503. */
export function cellFindings(cells: readonly Cell[]): readonly Finding[] {
  const groups = Map.groupBy(cells, (cell) => `${cell.case}, requested in ${cell.region}`);
  const waited = percentilesOf(cells.filter(({ got }) => got === 'unavailable').map(({ ms }) => ms));
  return [
    ...[...groups].map(([what, own]): Finding => {
      const wrong = own.filter(({ wanted, got }) => (wanted === 'unavailable' ? !isFailure(got) : wanted !== got));
      const list = wrong.map(({ operation, wanted, got }) => `${operation}: ${got}, not ${wanted}`);
      return {
        kind: 'safety',
        what: `cells of "${what}" that match the matrix`,
        found: [`${own.length - wrong.length} of ${own.length}`, ...list].join('; '),
        holds: wrong.length === 0,
      };
    }),
    {
      ...expectZero(
        `cells that timed out or needed more than ${PROMPT_TRIES_MAX} tries`,
        cells.filter(({ isSlow }) => isSlow).length,
      ),
      kind: 'performance',
    },
    {
      kind: 'performance',
      what: 'latency of 503 responses',
      found: percentilesText(waited),
      holds: waited.p50 <= MEDIAN_LIMIT_MS && waited.max <= SLOWEST_LIMIT_MS,
    },
  ];
}
