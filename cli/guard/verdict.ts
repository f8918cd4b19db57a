/** Decides whether a comparison passes the guard, for `picl-idp guard` and `picl-idp deploy`. */

import type { Changes, Loss } from './changes.ts';
import type { Comparison } from './compare.ts';
import type { Refusal } from './refusal.ts';

/** These fields appear in `--json` output. */
export interface Verdict extends Changes {
  /** Losses of data that were not accepted. */
  readonly refused: readonly Loss[];
  /** Rejected or breaking changes that were not accepted. */
  readonly refusedByAws: readonly Refusal[];
  readonly acceptedRefusals: readonly Refusal[];
  /** Environments that were not compared, because the change declares them never deployed. */
  readonly neverDeployed: readonly string[];
}

/** @param accept the names given with `--accept`, in addition to those that the comparison accepts. */
export function judge({ changes, refusals, accepted }: Comparison, accept: readonly string[]): Verdict {
  const acceptedNames = new Set([...accept, ...accepted.resources]);
  return {
    ...changes,
    refused: changes.losses.filter(({ lost, resource }) => lost !== undefined && !acceptedNames.has(resource)),
    refusedByAws: refusals.filter(({ resource }) => !acceptedNames.has(resource)),
    acceptedRefusals: refusals.filter(({ resource }) => acceptedNames.has(resource)),
    neverDeployed: accepted.neverDeployed,
  };
}

export function isPassing({ refused, refusedByAws }: Verdict): boolean {
  return refused.length + refusedByAws.length === 0;
}

/** Lists the names that need acceptance, whether or not they have it. */
export function flaggedNames({ changes, refusals }: Comparison): readonly string[] {
  const dataLosses = changes.losses.filter(({ lost }) => lost !== undefined);
  return [...dataLosses, ...refusals].map(({ resource }) => resource);
}
