/** Records the CQL statements of a sign-up, so that the baseline of `cassandra.create` can replay them. */

import type { CassandraClient } from '../../../app/storage/cassandra/client.ts';
import { createMicrosecondClock } from '../../../app/storage/cassandra/clock.ts';
import { createConfirmations } from '../../../app/storage/cassandra/confirmation.ts';
import { createCassandraStore } from '../../../app/storage/cassandra/store.ts';
import { signUpOn } from '../store/sign-up.ts';
import type { CqlStatement, Sequence } from './bare-ring.ts';

/** A limit that is never reached while recording. */
const UNLIMITED = 1_000_000;

/**
 * Records the statements that the real `createAccount` command executes for a new email address, without a Cassandra
 * connection.
 * @param options.region the dbwriter's region.
 */
export function createStatementRecorder({
  region,
  regions,
}: {
  region: string;
  regions: readonly string[];
}): () => Promise<Sequence> {
  const recorder = recordingClient(regions);
  const now = Date.now;
  const confirmations = createConfirmations({
    client: recorder.client,
    fences: { isFenced: () => false },
    dataCentre: region,
    perAddressMax: UNLIMITED,
    inFlightMax: UNLIMITED,
    now,
  });
  const sessionIdleMs = 86_400_000;
  const store = createCassandraStore({ client: recorder.client, confirmations, region, now, sessionIdleMs });
  return async () => {
    await signUpOn(store);
    return recorder.take();
  };
}

/** A fake client that records statements. Concurrent statements are grouped into one step. */
function recordingClient(regions: readonly string[]): { client: CassandraClient; take: () => Sequence } {
  let steps: CqlStatement[][] = [];
  let currentStep: CqlStatement[] | undefined;
  const record = async <Result>(statement: CqlStatement, result: Result): Promise<Result> => {
    if (currentStep === undefined) {
      currentStep = [];
      steps.push(currentStep);
    }
    currentStep.push(statement);
    // Statements issued before the next event loop iteration join the same step.
    await new Promise((resolve) => setImmediate(resolve));
    currentStep = undefined;
    return result;
  };
  const driverConsistency = {
    'each-quorum': 'eachQuorum',
    serial: 'serial',
    'local-serial': 'localSerial',
    all: 'all',
  } as const;
  const client: CassandraClient = {
    read: (cql, parameters, options) => {
      const consistency = options?.confirmed === undefined ? 'localQuorum' : driverConsistency[options.confirmed];
      return record({ cql, parameters, consistency }, []);
    },
    write: (cql, parameters) => record({ cql, parameters, consistency: 'localQuorum' }, undefined),
    executeSerial: (cql, parameters, scope) => {
      const serialConsistency = scope === 'global' ? 'serial' : 'localSerial';
      return record({ cql, parameters, consistency: 'localQuorum', serialConsistency }, { applied: true });
    },
    timestamp: createMicrosecondClock({ now: Date.now }),
    dataCentres: () => regions,
    close: async () => undefined,
  };
  return {
    client,
    take: () => {
      const recordedSteps = steps;
      steps = [];
      return recordedSteps;
    },
  };
}
