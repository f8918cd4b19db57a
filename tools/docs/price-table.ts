/** Prices the environments that `picl-idp init --users` writes, for the table in docs/aws.md. */

import { buildEnvironment, type Topology } from '../../cli/init/environment.ts';
import { estimate } from '../../cli/init/estimate.ts';
import { fitsBox, fitsOneSyncNode, mostUsers } from '../../cli/init/sizing.ts';

export const PRICE_TABLE = /^\| users \| size \|.*\n(?:\|.*\n)+/m;

const POPULATIONS = ['heavy', 'mozilla'] as const;
const ROWS = [
  [500, 'box'],
  [6000, 'box'],
  [10_000, 'box'],
  [1, 'one-region'],
  [50_000, 'one-region'],
  [400_000, 'one-region'],
  [2_000_000, 'two-regions'],
] as const;
const REGIONS = { 'us-east-1': 'use1', 'us-west-2': 'usw2', 'us-east-2': 'use2' };

const format = (count: number) => count.toLocaleString('en-US');

export function renderPriceTable(): string {
  const rows = ROWS.map(([users, size]) => [
    users === 1 ? 'idle' : format(users),
    `\`${size}\``,
    ...POPULATIONS.map((population) => {
      const regions = Object.keys(REGIONS).slice(0, size === 'two-regions' ? 3 : 1);
      const topology: Topology = {
        users,
        population,
        size,
        regions,
        store: size === 'box' ? 'sqlite' : 'cassandra',
        sync: true,
      };
      return fitsOneSyncNode(topology) ? `$${format(priceOf(topology))}` : 'too many for one Sync database';
    }),
  ]);
  const limits = Object.entries({ 'a box': fitsBox, 'one Sync database': fitsOneSyncNode }).map(([name, fits]) => [
    '**at most**',
    name,
    ...POPULATIONS.map((population) => `${format(mostUsers(fits, population))} users`),
  ]);
  const lines = [...rows, ...limits].map((cells) => `| ${cells.join(' | ')} |\n`);
  return ['| users | size | `heavy` | `mozilla` |\n', '|--:|---|--:|--:|\n', ...lines].join('');
}

function priceOf(topology: Topology): number {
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
  return estimate(buildEnvironment(answers, []), topology).dollarsAMonth;
}
