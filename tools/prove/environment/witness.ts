/**
 * Turns the test cluster's witness on and off. The witness is a Cassandra node in a third region that holds a seventh
 * replica of the claims (globally unique rows).
 */

import type { Replication } from '../../../app/cassandra/admin/cluster-plan.ts';
import {
  describeReplication,
  networkTopologyClause,
  readReplication,
} from '../../../app/cassandra/admin/replication.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import type { OperatorSession } from './operator.ts';

const CLAIMS_KEYSPACE = 'picl_claims';

export interface Witness {
  /**
   * Adds the witness as a replica of the claims. The first call starts the node and needs all regions up. The node runs
   * until the cluster is released.
   */
  join(): Promise<void>;
  /**
   * Removes the witness replica, if present. Quorums of four out of seven and four out of six always overlap, so
   * neither change loses an LWT.
   */
  leave(): Promise<void>;
}

export function createWitnessControl(cluster: TestCluster, operator: OperatorSession): Witness {
  const { witness } = cluster;
  const readReplicas = async (): Promise<Replication> => {
    const current = await readReplication({ read: operator.execute }, CLAIMS_KEYSPACE);
    if (current?.strategy !== 'data-centres') throw new Error(`${CLAIMS_KEYSPACE} ${describeReplication(current)}`);
    return current.replicas;
  };
  const setReplicas = (replication: Replication) =>
    operator.execute(`ALTER KEYSPACE ${CLAIMS_KEYSPACE} WITH replication = ${networkTopologyClause(replication)}`);
  let isStarted = false;
  return {
    join: async () => {
      if (!isStarted) await cluster.addWitness();
      else await setReplicas({ ...(await readReplicas()), [witness.dataCentre]: 1 });
      isStarted = true;
    },
    leave: async () => {
      const { [witness.dataCentre]: witnessReplicas, ...otherReplicas } = await readReplicas();
      if (witnessReplicas !== undefined) await setReplicas(otherReplicas);
    },
  };
}
