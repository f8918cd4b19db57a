/** The environments that generated pages use as examples. They do not depend on the files in `regions/`. */

import { buildEnvironment, type Topology } from '../../cli/init/environment.ts';
import type { Environment } from '../../regions/schema.ts';

const REGIONS = { 'us-east-1': 'use1', 'us-west-2': 'usw2', 'us-east-2': 'use2' };

export function exampleTopology(size: Topology['size']): Topology {
  const regions = Object.keys(REGIONS).slice(0, size === 'two-regions' ? 3 : 1);
  return { size, regions, store: size === 'box' ? 'sqlite' : 'cassandra', sync: true };
}

/** Builds the environment `prod` as `init` would, in an example account. */
export function exampleEnvironment(topology: Topology): Environment {
  const zones = Object.entries(REGIONS).flatMap(([region, prefix]) =>
    [1, 2, 4].map((number, index) => ({ name: region + 'abc'[index], id: `${prefix}-az${number}` })),
  );
  const answers = {
    ...topology,
    name: 'prod',
    account: '123456789012',
    domain: 'example.com',
    mailbox: 'ops@example.com',
    publicZone: { id: 'ZEXAMPLE00', name: 'example.com' },
    zones,
    security: { trail: 'create', ...(topology.size !== 'box' && { isolateDbwriters: true }) },
  } as const;
  return buildEnvironment(answers, []);
}
