/** Synthesizes an environment as it would be on Aurora MySQL, so that both stores can be priced at the same size. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AssembledStack, readAssembly } from '../../cli/assembly.ts';
import { synthesizeUnchecked } from '../../cli/topology/synthesize-unchecked.ts';
import { servingRegions, twoRegionsOf } from '../../regions/derived.ts';
import { loadEnvironment, readEnvironments } from '../../regions/environments.ts';

/** @throws EnvironmentsWrong for an invalid instance class. */
export function synthesizeOnMysql(name: string, instanceType: string): readonly AssembledStack[] {
  // Neither the origin of the images nor the engine version affects the price.
  const { imagesAccount: _, ...environment } = loadEnvironment(name);
  const twoRegions = {
    ...twoRegionsOf(environment),
    store: 'mysql',
    mysql: { instanceType, engineVersion: '8.4.mysql_aurora.8.4.7' },
    witness: { none: 'MySQL has a single writer.' },
  };
  const regions = servingRegions(environment).map((region) => ({ ...region, ringNodes: [] }));
  const environments = readEnvironments([{ ...environment, regions, shape: { twoRegions } }], {
    service: [],
    ring: [],
  });
  const folder = mkdtempSync(join(tmpdir(), 'picl-idp-cost-'));
  try {
    synthesizeUnchecked(environments, folder);
    return readAssembly(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
