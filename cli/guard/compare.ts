/** Compares the working tree's stacks with a base commit's snapshots, for `npm run guard` and `npm run review`. */

import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { synthesizeNow } from '../topology/synthesize-now.ts';
import { type Accepted, NOTHING_ACCEPTED, readAccepted, supersededDeclaration } from './accepted.ts';
import { findBase, readBase } from './base.ts';
import { type BeforeAfter, environmentOf, filterByEnvironment, isSameStack, stacksBefore } from './before-after.ts';
import { refusedCassandraChanges } from './cassandra-nodes.ts';
import { type Changes, compareTemplates, type StackSummary, type Templates } from './changes.ts';
import { refusedExports } from './exports-in-use.ts';
import { refusedProperties } from './immutable-properties.ts';
import { refusedNames } from './name-conflicts.ts';
import type { Refusal } from './refusal.ts';
import { asSnapshot, type Snapshots } from './snapshot.ts';
import { requireFreshSnapshots } from './stale-base.ts';
import { dataLostWith } from './stateful.ts';

export interface Comparison extends BeforeAfter {
  readonly changes: Changes;
  readonly refusals: readonly Refusal[];
  /**
   * Stacks left in an environment's previous account. They are excluded from `before`, because no deploy updates them.
   */
  readonly abandoned: readonly AssembledStack[];
  /** The accepted changes. `before` excludes environments declared `never-deployed`. */
  readonly accepted: Accepted;
}

export interface CommitComparison {
  /** The commit's hash. */
  readonly base: string;
  readonly snapshots: Snapshots;
  readonly comparison: Comparison;
}

/**
 * @param wanted the base revision, if the user gave one.
 * @throws BaseRefused if there is no usable base.
 * @throws SynthesisFailed if the working tree does not synthesize.
 */
export function compareWithCommit(wanted: string | undefined, folder: string): CommitComparison {
  const base = findBase(wanted, folder);
  const snapshots = readBase(base, folder);
  const accepted = readAccepted(base, folder);
  const after = synthesizeNow().map(asSnapshot);
  requireFreshSnapshots(base, snapshots, folder);
  const before = stacksBefore(snapshots.templates, after, snapshots.stackSettings);
  // An environment that an unpushed commit declared `never-deployed` may have been deployed since, while the default
  // base is still older than that commit. Compare such an environment with the declaring commit, so that later changes
  // are still checked.
  const declared = wanted === undefined ? supersededDeclaration(base, folder) : undefined;
  if (declared === undefined) return { base, snapshots, comparison: compareStacks({ before, after }, accepted) };
  const later = readBase(declared, folder);
  requireFreshSnapshots(declared, later, folder);
  const isDeclared = (stack: AssembledStack) => accepted.neverDeployed.includes(environmentOf(stack));
  const mixed = [
    ...before.filter((stack) => !isDeclared(stack)),
    ...stacksBefore(later.templates, after, later.stackSettings).filter(isDeclared),
  ];
  return { base, snapshots, comparison: compareStacks({ before: mixed, after }, { ...accepted, neverDeployed: [] }) };
}

export function compareStacks({ before, after }: BeforeAfter, accepted: Accepted = NOTHING_ACCEPTED): Comparison {
  const deployed = before.filter((stack) => !accepted.neverDeployed.includes(environmentOf(stack)));
  const accounts = new Map(after.map((stack) => [environmentOf(stack), stack.account]));
  const abandoned = deployed.filter((stack) => (accounts.get(environmentOf(stack)) ?? stack.account) !== stack.account);
  const stackSets = { before: deployed.filter((stack) => !abandoned.includes(stack)), after };
  const { losses, stacks } = compareTemplates(templatesOf(stackSets.before), templatesOf(after));
  const changes = { losses, stacks: [...stacks, ...changedOutsideResources(stackSets, stacks)] };
  const refusals = [
    ...abandoned.flatMap((stack) => refusedMove(stack, accounts.get(environmentOf(stack)) ?? '')),
    ...(stacks.length === 0 ? [] : findRefusals(stackSets, changes)),
  ].map(
    (refusal): Refusal => (accepted.resources.includes(refusal.resource) ? { ...refusal, isAccepted: true } : refusal),
  );
  return { ...stackSets, changes, refusals, abandoned, accepted };
}

function findRefusals(stackSets: BeforeAfter, { losses }: Changes): readonly Refusal[] {
  const environments = [...new Set(stackSets.before.map(environmentOf))];
  return [
    ...refusedProperties(stackSets),
    ...refusedNames(stackSets, losses),
    ...refusedExports(stackSets, losses),
    ...environments.flatMap((name) => refusedCassandraChanges(filterByEnvironment(stackSets, name))),
  ];
}

/** Rejects moving a stack to another account, unless the stack is stateless. */
function refusedMove(stack: AssembledStack, account: string): readonly Refusal[] {
  if (resourcesOf([stack]).every(({ resource }) => dataLostWith(resource.Type) === undefined)) return [];
  return [
    {
      resource: stack.name,
      what: `moves from account ${stack.account} to ${account}`,
      why: 'A deploy creates an empty stack in the new account; the data stays in the old one.',
      way: [`Leave the account at ${stack.account}, and add an environment for the new one.`],
      isBreaking: true,
    },
  ];
}

/**
 * Lists the stacks that need a deploy although the CDK's diff is empty, for example because only their stack tags
 * differ.
 */
function changedOutsideResources(
  { before, after }: BeforeAfter,
  known: readonly StackSummary[],
): readonly StackSummary[] {
  const old = new Map(before.map((stack) => [stack.name, stack]));
  return after
    .filter((stack) => !known.some((one) => one.stack === stack.name) && !isSameStack(old.get(stack.name), stack))
    .map(({ name }) => ({ stack: name, state: 'changed', added: 0, changed: 0, replaced: 0, removed: 0 }));
}

function templatesOf(stacks: readonly AssembledStack[]): Templates {
  return new Map(stacks.map(({ name, template }) => [name, template]));
}
