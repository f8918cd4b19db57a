/** Formats a review's cost changes as a Markdown table. */

import type { CostChange } from './costs.ts';

/** Smaller changes (dollars per month) appear only in the total. */
const SHOWN_MIN = 1;

export function costTable(costs: readonly CostChange[]): readonly string[] {
  if (costs.length === 0) return [];
  return ['| | before | after | change |', '|---|--:|--:|--:|', ...costs.flatMap(environmentRows)];
}

function environmentRows({ environment, before, after, items, unknown }: CostChange): readonly string[] {
  return [
    ...(items.length === 0 ? [] : [row(`**${environment}**`, before, after)]),
    ...items
      .filter((item) => Math.abs(item.after - item.before) >= SHOWN_MIN)
      .map((item) => row(item.what, item.before, item.after)),
    ...(unknown === undefined ? [] : [`| ${environment}: ${unknown} | | | |`]),
  ];
}

function row(what: string, before: number, after: number): string {
  const sign = after < before ? '-' : '+';
  return `| ${what} | ${dollars(before)} | ${dollars(after)} | ${sign}${dollars(Math.abs(after - before))} |`;
}

function dollars(amount: number): string {
  return `${amount.toLocaleString('en-US', { maximumFractionDigits: 0 })} $`;
}
