/**
 * Helpers for fault-injection scenarios that record a history of store operations while Cassandra nodes are killed, and
 * then check it for consistency.
 */

import { hintsDelivered } from '../environment/environment.ts';
import { checkHistory } from '../history/check.ts';
import type { History, Operation, Rule, Violation } from '../history/history.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { readConvergedState } from '../workload/final-state.ts';
import { createRandom } from '../workload/random.ts';
import type { Testbed } from '../workload/testbed.ts';

/**
 * At any scale, the workload runs until this many killed nodes have recovered. Both regions lose their first node at
 * once, so each gets at least one kill.
 */
const KILLS_MIN = 1;
const READ_CONCURRENCY = 64;
const CONVERGENCE_TIMEOUT_MS = 120_000;
/**
 * The replication lag that the checker tolerates. It is far above the normal lag, because a node that was down receives
 * its writes late.
 */
const LAG_MS_MAX = 30_000;
const VIOLATIONS_SHOWN = 50;
/** Maximum recent operations reported for a violation's subject. */
const CONTEXT_OPERATIONS_MAX = 200;
/**
 * The minimum share of operations that must get a response. It is low, because two of six nodes are down most of the
 * time and their in-flight requests fail.
 */
const ANSWERED_SHARE_MIN = 0.5;

interface RecordedRun {
  readonly history: History;
  readonly kills: number;
  /** The number of accounts and tokens on which the regions disagreed at the first read after the workload. */
  readonly differedAtFirst: number;
  readonly convergedMs: number;
}

/**
 * Runs a workload while nodes are killed in both regions, waits for recovery and hint delivery, and reads the final
 * state.
 * @param work must continue until the callback that it receives returns true.
 */
export async function runWhileKilling(
  { environment, seed, progress }: ScenarioContext,
  work: (testbed: Testbed, killed: () => boolean) => Promise<readonly Operation[]>,
  janitor: () => Promise<void> = async () => undefined,
): Promise<RecordedRun> {
  const testbed = await environment.testbed(createRandom(seed));
  const killing = environment.startKilling(createRandom(seed + 1));
  const operations = await work(testbed, () => killing.kills() >= KILLS_MIN).finally(() => {
    progress('waiting for the last nodes to recover');
    return killing.stop();
  });
  await environment.cluster.waitUntilAllUp();
  await hintsDelivered(environment.cluster, progress);
  await janitor();
  const { final, ...converged } = await readConvergedState(testbed, {
    operations,
    atOnce: READ_CONCURRENCY,
    timeoutMs: CONVERGENCE_TIMEOUT_MS,
    onProgress: (read, all) => progress(`${read} of ${all} accounts and tokens read at the end`),
  });
  const history = { operations, final, lagMsMax: LAG_MS_MAX };
  return { history, kills: killing.kills(), ...converged };
}

/** Converts the checker's violations to findings: one per guarantee, and one for all other rules. */
export function findingsOf(
  history: History,
  guarantees: Readonly<Record<string, readonly Rule[]>>,
): { findings: readonly Finding[]; violations: readonly Violation[]; violationDetails: unknown } {
  const violations = checkHistory(history);
  const byId = new Map(history.operations.map((one) => [one.id, one]));
  const finding = (what: string, isBroken: (rule: Rule) => boolean): Finding => {
    const broken = violations.filter(({ rule }) => isBroken(rule));
    const [first] = broken;
    const { kind, holds, found } = expectZero(what, broken.length);
    return {
      kind,
      what,
      holds,
      found: first === undefined ? found : `${found}, such as: ${formatViolation(first, byId)}`,
    };
  };
  const named = Object.values(guarantees).flat();
  return {
    findings: [
      ...Object.entries(guarantees).map(([what, rules]) => finding(what, (rule) => rules.includes(rule))),
      finding('other consistency violations', (rule) => !named.includes(rule)),
    ],
    violations,
    violationDetails: violations.slice(0, VIOLATIONS_SHOWN).map(({ operations, ...violation }) => ({
      ...violation,
      operations: operations.map((id) => byId.get(id) ?? id),
      story: history.operations.filter((one) => subjectOf(one) === violation.subject).slice(-CONTEXT_OPERATIONS_MAX),
    })),
  };
}

/** Formats a violation with the kind, relative time in ms, and outcome of each operation. */
function formatViolation({ text, operations }: Violation, byId: ReadonlyMap<string, Operation>): string {
  const done = operations.flatMap((id) => byId.get(id) ?? []).sort((one, other) => one.invokedAt - other.invokedAt);
  const since = (at: number) => Math.round(at - (done[0]?.invokedAt ?? 0));
  const lines = done.map(
    ({ kind, region, outcome, invokedAt, completedAt }) =>
      `${kind} in ${region} from ${since(invokedAt)} to ${since(completedAt)} ms: ${outcome}`,
  );
  return `${text} (${lines.join('; ')})`;
}

function subjectOf(operation: Operation): string {
  return 'email' in operation ? operation.email : operation.storedId;
}

/**
 * Guards against a vacuous pass: some operation must succeed (safety), and most of each kind must get a response
 * (performance).
 */
export function progressFindings(operations: readonly Operation[]): readonly Finding[] {
  const kinds = Map.groupBy(operations, ({ kind }) => kind);
  const shares = [...kinds].map(([kind, all]): Finding => {
    const count = all.filter(({ outcome }) => outcome === 'ok' || outcome === 'refused').length;
    const done = all.filter(({ outcome }) => outcome === 'ok').length;
    return {
      kind: 'performance',
      what: `"${kind}" operations that got a response, and that succeeded`,
      found: `${count} and ${done} of ${all.length}`,
      holds: count >= all.length * ANSWERED_SHARE_MIN && done > 0,
    };
  });
  const succeeded = operations.filter(({ outcome }) => outcome === 'ok').length;
  return [
    { kind: 'safety', what: 'operations that succeeded', found: String(succeeded), holds: succeeded > 0 },
    ...shares,
  ];
}

/** Counts operations by kind and outcome. */
export function countsOf({ operations }: History): Readonly<Record<string, number>> {
  const ends = Map.groupBy(operations, ({ kind, outcome }) => `${kind} ${outcome}`);
  return Object.fromEntries([...ends].map(([end, all]) => [end, all.length]));
}
