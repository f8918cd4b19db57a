/** Wraps a Cassandra client to record and count the statements that it executes. */

import type { RingClient, Values } from '../../app/storage/cassandra/ring-client.ts';
import { STATEMENTS } from '../../app/storage/cassandra/statements.ts';

export type StatementName = keyof typeof STATEMENTS;

export interface Asked {
  readonly statement: StatementName;
  /** A "decision" is an LWT, either regional or global (`world`). A confirmed read is a global serial read. */
  readonly how: 'read' | 'write' | 'regional-decision' | 'confirmed-read' | 'world-decision';
  readonly parameters: Values;
}

/** Statement counts by kind. A LOCAL_SERIAL read counts as a regional LWT. */
export interface Cost {
  readonly reads: number;
  readonly writes: number;
  readonly regionalDecisions: number;
  readonly confirmedReads: number;
  readonly worldDecisions: number;
}

const NAMES = new Map(Object.entries(STATEMENTS).map(([name, cql]) => [cql as string, name as StatementName]));

export interface RecordingClient {
  readonly client: RingClient;
  /** Returns the number of statements since the last `take`. */
  count(): number;
  /** Returns the number of statements in flight. */
  unanswered(): number;
  /** Returns the recorded statements and clears the record. */
  take(): readonly Asked[];
}

export function recordingClient(client: RingClient): RecordingClient {
  let asked: Asked[] = [];
  let unanswered = 0;
  const answered = <Answer>(answer: Promise<Answer>): Promise<Answer> => {
    unanswered += 1;
    return answer.finally(() => {
      unanswered -= 1;
    });
  };
  const record = (cql: string, how: Asked['how'], parameters: Values) => {
    asked.push({ statement: nameOf(cql), how, parameters });
  };
  return {
    client: {
      ...client,
      read: (cql, parameters, options) => {
        const { confirmed } = options ?? {};
        const how =
          confirmed === undefined ? 'read' : confirmed === 'local-serial' ? 'regional-decision' : 'confirmed-read';
        record(cql, how, parameters);
        return answered(client.read(cql, parameters, options));
      },
      write: (cql, parameters) => {
        record(cql, 'write', parameters);
        return answered(client.write(cql, parameters));
      },
      decide: (cql, parameters, scope) => {
        record(cql, scope === 'world' ? 'world-decision' : 'regional-decision', parameters);
        return answered(client.decide(cql, parameters, scope));
      },
    },
    count: () => asked.length,
    unanswered: () => unanswered,
    take: () => {
      const taken = asked;
      asked = [];
      return taken;
    },
  };
}

function nameOf(cql: string): StatementName {
  const name = NAMES.get(cql);
  if (name === undefined) throw new RangeError(`the statement is not in STATEMENTS: ${cql}`);
  return name;
}

export function costOf(asked: readonly Asked[]): Cost {
  const count = (how: Asked['how']) => asked.filter((one) => one.how === how).length;
  return {
    reads: count('read'),
    writes: count('write'),
    regionalDecisions: count('regional-decision'),
    confirmedReads: count('confirmed-read'),
    worldDecisions: count('world-decision'),
  };
}
