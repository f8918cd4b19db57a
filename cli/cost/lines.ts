/** Line items of a cost estimate: a quantity and a unit price. */

import { HOURS_PER_MONTH, type Price } from './prices.ts';

export interface CostLine {
  /** The category, for example `webheads`. Appears unchanged in `--json` output. */
  readonly group: string;
  /** The item that is charged, for example `root volumes`. */
  readonly what: string;
  /** The amount, in the unit of `price`. For an hourly price, it is the number of resources that run all month. */
  readonly quantity: number;
  readonly price: Price;
  /** Set if the quantity comes from the traffic assumptions rather than from a template. */
  readonly assumed?: true;
}

/** Display names for groups. Scripts read the group values in `--json` output, so those cannot change. */
const GROUP_TITLES: Readonly<Record<string, string>> = {
  'endpoints of AWS services': 'VPC endpoints',
  'machine images': 'AMIs',
  'names and health checks': 'Route 53',
  'ring nodes': 'Cassandra nodes',
  'search for logs': 'OpenSearch',
  'the machine': 'box instance',
  'ways to the internet': 'NAT gateways and Elastic IPs',
};

export function groupTitle(group: string): string {
  return GROUP_TITLES[group] ?? group;
}

/** Returns the monthly cost in dollars. */
export function monthlyCost({ quantity, price }: CostLine): number {
  return quantity * price.dollars * (price.per === 'hour' ? HOURS_PER_MONTH : 1);
}

export function totalMonthlyCost(lines: readonly CostLine[]): number {
  return lines.reduce((sum, line) => sum + monthlyCost(line), 0);
}

/** Merges cost lines that differ only in their region or zone. */
export function mergeLines(lines: readonly CostLine[]): readonly CostLine[] {
  return [...Map.groupBy(lines, ({ group, what, price }) => `${group}\0${what}\0${price.dollars}`).values()]
    .flatMap(([first, ...duplicates]) => (first === undefined ? [] : [{ first, others: duplicates }]))
    .map(({ first, others: duplicates }) => ({
      ...first,
      quantity: duplicates.reduce((sum, { quantity }) => sum + quantity, first.quantity),
    }));
}
