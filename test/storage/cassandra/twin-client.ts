/** A client that mirrors every statement to a second client, and fails if the results differ. */

import type { RingClient } from '../../../app/storage/cassandra/ring-client.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { type Answer, expectSame } from './statement-walk.ts';

/** Serializes concurrent calls, so that both clients see the same order. */
export function twinClient(first: RingClient, second: RingClient): RingClient {
  let last: Promise<unknown> = Promise.resolve();
  const both = <Asked>(cql: string, ask: (ring: RingClient) => Promise<Asked>, answerOf: (asked: Asked) => Answer) => {
    const asking = last.then(async () => {
      const asked = await ask(first);
      if (cql !== STATEMENTS.readTime)
        expectSame(cql, answerOf(asked), { answer: answerOf(await ask(second)), taken: cql });
      return asked;
    });
    last = asking.catch(() => undefined);
    return asking;
  };
  return {
    ...first,
    read: (cql, ...asked) =>
      both(
        cql,
        (ring) => ring.read(cql, ...asked),
        (rows) => ({ rows }),
      ),
    write: (cql, parameters) =>
      both(
        cql,
        (ring) => ring.write(cql, parameters),
        () => ({ rows: [] }),
      ),
    decide: (cql, ...asked) =>
      both(
        cql,
        (ring) => ring.decide(cql, ...asked),
        (decided) => decided,
      ),
  };
}
