/** Runs the deploy's checks on Cassandra in two regions. A false failure would roll back a good release. */

import { findPorts } from '../../../app/box/network/ports.ts';
import { enableSecurity } from '../../../app/storage/cassandra/security-gate.ts';
import { REGIONS } from '../../../tools/mysql/pair.ts';
import { startServices } from '../../../tools/prove/services/services.ts';
import { planRegionServices } from '../../../tools/prove/services/settings.ts';
import { openNodeSession } from '../../../tools/rigs/cassandra/node-session.ts';
import { startTestCluster } from '../../../tools/rigs/cassandra/use-cluster.ts';
import { describeRing } from '../../support/cassandra/describe-ring.ts';
import { twoRegionsCases } from './two-regions-cases.ts';

/** Deadlines that a loaded host does not miss. */
const PATIENT = {
  DBWRITER_CASSANDRA_REQUEST_MS_MAX: '10000',
  WEBHEAD_CASSANDRA_REQUEST_MS_MAX: '10000',
  TOKENSERVER_CASSANDRA_REQUEST_MS_MAX: '10000',
};

describeRing('with one Cassandra node in each region', () => {
  twoRegionsCases(async (overrides, cleanup) => {
    // The shared cluster would keep the storage nodes and the rate limits' counts for later tests.
    const cluster = await startTestCluster({ nodesPerRegion: 1 });
    cleanup.defer(cluster.destroy);
    const [node] = cluster.nodes;
    if (node === undefined) throw new RangeError('the cluster has no node');
    const session = await openNodeSession(cluster.description, node);
    await enableSecurity(session).finally(() => session.close());
    const tokenPorts: Record<string, number> = await findPorts({ [REGIONS[0]]: 0, [REGIONS[1]]: 0 });
    const dbwriterPorts = new Map<string, number>();
    const services = await startServices(REGIONS, (options) => {
      dbwriterPorts.set(options.region, options.ports.dbwriter);
      const ports = { ...options.ports, tokenserver: tokenPorts[options.region] ?? 0 };
      const roles = planRegionServices(cluster, { ...options, ports });
      return roles.map((role) => ({ ...role, settings: { ...role.settings, ...overrides, ...PATIENT } }));
    });
    cleanup.defer(services.stop);
    return { ...services, operatorUrl: (region) => `http://127.0.0.1:${dbwriterPorts.get(region)}` };
  });
});
