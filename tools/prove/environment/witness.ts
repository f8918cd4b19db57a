/**
 * Turns the test cluster's witness on and off. The witness is a Cassandra node in a third region that holds a seventh
 * replica of the claims (globally unique rows).
 */

import type { Replication } from '../../../app/cassandra/admin/cluster-plan.ts';
import { dataCentresClause, describeReplication, readReplication } from '../../../app/cassandra/admin/replication.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { Operator } from './operator.ts';

const CLAIMS = 'picl_claims';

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

export function witnessOf(cluster: TestCluster, operator: Operator): Witness {
  const { witness } = cluster;
  const replicas = async (): Promise<Replication> => {
    const found = await readReplication({ read: operator.execute }, CLAIMS);
    if (found?.strategy !== 'data-centres') throw new Error(`${CLAIMS} ${describeReplication(found)}`);
    return found.replicas;
  };
  const replicate = (wanted: Replication) =>
    operator.execute(`ALTER KEYSPACE ${CLAIMS} WITH replication = ${dataCentresClause(wanted)}`);
  let isStarted = false;
  return {
    join: async () => {
      if (!isStarted) await cluster.addWitness();
      else await replicate({ ...(await replicas()), [witness.dataCentre]: 1 });
      isStarted = true;
    },
    leave: async () => {
      const { [witness.dataCentre]: part, ...others } = await replicas();
      if (part !== undefined) await replicate(others);
    },
  };
}
