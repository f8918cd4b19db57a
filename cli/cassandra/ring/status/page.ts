/** Formats the output of `picl-idp ring status`: a table of nodes, followed by their problems. */

import type { ClusterPlan } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import { tableLines } from '../../../../app/platform/terminal/table-lines.ts';
import type { NodeProblem, ReportedNode } from './needs.ts';

interface StatusData {
  readonly reports: readonly ReportedNode[];
  readonly problems: readonly NodeProblem[];
  /** In ms. */
  readonly now: number;
}

const MIB = 1_048_576;
const HEADINGS = [
  'node',
  'region',
  'rack',
  'state',
  'Cassandra',
  'uptime',
  'disk',
  'hints',
  'repaired',
  'certificates',
  'backup',
];
const NOT_KNOWN = '?';

export function* statusPage({ name, nodes }: ClusterPlan, { reports, problems, now }: StatusData): Iterable<string> {
  const healthy = reports.filter(({ fault }) => fault === undefined).length;
  yield `${name}: ${healthy} of ${nodes.length} Cassandra nodes are healthy`;
  yield* tableLines(
    HEADINGS,
    reports.map((report) => nodeCells(report, now)),
  );
  if (problems.length === 0) yield 'No node needs attention.';
  for (const { node, what, remedy } of problems) yield `${node} ${what}: ${remedy}`;
}

function nodeCells({ node, overview, fault, backupAt }: ReportedNode, now: number): readonly string[] {
  const {
    status,
    startedAt,
    volumeUsedPercent: used,
    storedHintBytes: hints,
    certificateDays: days,
    repairs,
  } = overview ?? {};
  return [
    node.name,
    node.dataCentre,
    node.rack,
    fault === undefined ? 'healthy' : 'UNHEALTHY',
    status?.releaseVersion ?? NOT_KNOWN,
    formatIfKnown(startedAt, (at) => duration(now - at)),
    formatIfKnown(used, (percent) => `${percent} %`),
    formatIfKnown(hints, (bytes) => (bytes === 0 ? 'none' : `${Math.ceil(bytes / MIB)} MiB`)),
    formatIfKnown(repairs, ({ rows: lastFullRepairAt }) =>
      lastFullRepairAt === null ? 'never' : `${duration(now - Date.parse(lastFullRepairAt))} ago`,
    ),
    formatIfKnown(days, (count) => `${count} days`),
    backupAt === undefined ? '-' : backupAt === null ? 'NONE' : `${duration(now - backupAt)} ago`,
  ];
}

function formatIfKnown<Value>(value: Value | null | undefined, format: (value: Value) => string): string {
  return value === null || value === undefined ? NOT_KNOWN : format(value);
}

/** Formats as hours (`5 h`) below two days, and otherwise as days (`12 days`). */
function duration(ms: number): string {
  const hours = Math.max(0, Math.floor(ms / HOUR_MS));
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}
