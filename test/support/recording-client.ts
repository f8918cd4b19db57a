/** Wraps a Cassandra client to record and count the statements that it executes. */

import type { CassandraClient, Values } from '../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../app/storage/cassandra/statements.ts';

export type StatementName = keyof typeof STATEMENTS;

export interface RecordedStatement {
  readonly statement: StatementName;
  /** A "decision" is an LWT, either regional or global. A confirmed read is a global serial read. */
  readonly how: 'read' | 'write' | 'regional-decision' | 'confirmed-read' | 'global-decision';
  readonly parameters: Values;
}

/** Statement counts by kind. A LOCAL_SERIAL read counts as a regional LWT. */
export interface Cost {
  readonly reads: number;
  readonly writes: number;
  readonly regionalDecisions: number;
  readonly confirmedReads: number;
  readonly globalDecisions: number;
}

const NAMES = new Map(Object.entries(STATEMENTS).map(([name, cql]) => [cql as string, name as StatementName]));

export interface RecordingClient {
  readonly client: CassandraClient;
  /** Returns the number of statements since the last `take`. */
  count(): number;
  /** Returns the number of statements in flight. */
  inFlight(): number;
  /** Returns the recorded statements and clears the record. */
  take(): readonly RecordedStatement[];
}

export function recordingClient(client: CassandraClient): RecordingClient {
  let recorded: RecordedStatement[] = [];
  let inFlight = 0;
  const track = <Result>(answer: Promise<Result>): Promise<Result> => {
    inFlight += 1;
    return answer.finally(() => {
      inFlight -= 1;
    });
  };
  const record = (cql: string, how: RecordedStatement['how'], parameters: Values) => {
    recorded.push({ statement: nameOf(cql), how, parameters });
  };
  return {
    client: {
      ...client,
      read: (cql, parameters, options) => {
        const { confirmed } = options ?? {};
        const how =
          confirmed === undefined ? 'read' : confirmed === 'local-serial' ? 'regional-decision' : 'confirmed-read';
        record(cql, how, parameters);
        return track(client.read(cql, parameters, options));
      },
      write: (cql, parameters) => {
        record(cql, 'write', parameters);
        return track(client.write(cql, parameters));
      },
      executeSerial: (cql, parameters, scope) => {
        record(cql, scope === 'global' ? 'global-decision' : 'regional-decision', parameters);
        return track(client.executeSerial(cql, parameters, scope));
      },
    },
    count: () => recorded.length,
    inFlight: () => inFlight,
    take: () => {
      const taken = recorded;
      recorded = [];
      return taken;
    },
  };
}

function nameOf(cql: string): StatementName {
  const name = NAMES.get(cql);
  if (name === undefined) throw new RangeError(`the statement is not in STATEMENTS: ${cql}`);
  return name;
}

export function costOf(recorded: readonly RecordedStatement[]): Cost {
  const count = (how: RecordedStatement['how']) => recorded.filter((one) => one.how === how).length;
  return {
    reads: count('read'),
    writes: count('write'),
    regionalDecisions: count('regional-decision'),
    confirmedReads: count('confirmed-read'),
    globalDecisions: count('global-decision'),
  };
}
