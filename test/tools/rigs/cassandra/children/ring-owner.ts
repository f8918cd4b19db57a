/** Child process that starts a private two-node cluster, prints its directory, and waits to be killed. */

import { dirname } from 'node:path';
import { startTestCluster } from '../../../../../tools/rigs/cassandra/use-cluster.ts';

const ring = await startTestCluster({ nodesPerRegion: 1, begins: 'bare' });
// Not `ring.start`, which would wait until they serve.
for (const node of ring.nodes) await ring.admit(node, 'new');
console.log(dirname(ring.file));
setInterval(() => undefined, 60_000);
