/** Tests cells of the failure matrix, by running every operation in one region during one failure case. */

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
 * A loaded host may return 503 for an operation that should succeed, so it is retried. Operations that must fail are
 * not.
 */
const TRIES_MAX = 30;
/** The availability threshold: a cell that needs more tries is slow. */
const PROMPT_TRIES_MAX = 4;
/** The pause before each try beyond that threshold. */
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
  /** It needed too many tries, or one of them got no response. */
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
  readonly material: MatrixFixtures;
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
    prepared.push({ name, region, material: await createMatrixFixtures(services, clientIn(services, region), key) });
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
  { region, name, material }: PreparedCase,
): Promise<readonly Cell[]> {
  const services = await environment.services();
  const deps = {
    client: clientIn(services, region),
    material,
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
    let isSlow = result.ending === 'unreachable';
    for (; tries < TRIES_MAX && isFailure(result.ending) && wanted !== 'unavailable'; tries += 1) {
      if (tries >= PROMPT_TRIES_MAX) await realClock.pause(BACKOFF_MS);
      result = await send();
      isSlow ||= tries >= PROMPT_TRIES_MAX || result.ending === 'unreachable';
    }
    const { errno, ms } = result;
    const tookEffectBefore = tries > 1 && errno !== undefined && errno === REPEATED_ERRNOS[operation.name];
    const ending = tookEffectBefore ? 'served' : result.ending;
    const isExpected = ending !== 'refused' || errno === ERRNOS[operation.name];
    const got = isExpected ? ending : (`refused with errno ${errno ?? 0}` as const);
    cells.push({ case: name, region, operation: operation.name, wanted, got, ms: Math.round(ms), isSlow });
  });
  return cells;
}

function isFailure(ending: Cell['got']): boolean {
  return ending === 'unavailable' || ending === 'unreachable';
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
