/** Prints the result of `picl-idp cost` as text or JSON. */

import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/cli/options.ts';
import { syncOf } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import { readAssembly, stacksOf } from '../assembly.ts';
import type { TemplatesOptions } from '../options.ts';
import { type CostLine, groupTitle, monthlyCost } from './lines.ts';
import { type EnvironmentCost, priceEnvironment, SYNC_GROUP } from './price-environment.ts';
import { PRICES_REGION } from './prices.ts';

export interface CostOptions extends TemplatesOptions {
  readonly requestsPerSecond?: number;
}

interface SyncCost {
  readonly dollarsAMonth: number;
  readonly budgetDollarsAMonth: number;
}

const LABEL_WIDTH = 56;
const DOLLARS_WIDTH = 12;

/** @returns the exit code: 1 if a resource type has no known price. */
export function printCost(environment: string, options: CostOptions, output: Output): number {
  const stacks = stacksOf(readAssembly(options.assembly), environment);
  const cost = priceEnvironment(stacks, options);
  const sync = syncCost(environment, cost);
  if (options.json) output.log(JSON.stringify({ environment, ...toJson(cost), sync }));
  else for (const line of textLines(environment, cost, sync)) output.log(line);
  return cost.unknown.length === 0 ? EXIT_OK : EXIT_FAILURE;
}

/** The allowance comes from `regions/`, because the templates have only the account's total budget. */
function syncCost(environment: string, { groups }: EnvironmentCost): SyncCost | undefined {
  const priced = groups.find(({ group }) => group === SYNC_GROUP);
  if (priced === undefined) return undefined;
  const sync = syncOf(loadEnvironment(environment));
  if (sync === undefined)
    throw new Error(`assembly: ${environment} has Sync storage, but not in regions/; run "npm run synth" to update it`);
  return { dollarsAMonth: roundToCents(priced.dollarsAMonth), budgetDollarsAMonth: sync.budgetDollarsAMonth };
}

function toJson(cost: EnvironmentCost) {
  const { dollarsAMonth, groups, requestsPerSecond, notPriced, unknown } = cost;
  return {
    dollarsAMonth: roundToCents(dollarsAMonth),
    pricesRegion: PRICES_REGION,
    requestsPerSecond,
    groups: groups.map(({ group, dollarsAMonth: groupDollars, lines }) => ({
      group,
      dollarsAMonth: roundToCents(groupDollars),
      lines: lines.map((line) => ({
        what: line.what,
        quantity: line.quantity,
        dollarsEach: line.price.dollars,
        per: line.price.per,
        dollarsAMonth: roundToCents(monthlyCost(line)),
        assumed: line.assumed === true,
        recalled: line.price.recalled === true,
      })),
    })),
    notPriced,
    unknown,
  };
}

function* textLines(environment: string, cost: EnvironmentCost, sync: SyncCost | undefined) {
  yield `${environment}: $${formatDollars(cost.dollarsAMonth)} per month on demand, at an average of ${cost.requestsPerSecond} requests per second`;
  if (sync !== undefined) {
    const verdict = sync.dollarsAMonth > sync.budgetDollarsAMonth ? 'OVER' : 'within';
    yield `  $${formatDollars(sync.dollarsAMonth)} for Sync storage, ${verdict} its allowance of $${formatDollars(sync.budgetDollarsAMonth)}`;
    yield `  $${formatDollars(cost.dollarsAMonth - sync.dollarsAMonth)} for everything else`;
  }
  for (const { group, dollarsAMonth, lines } of cost.groups) {
    yield '';
    yield `${groupTitle(group).padEnd(LABEL_WIDTH)}${formatDollars(dollarsAMonth).padStart(DOLLARS_WIDTH)}`;
    for (const line of lines) {
      const label = `  ${formatQuantity(line)} ${line.what}`.padEnd(LABEL_WIDTH);
      yield `${label}${formatDollars(monthlyCost(line)).padStart(DOLLARS_WIDTH)}  ${formatUnitPrice(line)}`;
    }
  }
  yield '';
  yield `All prices are for ${PRICES_REGION}, regardless of the environment's regions. Most regions outside the US cost more.`;
  yield 'Not included:';
  for (const { type, count, reason } of cost.notPriced) yield `  ${count} x ${type}: ${reason}`;
  yield '  tax, support, discounts, and surplus CPU credits of t4g instances';
  for (const { type, count } of cost.unknown)
    yield `  NO PRICE IS KNOWN for ${count} x ${type}: excluded from the total`;
}

function formatUnitPrice({ price, assumed }: CostLine): string {
  const notes = [assumed === true ? 'assumed' : '', price.recalled === true ? 'price from memory' : ''];
  const noteText = notes.filter((note) => note !== '').join(', ');
  return `${price.dollars} $/${price.per}${noteText === '' ? '' : `  (${noteText})`}`;
}

function formatQuantity({ quantity, price: { per } }: CostLine): string {
  const formatted = quantity.toLocaleString('en-US', { maximumFractionDigits: quantity < 10 ? 2 : 0 });
  if (per === 'hour' || per === 'month') return `${formatted} x`;
  return per === 'million' ? `${formatted} million` : `${formatted} ${per.replace('-month', '')}`;
}

function formatDollars(dollars: number): string {
  return dollars.toLocaleString('en-US', { minimumFractionDigits: 2, maximumFractionDigits: 2 });
}

function roundToCents(dollars: number): number {
  return Math.round(dollars * 100) / 100;
}
