/** Every combination of size, store and Sync that `picl-idp init` offers. */

import type { Answers, Topology } from '../../../cli/init/environment.ts';

const REGIONS = { 'eu-west-1': 'euw1', 'eu-central-1': 'euc1', 'eu-west-3': 'euw3' };
export const BOX: Topology = { size: 'box', store: 'sqlite', sync: true, regions: ['eu-west-1'] };
export const CLUSTERS = (['cassandra', 'mysql'] as const).flatMap((store) =>
  (store === 'cassandra' ? [1, 2, 3] : [1, 2]).flatMap((count) =>
    [true, false].map((sync): Topology => {
      const size = count === 1 ? 'one-region' : 'two-regions';
      return { size, store, sync, regions: Object.keys(REGIONS).slice(0, count) };
    }),
  ),
);

export function answersFor(topology: Topology | undefined = BOX, changes: Partial<Answers> = {}): Answers {
  const controls = { isolateDbwriters: true, roles: { operators: ['idp-operator'], deployers: ['idp-ci'] } };
  return {
    ...topology,
    name: 'live',
    account: '123456789012',
    domain: 'example.com',
    mailbox: 'ops@example.com',
    publicZone: { id: 'ZPUBLIC000', name: 'example.com' },
    zones: Object.entries(REGIONS).flatMap(([region, prefix]) =>
      [...'abc'].map((letter, index) => ({ name: region + letter, id: `${prefix}-az${index + 1}` })),
    ),
    security: { trail: 'create', ...(topology.size !== 'box' && controls) },
    ...changes,
  };
}
