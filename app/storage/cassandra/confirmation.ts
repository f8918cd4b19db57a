/**
 * Confirmation reads. An account or token that was just created in another region may not have replicated to this
 * region yet. Before a request is rejected because of a local read, a cross-region read therefore confirms the result.
 * These reads are limited per client and in total.
 */

import { type ConfirmationLimits, limitConfirmations } from '../confirmation-limits.ts';
import { StoreUnavailable } from '../errors.ts';
import type { Requester } from '../ports.ts';
import type { CassandraClient, Row, Values } from './client.ts';
import { cassandraUnavailable } from './errors.ts';
import type { Fences } from './fences.ts';

/**
 * Both methods throw StoreUnavailable if a limit is reached or another region does not respond. They return local data
 * instead if there is no other region, or if an operator has fenced the other regions (declared them lost).
 */
export interface Confirmations {
  /** Reads rows in keyspace `picl` at EACH_QUORUM. */
  rows(cql: string, keys: Values, requester: Requester): Promise<readonly Row[]>;
  /** Reads rows in keyspace `picl_claims` at SERIAL, which orders the read after all earlier LWTs. */
  claims(cql: string, keys: Values, requester: Requester): Promise<readonly Row[]>;
}

interface ConfirmationsOptions extends ConfirmationLimits {
  readonly client: Pick<CassandraClient, 'read' | 'dataCentres'>;
  readonly fences: Pick<Fences, 'isFenced'>;
  /** The local data center. */
  readonly dataCentre: string;
}

export function createConfirmations(options: ConfirmationsOptions): Confirmations {
  const { client, fences, dataCentre } = options;
  const withLimits = limitConfirmations(options, limitError);
  const isOnlyActiveRegion = (keyspace: string) => {
    const regions = client.dataCentres(keyspace);
    return regions.includes(dataCentre) && regions.every((region) => region === dataCentre || fences.isFenced(region));
  };

  return {
    rows: (cql, keys, requester) =>
      isOnlyActiveRegion('picl')
        ? client.read(cql, keys)
        : withLimits(requester, () => client.read(cql, keys, { confirmed: 'each-quorum' })),
    claims: async (cql, keys, requester) => {
      try {
        return await withLimits(requester, () => client.read(cql, keys, { confirmed: 'serial' }));
      } catch (error) {
        // SERIAL is tried even if all other serving regions are fenced. The witness (a tie-breaker node in a third
        // region) can complete the quorum, and may have rows that this region lacks.
        if (!(error instanceof StoreUnavailable) || !isOnlyActiveRegion('picl_claims')) throw error;
        return client.read(cql, keys);
      }
    },
  };
}

function limitError(what: string): StoreUnavailable {
  const remedy = 'this is temporary; if it persists, a client is guessing tokens or many clients share one IP address';
  return cassandraUnavailable({ kind: 'busy', what, remedy });
}
