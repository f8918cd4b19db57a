/** Generates docs/operations/region-failures.md from the failure matrix that the fault-injection tests verify. */

import {
  CASES,
  expectedMysqlResult,
  expectedResult,
  type FailureCase,
  OPERATIONS,
  type OperationName,
  type RequiredQuorum,
} from './cases.ts';
import { MYSQL_PROCEDURES } from './mysql/procedures.ts';

const SYNC_SECTION = `## Sync storage

A [lost storage node](lost-storage-node.md) can be evacuated wherever the tables above allow a sign-up. \`npm run prove\` does not cover that.
`;

const QUORUM_DESCRIPTIONS: Readonly<Record<RequiredQuorum, string>> = {
  region: 'A local quorum, two of three Cassandra nodes (`LOCAL_QUORUM`, `LOCAL_SERIAL`)',
  majority: 'A global quorum (`SERIAL`), four of six replicas or four of seven with a witness',
  'claim-confirmed': 'A global quorum, to confirm a rejection that is based on the account row',
  'rows-confirmed': 'A quorum in every region (`EACH_QUORUM`), to confirm a rejection that is based on a missing row',
};

const LABELS: Readonly<Partial<Record<OperationName, string>>> = {
  'have a code mailed for a forgotten password': 'request a password reset code',
  'trade a mailed code for the right to reset': 'verify a password reset code',
  'count towards an abuse limit': 'update a rate limit counter',
  'be refused: an e-mail that a verified account has': 'reject a sign-up with the email of a verified account',
  'be refused: a wrong code of a mail': 'reject a wrong emailed code',
  'be refused: an e-mail that nobody has': 'reject an unknown email',
};

const CELL_TEXT = { served: 'yes', refused: 'rejected', unavailable: '**503**' } as const;

export function renderRegionFailuresPage(): string {
  return [
    '# Behavior when a region is partitioned or lost',
    '',
    'The tables show how a surviving region responds to each operation: `yes` means success, `rejected` means the expected error, and **503** means',
    'a prompt 503 with `Retry-After`. `npm run docs` generates this page from `tools/prove/cases.ts`, and',
    '`npm run prove -- --only cut region.lost` tests every cell on a real Cassandra cluster, or on real MySQL with `--store mysql`.',
    '',
    '## Cassandra',
    '',
    'A *witness* is an extra replica of the claims in a third region, reachable from both serving regions. *Fenced* means that an operator has declared',
    'the other region lost (`picl-idp region fence`), so this region treats its local data as authoritative. That is the only manual step, and nothing is',
    'deployed.',
    '',
    ...renderTable(CASES.filter(({ fenced }) => fenced !== 'this')),
    '',
    'A region that is *itself* fenced responds with 503 to everything once its services have read the fence. If each region was fenced in the other',
    'during a partition, the older fence wins. Within seconds after the partition heals, the region that was fenced first responds with 503,',
    'and the other region keeps serving.',
    '',
    '*Lock an account* is the lockout after wrong passwords. Turning on a second factor, `accounts lock` and `accounts sign-out`',
    '[need every region that is not fenced](account-security.md#two-regions).',
    '',
    '### What each operation needs',
    '',
    ...Object.entries(QUORUM_DESCRIPTIONS).flatMap(([quorum, text]) => [
      `- ${text}: ${OPERATIONS.filter((operation) => operation.quorum === quorum)
        .map(({ name }) => labelOf(name))
        .join('; ')}.`,
    ]),
    '',
    '### What is lost, and for how long',
    '',
    '- During a partition, a session created in one region is unknown in the other, which responds with 503 until the partition heals or a fence is set.',
    '  A session revoked in one region stays valid in the other until the partition heals. If it lasted longer than the three-hour hint window,',
    "  the session stays valid until that region's Cassandra nodes are repaired, so run a repair first.",
    '- When a region is lost, its writes that had not yet replicated are lost too, and the affected users must sign in again. Claims are not lost,',
    '  because a global quorum has them. `npm run prove -- --only replication.lag` measures the replication lag.',
    "- A region's queued emails are sent if the region recovers within four days, and never otherwise.",
    '  Users can request them again from the surviving region.',
    '- After a fence, credentials known only to the lost region are rejected. They become valid again if that region returns, unless they were superseded.',
    '- Rate limits are always counted per region, so none of these failures makes them stricter or weaker.',
    '',
    '## MySQL',
    '',
    'One region has the writer, and the other a replica. Without the writer, a region serves reads from old data and cannot log users in. There is no fence, and',
    'only an operator moves the writer. For about seven seconds after a partition starts, a request waits for one or two timeouts before its 503.',
    '[The data model](../design/data-model.md#mysql-replication) covers a replica that lags or has stopped.',
    '',
    "| operation | writer's region, the other partitioned or lost | replica's region, the writer partitioned or lost | after promotion |",
    '| --- | --- | --- | --- |',
    ...OPERATIONS.map((operation) => {
      const cells = [true, false, true].map((hasWriter) => CELL_TEXT[expectedMysqlResult(operation, { hasWriter })]);
      return `| ${labelOf(operation.name)} | ${cells.join(' | ')} |`;
    }),
    '| issue a Sync token to a known user | yes | yes | yes |',
    '| issue a Sync token to a new user | yes | **503** | yes |',
    '',
    MYSQL_PROCEDURES,
    SYNC_SECTION,
  ].join('\n');
}

/** Renders the matrix, with one row per operation. */
function renderTable(cases: readonly FailureCase[]): readonly string[] {
  const header = ['operation', ...cases.map(({ title }) => title)];
  const rows = OPERATIONS.map((operation) => [
    labelOf(operation.name),
    ...cases.map((failureCase) => CELL_TEXT[expectedResult(operation, failureCase)]),
  ]);
  return [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}

/**
 * Returns an operation's display label. The names themselves must not change, because they appear in the JSON report.
 */
function labelOf(name: OperationName): string {
  return LABELS[name] ?? name.replace('be refused: ', 'reject ').replace('e-mail', 'email');
}
