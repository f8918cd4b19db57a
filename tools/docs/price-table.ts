/** Prices the environments that `picl-idp init --users` writes, for the table in docs/aws.md. */

import type { Topology } from '../../cli/init/environment.ts';
import { estimate } from '../../cli/init/estimate.ts';
import { fitsBox, fitsOneSyncNode, mostUsers } from '../../cli/init/sizing.ts';
import { exampleEnvironment, exampleTopology } from './example-environment.ts';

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

const format = (count: number) => count.toLocaleString('en-US');

export function renderPriceTable(): string {
  const rows = ROWS.map(([users, size]) => [
    users === 1 ? 'idle' : format(users),
    `\`${size}\``,
    ...POPULATIONS.map((population) => {
      const topology: Topology = { ...exampleTopology(size), users, population };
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
  return estimate(exampleEnvironment(topology), topology).dollarsAMonth;
}
