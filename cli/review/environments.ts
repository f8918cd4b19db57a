/**
 * Loads each environment that a change affects, for `picl-idp review`. The result has the stacks and the topology model
 * (instances, networks and IAM roles) from before and after the change.
 */

import { type BeforeAfter, environmentOf, filterByEnvironment } from '../guard/before-after.ts';
import { type ReleasesBeforeAfter, withDefaults } from '../plan/releases.ts';
import { readTopology, type Topology } from '../topology/model.ts';

export interface ReviewedEnvironment extends BeforeAfter {
  readonly name: string;
  /** False for `releases`, which is not a real environment but the group of stacks that build the shared AMIs. */
  readonly isEnvironment: boolean;
  readonly topologies: { readonly before: Topology; readonly after: Topology } | undefined;
  /** Why the topologies could not be read. An old commit's templates may have an unsupported structure. */
  readonly unread: string | undefined;
}

/** @param changedStackNames names of the stacks that differ. */
export function reviewedEnvironments(
  { before, after }: BeforeAfter,
  changedStackNames: readonly string[],
  releases: ReleasesBeforeAfter,
): readonly ReviewedEnvironment[] {
  const stacks = [...before, ...after].filter(({ name }) => changedStackNames.includes(name));
  return [...new Set(stacks.map(environmentOf))].map((name) => {
    const stackSets = filterByEnvironment({ before, after }, name);
    return {
      name,
      isEnvironment: stacks.some(({ environment }) => environment === name),
      ...stackSets,
      ...readTopologies(stackSets, releases),
    };
  });
}

function readTopologies(
  { before, after }: BeforeAfter,
  releases: ReleasesBeforeAfter,
): Pick<ReviewedEnvironment, 'topologies' | 'unread'> {
  try {
    const oldSide = { topology: readTopology(before), releases: releases.before };
    const newSide = { topology: readTopology(after), releases: releases.after };
    return {
      topologies: { before: withDefaults(oldSide, newSide), after: withDefaults(newSide, oldSide) },
      unread: undefined,
    };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return { topologies: undefined, unread: error.message };
  }
}
