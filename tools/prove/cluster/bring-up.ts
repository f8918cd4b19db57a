/** Initializes a test cluster's roles, keyspaces and tables, as `picl-idp cluster init --ring` does. */

import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { type InitializeOptions, initializeCluster } from '../../../app/cassandra/admin/initialize-cluster.ts';
import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import { loginsOf } from '../../../cli/cassandra/cluster/target.ts';
import { runner, systemClock } from '../../../cli/this-process.ts';

/** @param file the cluster description. Its supervisor must be running. */
export async function bringUp(file: string, onProgress: InitializeOptions['onProgress']): Promise<void> {
  const target = ringFileTarget(file, { contact: undefined });
  const { plan, contact } = target;
  const hosts = target.openHosts();
  const deps: InitializeOptions = {
    ...{ plan, contact, hosts, onProgress },
    logins: await loginsOf(target),
    atOnce: plan.nodes.length,
    runner: runner(),
    open: openCqlSession,
    clock: systemClock,
  };
  try {
    await initializeCluster(deps);
  } finally {
    await hosts.close();
  }
}
