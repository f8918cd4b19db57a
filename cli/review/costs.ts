/**
 * Builds the "Monthly cost" section of `npm run review`, which compares each environment's cost before and after a
 * change.
 */

import type { CostLine } from '../cost/lines.ts';
import { groupTitle, monthlyCost } from '../cost/lines.ts';
import { type EnvironmentCost, priceEnvironment } from '../cost/price-environment.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { ReviewedEnvironment } from './environments.ts';

interface CostItem {
  /** For example `webheads: 6 c7g.large -> 6 c7g.xlarge`. */
  readonly what: string;
  readonly before: number;
  readonly after: number;
}

export interface CostChange {
  readonly environment: string;
  /** Dollars per month. */
  readonly before: number;
  readonly after: number;
  /** Largest change first. */
  readonly items: readonly CostItem[];
  /** Why the estimate is missing or incomplete. */
  readonly unknown?: string;
}

/** Smaller differences (dollars per month) are ignored. */
const TOLERANCE_DOLLARS = 0.005;

export function costChanges(environments: readonly ReviewedEnvironment[]): readonly CostChange[] {
  return environments
    .filter(({ isEnvironment }) => isEnvironment)
    .flatMap((environment) => costChange(environment) ?? []);
}

function costChange({ name: environment, before, after }: ReviewedEnvironment): CostChange | undefined {
  try {
    const oldCost = price(before);
    // Use the same number of users on both sides. By default it is derived from the number of webheads (API
    // instances), but adding instances does not add traffic.
    const newCost = price(after, oldCost?.users);
    const items = costItems(oldCost, newCost);
    if (items.length === 0) return undefined;
    return {
      environment,
      before: oldCost?.dollarsAMonth ?? 0,
      after: newCost?.dollarsAMonth ?? 0,
      items,
      ...missingPriceNote(newCost),
    };
  } catch (error) {
    // An old commit's templates may have an unsupported structure.
    if (!(error instanceof Error)) throw error;
    return { environment, before: 0, after: 0, items: [], unknown: error.message };
  }
}

function price(stacks: readonly AssembledStack[], users?: number): EnvironmentCost | undefined {
  if (stacks.length === 0) return undefined;
  return priceEnvironment(stacks, users === undefined ? {} : { users });
}

function missingPriceNote(cost: EnvironmentCost | undefined): Pick<CostChange, 'unknown'> {
  const types = (cost?.unknown ?? []).map(({ type, count }) => `${count} x ${type}`);
  return types.length === 0 ? {} : { unknown: `no price is known for ${types.join(', ')}` };
}

function costItems(before: EnvironmentCost | undefined, after: EnvironmentCost | undefined): readonly CostItem[] {
  const linesOf = (cost: EnvironmentCost | undefined, group: string) =>
    cost?.groups.find((costGroup) => costGroup.group === group)?.lines ?? [];
  const groups = new Set([...(before?.groups ?? []), ...(after?.groups ?? [])].map(({ group }) => group));
  return [...groups]
    .flatMap((group): readonly CostItem[] => {
      const oldLines = linesOf(before, group);
      const newLines = linesOf(after, group);
      const hasEqualLine = (line: CostLine, others: readonly CostLine[]) =>
        others.some(
          (other) => other.what === line.what && Math.abs(monthlyCost(other) - monthlyCost(line)) < TOLERANCE_DOLLARS,
        );
      const removed = oldLines.filter((line) => !hasEqualLine(line, newLines));
      const added = newLines.filter((line) => !hasEqualLine(line, oldLines));
      if (removed.length + added.length === 0) return [];
      // The label shows only the most expensive line. The totals include all lines.
      const labelFor = (lines: readonly CostLine[]) =>
        lines
          .toSorted((left, right) => monthlyCost(right) - monthlyCost(left))
          .slice(0, 1)
          .map(amountText)
          .join('') || 'none';
      const sum = (lines: readonly CostLine[]) => lines.reduce((total, line) => total + monthlyCost(line), 0);
      return [
        {
          what: `${groupTitle(group)}: ${labelFor(removed)} -> ${labelFor(added)}`,
          before: sum(removed),
          after: sum(added),
        },
      ];
    })
    .sort((left, right) => Math.abs(right.after - right.before) - Math.abs(left.after - left.before));
}

function amountText({ what, quantity, price: { per } }: CostLine): string {
  const formatted = quantity.toLocaleString('en-US', { maximumFractionDigits: quantity < 10 ? 2 : 0 });
  if (per === 'IOPS-month') return `${formatted} extra IOPS for volumes`;
  if (per === 'MBps-month') return `${formatted} MB/s of extra throughput for volumes`;
  if (per === 'million') return `${formatted} million ${what}`;
  return per.startsWith('GB') ? `${formatted} GB of ${what}` : `${formatted} ${what}`;
}
