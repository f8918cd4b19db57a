/** Cassandra client wrappers that inject failures, lost responses and replication lag. */

import type { RingClient } from '../../../app/storage/cassandra/ring-client.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { StatementName } from '../../support/recording-client.ts';

/**
 * `refused`: not applied, with a definite error. `lost`: not applied, with an unknown outcome. `done-in-silence`:
 * applied, with an unknown outcome.
 */
export type ClientFault = 'refused' | 'lost' | 'done-in-silence';

/** Injects the listed faults, in order, into the next executions of the named statements. */
export function faultyClient(
  client: RingClient,
  troubles: Readonly<Partial<Record<StatementName, readonly ClientFault[]>>>,
): RingClient {
  const left = new Map(Object.entries(troubles).map(([name, list]) => [STATEMENTS[name as StatementName], [...list]]));
  const meet = async <Answer>(cql: string, ask: () => Promise<Answer>): Promise<Answer> => {
    const trouble = left.get(cql as (typeof STATEMENTS)[StatementName])?.shift();
    if (trouble === undefined) return ask();
    if (trouble === 'done-in-silence') await ask();
    throw new StoreUnavailable(`trouble: ${trouble}`, { outcomeUnknown: trouble !== 'refused' });
  };
  return {
    ...client,
    read: (cql, parameters, options) => meet(cql, () => client.read(cql, parameters, options)),
    write: (cql, parameters) => meet(cql, () => client.write(cql, parameters)),
    decide: (cql, parameters, scope) => meet(cql, () => client.decide(cql, parameters, scope)),
  };
}

/**
 * Simulates replication lag: local reads with the named statements find nothing. Confirmation reads and LWTs are
 * unaffected.
 */
export function behindClient(client: RingClient, names: readonly StatementName[]): RingClient {
  const behind = new Set<string>(names.map((name) => STATEMENTS[name]));
  return {
    ...client,
    read: async (cql, parameters, options) =>
      options?.confirmed === undefined && behind.has(cql) ? [] : client.read(cql, parameters, options),
  };
}
