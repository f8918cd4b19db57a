/**
 * `describe` variants for tests that need Cassandra. On a host that cannot run it, they skip and print the reason once
 * per run.
 */

import { describe } from '@jest/globals';
import { missingForCassandra } from '../../../cli/cassandra/jars.ts';
import { missingClusterPrerequisites } from '../../../tools/rigs/cassandra/prerequisites.ts';
import { claimRunFolder } from '../../../tools/rigs/cassandra/use-cluster.ts';

/** For tests that need a Cassandra cluster. */
export const describeRing = describeUnlessMissing(
  process.env['PICL_IDP_RING'] === undefined ? missingClusterPrerequisites() : [],
);

/** For tests that start a standalone Cassandra node. */
export const describeRingNode = describeUnlessMissing(missingForCassandra());

function describeUnlessMissing(missing: readonly string[]): typeof describe {
  // Never skip in CI, so that a missing requirement fails the run.
  if (missing.length === 0 || process.env['CI'] === 'true') return describe;
  if (claimRunFolder().isNew) {
    process.stderr.write(`NOT PROVEN: Cassandra tests were skipped because this host lacks ${missing.join('; ')}\n`);
  }
  return describe.skip as typeof describe;
}
