/** Cassandra client wrappers that inject failures, lost responses and replication lag. */

import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { StatementName } from '../../../support/recording-client.ts';

/**
 * `refused`: not applied, with a definite error. `lost`: not applied, with an unknown outcome. `done-in-silence`:
 * applied, with an unknown outcome.
 */
export type ClientFault = 'refused' | 'lost' | 'done-in-silence';

/** Injects the listed faults, in order, into the next executions of the named statements. */
export function faultyClient(
  client: CassandraClient,
  faults: Readonly<Partial<Record<StatementName, readonly ClientFault[]>>>,
): CassandraClient {
  const left = new Map(Object.entries(faults).map(([name, list]) => [STATEMENTS[name as StatementName], [...list]]));
  const inject = async <Result>(cql: string, run: () => Promise<Result>): Promise<Result> => {
    const fault = left.get(cql as (typeof STATEMENTS)[StatementName])?.shift();
    if (fault === undefined) return run();
    if (fault === 'done-in-silence') await run();
    throw new StoreUnavailable(`trouble: ${fault}`, { outcomeUnknown: fault !== 'refused' });
  };
  return {
    ...client,
    read: (cql, parameters, options) => inject(cql, () => client.read(cql, parameters, options)),
    write: (cql, parameters, options) => inject(cql, () => client.write(cql, parameters, options)),
    executeSerial: (cql, parameters, scope) => inject(cql, () => client.executeSerial(cql, parameters, scope)),
  };
}

/**
 * Simulates replication lag: local reads with the named statements find nothing. Confirmation reads and LWTs are
 * unaffected.
 */
export function laggingClient(client: CassandraClient, names: readonly StatementName[]): CassandraClient {
  const behind = new Set<string>(names.map((name) => STATEMENTS[name]));
  return {
    ...client,
    read: async (cql, parameters, options) =>
      options?.confirmed === undefined && behind.has(cql) ? [] : client.read(cql, parameters, options),
  };
}
