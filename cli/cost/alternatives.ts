/** Prices an environment with more and with less connection reuse, and with savings plans. */

import type { AssembledStack } from '../topology/assembly.ts';
import { totalMonthlyCost } from './lines.ts';
import { type PriceOptions, priceEnvironment } from './price-environment.ts';
import { INSTANCE_PRICES, SAVINGS_PLAN_DISCOUNTS } from './prices.ts';

/** Monthly totals in whole dollars. */
export interface Alternatives {
  readonly connectionReuse: { readonly high: number; readonly none: number };
  readonly savingsPlans: { readonly oneYear: number; readonly threeYears: number };
}

export function priceAlternatives(stacks: readonly AssembledStack[], options: PriceOptions): Alternatives {
  const { dollarsAMonth, groups } = priceEnvironment(stacks, options);
  const withReuse = (connectionReuse: 'high' | 'none') =>
    Math.round(priceEnvironment(stacks, { ...options, connectionReuse }).dollarsAMonth);
  // A plan is billed for every hour, so it covers only the instances that always run.
  const instancePrices = Object.values(INSTANCE_PRICES);
  const lines = groups.flatMap((group) => group.lines);
  const covered = totalMonthlyCost(lines.filter(({ price, assumed }) => !assumed && instancePrices.includes(price)));
  const withPlan = (discount: number) => Math.round(dollarsAMonth - covered * discount);
  const { oneYear, threeYears } = SAVINGS_PLAN_DISCOUNTS;
  return {
    connectionReuse: { high: withReuse('high'), none: withReuse('none') },
    savingsPlans: { oneYear: withPlan(oneYear), threeYears: withPlan(threeYears) },
  };
}
