/**
 * A minimal environment for command tests: one Cassandra node in the primary region, none in the second, and a witness.
 */

import { primaryRegion, twoRegionsOf } from '../../../regions/derived.ts';
import { type Environment, withKind } from '../../../regions/schema.ts';
import { PROD, regionOf } from '../../support/construct-stack.ts';

/** @param name use a unique name to isolate a test from state left by others. */
export function smallEnvironment(name: string): Environment {
  const primary = primaryRegion(PROD);
  const twoRegions = twoRegionsOf(PROD);
  return withKind({
    ...PROD,
    name,
    regions: [
      { ...primary, ringNodes: primary.ringNodes.slice(0, 1) },
      { ...regionOf(PROD, 1), ringNodes: [] },
      regionOf(PROD, 2),
    ],
    shape: { twoRegions: { ...twoRegions, sync: undefined, ring: { ...twoRegions.ring, replicationFactor: 1 } } },
  });
}
