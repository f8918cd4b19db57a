/** Runs random sequences of the store's statements on two clients, and checks that the results match. */

import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { expect } from '@jest/globals';
import { ASSIGNMENT_STATEMENTS } from '../../../../app/storage/cassandra/assignments/statements.ts';
import type { CassandraClient, LwtResult, Row, Value } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import type { Random } from '../../../../tools/prove/workload/random.ts';
import { type Operand, type Statement, statementOf, TABLES, type Term, valueIn } from './cql-parser.ts';

/** The excluded statements, with reasons. */
export const NOT_WALKED: Readonly<Record<string, string>> = {
  readTime: "reads the node's clock",
  firstAccounts: 'scans the accounts of all tests in token order; compared in a separate test',
  accountsAfter: 'as firstAccounts',
  firstEmailEntries: 'as firstAccounts',
  emailEntriesAfter: 'as firstAccounts',
};

const WALKED = Object.entries<string>({ ...STATEMENTS, ...ASSIGNMENT_STATEMENTS }).filter(
  ([name]) => !(name in NOT_WALKED),
);
/** The tables that the store's statements use. */
export const WALKED_TABLES: readonly string[] = [...new Set(WALKED.map(([, cql]) => statementOf(cql).table))];

/** Few values per type, so that statements hit the same rows. */
const VALUES: Readonly<Record<string, readonly Value[]>> = {
  text: ['', 'a', 'b'],
  boolean: [false, true],
  int: [0, 1, 2],
  bigint: [0, 1, 2],
  uuid: ['00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002'],
  'set<text>': [['a'], ['b']],
};
const LIMITS = [1, 2, 100];
/** The share of conditions that match the current row. */
const MET_SHARE = 0.85;
/** The share of INSERT columns that are left unset. */
const LEFT_SHARE = 0.2;
/** Write timestamps are this far in the past, so that they precede every node's clock. */
const PAST_MS = 60_000;
/** TTLs are hours long and spaced apart, so that their expiry order does not depend on second boundaries. */
const SECONDS_MIN = 10_000;
const SECONDS_APART = 10;
/** Tolerance for remaining TTLs, because the clients are queried at different times. */
const SECONDS_OFF_MAX = 5;

interface Step {
  readonly name: string;
  readonly parameters: readonly unknown[];
}
interface WalkOptions {
  /** The table whose statements are run. */
  readonly table: string;
  readonly steps: number;
  readonly random: Random;
  /** Called after each statement, with the result of its condition. */
  readonly took?: (name: string, applied: boolean | undefined) => void;
}

/**
 * The second client is also read to build matching conditions. @throws Error at the first difference, with the
 * preceding statements.
 */
export async function walkStatements(
  [first, second]: readonly [CassandraClient, CassandraClient],
  { table, steps, random, took }: WalkOptions,
): Promise<void> {
  // Not derived from the seed, because the cluster may have rows from an earlier run.
  const salt = randomBytes(6).toString('hex');
  const taken: Step[] = [];
  const now = Date.now();
  const statements = WALKED.filter(([, cql]) => statementOf(cql).table === table);
  for (let step = 0; step < steps; step += 1) {
    const [name, cql] = random.pick(statements);
    const statement = statementOf(cql);
    const timestamp = (now - PAST_MS + random.below(steps)) * 1000;
    const seconds = random.below(2) * (SECONDS_MIN + SECONDS_APART * step);
    const parameters = await parametersOf(statement, { salt, random, timestamp, seconds, ring: second });
    taken.push({ name, parameters });
    const answer = await execute(first, cql, parameters);
    const other = await execute(second, cql, parameters);
    expectSame(cql, answer, { answer: other, taken });
    took?.(name, 'applied' in answer ? answer.applied : undefined);
  }
}

export type StatementResult = LwtResult | { readonly rows: readonly Row[] };

async function execute(ring: CassandraClient, cql: string, parameters: readonly unknown[]): Promise<StatementResult> {
  const { verb, table, conditions, mustExist } = statementOf(cql);
  if (verb === 'SELECT') return { rows: await ring.read(cql, parameters) };
  const isConditional = conditions.length > 0 || mustExist !== undefined;
  if (isConditional) return ring.executeSerial(cql, parameters, table.startsWith('picl_claims.') ? 'global' : 'region');
  await ring.write(cql, parameters);
  return { rows: [] };
}

interface Choice {
  readonly salt: string;
  readonly random: Random;
  readonly timestamp: number;
  readonly seconds: number;
  readonly ring: CassandraClient;
}

async function parametersOf(statement: Statement, choice: Choice): Promise<readonly unknown[]> {
  const { random, ring, salt } = choice;
  const table = TABLES.get(statement.table);
  if (table === undefined) throw new RangeError(`no table ${statement.table}`);
  const key = [...table.partitionKey, ...table.clusteringKey];
  const parameters: unknown[] = [];
  const give = (operand: Operand | undefined, value: unknown) => {
    if (operand !== undefined && 'place' in operand) parameters[operand.place] = value;
  };
  const any = ({ column }: Term) => {
    const value = random.pick(VALUES[table.columns.get(column) ?? ''] ?? []);
    return key.includes(column) && typeof value === 'string' ? `${salt}${value}` : value;
  };
  give(statement.limit, random.pick(LIMITS));
  give(statement.timestamp, choice.timestamp);
  give(statement.seconds, choice.seconds);
  const isPlain = statement.timestamp !== undefined;
  for (const term of statement.assigned) {
    const isLeft = isPlain && !key.includes(term.column) && random.fraction() < LEFT_SHARE;
    give(term.operand, isLeft && statement.verb === 'INSERT' ? undefined : any(term));
  }
  for (const term of statement.where) give(term.operand, any(term));
  if (statement.conditions.length === 0) return parameters;
  const where = key.map((column) => `${column} = ?`).join(' AND ');
  const named = key.map((column) => statement.where.find((term) => term.column === column)?.operand);
  const values = named.map((operand) => operand && valueIn(operand, parameters));
  const columns = statement.conditions.map(({ column }) => column);
  const [row] = await ring.read(`SELECT ${columns.join(', ')} FROM ${statement.table} WHERE ${where}`, values);
  const isMet = random.fraction() < MET_SHARE;
  for (const term of statement.conditions) give(term.operand, (isMet ? row?.[term.column] : undefined) ?? any(term));
  return parameters;
}

/** @throws Error if two results differ, apart from small differences in remaining TTL. */
export function expectSame(
  cql: string,
  answer: StatementResult,
  { answer: other, taken }: { answer: StatementResult; taken: unknown },
): void {
  const passing = statementOf(cql).selected.flatMap((one) => /^TTL\(.* AS (\w+)$/.exec(one)?.[1] ?? []);
  const passed = (row: Row, its: Row = {}) =>
    passing
      .filter((name) => Math.abs(Number(row[name]) - Number(its[name])) <= SECONDS_OFF_MAX)
      .map((name) => [name, its[name]]);
  const same =
    'rows' in answer && 'rows' in other
      ? { rows: answer.rows.map((row, index) => ({ ...row, ...Object.fromEntries(passed(row, other.rows[index])) })) }
      : answer;
  // Include the history only on a mismatch, because comparing it is slow.
  if (!isDeepStrictEqual(other, same)) expect({ taken, answer: other }).toEqual({ taken, answer: same });
}
