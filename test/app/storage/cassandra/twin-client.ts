/** A client that mirrors every statement to a second client, and fails if the results differ. */

import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { expectSame, type StatementResult } from './statement-walk.ts';

/** Serializes concurrent calls, so that both clients see the same order. */
export function twinClient(first: CassandraClient, second: CassandraClient): CassandraClient {
  let last: Promise<unknown> = Promise.resolve();
  const both = <Result>(
    cql: string,
    run: (client: CassandraClient) => Promise<Result>,
    normalize: (asked: Result) => StatementResult,
  ) => {
    const pending = last.then(async () => {
      const asked = await run(first);
      if (cql !== STATEMENTS.readTime)
        expectSame(cql, normalize(asked), { answer: normalize(await run(second)), taken: cql });
      return asked;
    });
    last = pending.catch(() => undefined);
    return pending;
  };
  return {
    ...first,
    read: (cql, ...asked) =>
      both(
        cql,
        (client) => client.read(cql, ...asked),
        (rows) => ({ rows }),
      ),
    write: (cql, parameters, options) =>
      both(
        cql,
        (client) => client.write(cql, parameters, options),
        () => ({ rows: [] }),
      ),
    executeSerial: (cql, ...asked) =>
      both(
        cql,
        (client) => client.executeSerial(cql, ...asked),
        (decided) => decided,
      ),
  };
}
