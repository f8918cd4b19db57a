/**
 * Helpers for fault-injection scenarios that record a history of store operations while database nodes are killed, and
 * then check it for consistency.
 */

import type { StoreEnvironment } from '../environment/environment.ts';
import { checkHistory } from '../history/check.ts';
import type { History, Operation, Rule, Violation } from '../history/history.ts';
import { expectZero, type Finding, type ScenarioContext } from '../scenario.ts';
import { readConvergedState } from '../workload/final-state.ts';
import { createRandom } from '../workload/random.ts';
import type { Testbed } from '../workload/testbed.ts';

/**
 * At any scale, the workload runs until this many killed nodes have recovered. One is enough to cover both regions,
 * because the first kill happens in both regions at the same time.
 */
const MIN_KILLS = 1;
const READ_CONCURRENCY = 64;
const CONVERGENCE_TIMEOUT_MS = 120_000;
/**
 * The replication lag that the checker tolerates. It is far above the normal lag, because a node that was down receives
 * its writes late.
 */
const MAX_LAG_MS = 30_000;
const MAX_REPORTED_VIOLATIONS = 50;
/** A violation's report includes up to this many of the latest operations on the same email address or token. */
const CONTEXT_OPERATIONS_MAX = 200;
/**
 * The minimum share of operations that must get a response. It is low, because two of six nodes are down most of the
 * time and their in-flight requests fail.
 */
const MIN_RESPONSE_SHARE = 0.5;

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
export async function runWhileKillingNodes(
  { environment, seed, progress }: ScenarioContext<StoreEnvironment>,
  work: (testbed: Testbed, hasEnoughKills: () => boolean) => Promise<readonly Operation[]>,
  beforeFinalRead: () => Promise<void> = async () => undefined,
): Promise<RecordedRun> {
  const testbed = await environment.testbed(createRandom(seed));
  const nodeKiller = environment.startKilling(createRandom(seed + 1));
  const operations = await work(testbed, () => nodeKiller.kills() >= MIN_KILLS).finally(() => {
    progress('waiting for the last nodes to recover');
    return nodeKiller.stop();
  });
  await environment.waitForReplication(progress);
  await beforeFinalRead();
  const { final, ...convergence } = await readConvergedState(testbed, {
    operations,
    atOnce: READ_CONCURRENCY,
    timeoutMs: CONVERGENCE_TIMEOUT_MS,
    onProgress: (read, total) => progress(`${read} of ${total} accounts and tokens read at the end`),
  });
  const history = { operations, final, maxLagMs: MAX_LAG_MS };
  return { history, kills: nodeKiller.kills(), ...convergence };
}

/**
 * Checks a history, and returns one finding (a pass/fail line of the report) per guarantee, plus one for all other
 * rules.
 * @param guarantees maps each finding's description to the ids of the rules that it covers.
 */
export function checkGuarantees(
  history: History,
  guarantees: Readonly<Record<string, readonly Rule[]>>,
): { findings: readonly Finding[]; violations: readonly Violation[]; violationDetails: unknown } {
  const violations = checkHistory(history);
  const byId = new Map(history.operations.map((operation) => [operation.id, operation]));
  const finding = (what: string, coversRule: (rule: Rule) => boolean): Finding => {
    const matching = violations.filter(({ rule }) => coversRule(rule));
    const [first] = matching;
    const { kind, holds, found } = expectZero(what, matching.length);
    return {
      kind,
      what,
      holds,
      found: first === undefined ? found : `${found}, such as: ${formatViolation(first, byId)}`,
    };
  };
  const coveredRules = Object.values(guarantees).flat();
  return {
    findings: [
      ...Object.entries(guarantees).map(([what, rules]) => finding(what, (rule) => rules.includes(rule))),
      finding('other consistency violations', (rule) => !coveredRules.includes(rule)),
    ],
    violations,
    violationDetails: violations.slice(0, MAX_REPORTED_VIOLATIONS).map(({ operations, ...violation }) => ({
      ...violation,
      operations: operations.map((id) => byId.get(id) ?? id),
      story: history.operations
        .filter((operation) => subjectOf(operation) === violation.subject)
        .slice(-CONTEXT_OPERATIONS_MAX),
    })),
  };
}

/** Formats a violation with the kind, relative time in ms, and outcome of each operation. */
function formatViolation({ text, operations }: Violation, byId: ReadonlyMap<string, Operation>): string {
  const involved = operations
    .flatMap((id) => byId.get(id) ?? [])
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const relativeMs = (time: number) => Math.round(time - (involved[0]?.invokedAt ?? 0));
  const lines = involved.map(
    ({ kind, region, outcome, invokedAt, completedAt }) =>
      `${kind} in ${region} from ${relativeMs(invokedAt)} to ${relativeMs(completedAt)} ms: ${outcome}`,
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
  const byKind = Map.groupBy(operations, ({ kind }) => kind);
  const responseFindings = [...byKind].map(([kind, group]): Finding => {
    const responseCount = group.filter(({ outcome }) => outcome === 'ok' || outcome === 'refused').length;
    const successCount = group.filter(({ outcome }) => outcome === 'ok').length;
    return {
      kind: 'performance',
      what: `"${kind}" operations that got a response, and that succeeded`,
      found: `${responseCount} and ${successCount} of ${group.length}`,
      holds: responseCount >= group.length * MIN_RESPONSE_SHARE && successCount > 0,
    };
  });
  const succeeded = operations.filter(({ outcome }) => outcome === 'ok').length;
  return [
    { kind: 'safety', what: 'operations that succeeded', found: String(succeeded), holds: succeeded > 0 },
    ...responseFindings,
  ];
}

/** Counts operations by kind and outcome. */
export function countOperations({ operations }: History): Readonly<Record<string, number>> {
  const groups = Map.groupBy(operations, ({ kind, outcome }) => `${kind} ${outcome}`);
  return Object.fromEntries([...groups].map(([kindAndOutcome, group]) => [kindAndOutcome, group.length]));
}
