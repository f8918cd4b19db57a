/** Assembles the sections of the `npm run review` report. The `Review` type is also the command's `--json` output. */

import { isDeepStrictEqual } from 'node:util';
import { keyOf } from '../assembly.ts';
import {
  type BeforeAfter,
  environmentOf,
  filterByEnvironment,
  pairResources,
  RELEASES,
} from '../guard/before-after.ts';
import { type Comparison, compareStacks } from '../guard/compare.ts';
import { isBlocking } from '../guard/refusal.ts';
import type { ReleaseLag } from '../images/release-lag.ts';
import { type DeployRisk, findDeployRisks } from './conditions.ts';
import { type ConnectionChange, connectionChanges } from './connections.ts';
import { type CostChange, costChanges } from './costs.ts';
import { deploySteps } from './deploy-steps.ts';
import { differences } from './differences.ts';
import { type ReviewedEnvironment, reviewedEnvironments } from './environments.ts';
import { imagesIn, needsBake } from './images.ts';
import { type InstanceChange, instanceChanges } from './instances.ts';
import { type LossLine, lossLines } from './losses.ts';
import { hasOpenSearchSetupChange } from './operator-steps.ts';
import { type OtherChange, otherChanges } from './others.ts';
import { type PermissionChange, permissionChanges } from './permissions.ts';
import { type DeployStep, pinSteps, REBAKE_STEP } from './recorded-images.ts';
import { type RefusedLine, refusalsIn, refusedLines } from './refused.ts';
import { newMigrations } from './releases.ts';
import { type SettingChange, settingChanges } from './settings.ts';
import { withoutRepeatedSetup } from './setup-steps.ts';
import type { CodeChanges, SourceChanges } from './sources.ts';

/** How changed application code reaches each environment. */
export interface CodeRollout extends CodeChanges {
  /** Environments whose deploy bakes (builds) new AMIs. */
  readonly baked: readonly string[];
  /** Environments without images. Their first bake includes the changes. */
  readonly unbaked: readonly string[];
  /**
   * Environments that run prebuilt AMIs from `regions/recorded-images.json`. `needsBake` is false once those AMIs
   * include the changes.
   */
  readonly recorded: readonly ({ readonly environment: string; readonly needsBake: boolean } & Partial<ReleaseLag>)[];
}

export interface DeployPlan {
  readonly environment: string;
  /** Whether the change must be revised, because it is rejected in any deploy order. */
  readonly isRefused: boolean;
  /** Steps for the deployable part of the change. Empty if that part cannot be determined. */
  readonly steps: readonly DeployStep[];
}

export interface Review {
  /** Whether any stack changed, as opposed to only application code. */
  readonly isOfTemplates: boolean;
  /** The base commit. */
  readonly base: string;
  /** Environments that the change declares never deployed, and that are therefore described as new. */
  readonly neverDeployed: readonly string[];
  readonly refused: readonly RefusedLine[];
  /** Changes that may fail, depending on timing or account state. */
  readonly conditions: readonly DeployRisk[];
  readonly losses: readonly LossLine[];
  readonly machines: readonly InstanceChange[];
  /** Undefined if neither the application code nor the image build steps changed. */
  readonly programs: CodeRollout | undefined;
  readonly settings: readonly SettingChange[];
  readonly connections: readonly ConnectionChange[];
  readonly permissions: readonly PermissionChange[];
  readonly others: readonly OtherChange[];
  readonly costs: readonly CostChange[];
  readonly deploy: readonly DeployPlan[];
  /** Environments whose base templates could not be parsed, so that some sections are incomplete. */
  readonly unread: readonly { readonly environment: string; readonly reason: string }[];
}

/** @param comparison the comparison against the commit `base`. */
export function reviewChange(base: string, comparison: Comparison, sources: SourceChanges): Review {
  // Except for `refused`, every section describes the change without its rejected parts.
  const withoutRejected = withoutRefused(comparison);
  const deployable = withoutRejected ?? comparison;
  const allStacks = [...deployable.before, ...deployable.after];
  const programs = describeCodeChange(comparison, sources);
  const changedStackNames = comparison.changes.stacks.map(({ stack }) => stack);
  // If the code changed, review every stack: default settings may differ even though no template does.
  const reviewedStackNames = programs === undefined ? changedStackNames : allStacks.map(({ name }) => name);
  const environments = reviewedEnvironments(deployable, reviewedStackNames, sources.releases);
  const bakingEnvironments = programs?.baked ?? [];
  const changedEnvironments = allStacks.filter(({ name }) => changedStackNames.includes(name)).map(environmentOf);
  const machines = instanceChanges(environments, allStacks);
  const withOpenSearchChanges = environmentNames(deployable).filter((name) =>
    hasOpenSearchSetupChange(filterByEnvironment(deployable, name).after, sources),
  );
  const awaitingBake = (programs?.recorded ?? [])
    .filter(({ needsBake }) => needsBake)
    .map(({ environment }) => environment);
  // Release stacks come first, because environments may need the images that they bake.
  const names = new Set([
    ...changedEnvironments.filter((name) => name === RELEASES),
    ...changedEnvironments,
    ...bakingEnvironments,
    ...awaitingBake,
    ...withOpenSearchChanges,
  ]);
  const plans = [...names].map((name): DeployPlan => {
    const isRefused = refusalsIn(name, comparison).some(isBlocking);
    const canPlanSteps = !isRefused || withoutRejected !== undefined;
    const migrations = newMigrations(filterByEnvironment(deployable, name), sources.releases);
    const context = {
      comparison: deployable,
      machines,
      sources,
      bakesImages: bakingEnvironments.includes(name),
      migrations,
      base,
    };
    const steps = awaitingBake.includes(name)
      ? [REBAKE_STEP, ...deploySteps(name, context)]
      : [...deploySteps(name, context), ...pinSteps(sources.recorded.get(name))];
    return { environment: name, isRefused, steps: canPlanSteps ? steps : [] };
  });
  return {
    isOfTemplates: changedStackNames.length > 0,
    base,
    neverDeployed: comparison.accepted.neverDeployed,
    refused: refusedLines(comparison),
    conditions: findDeployRisks(deployable, environments),
    losses: lossLines(deployable),
    machines,
    programs,
    settings: settingChanges(environments, allStacks),
    connections: connectionChanges(environments),
    permissions: permissionChanges(environments, allStacks),
    others: [...operatorSettingChanges(sources), ...otherChanges(deployable, environments)],
    costs: costChanges(environments),
    deploy: withoutRepeatedSetup(plans),
    unread: environments.flatMap(parseFailures),
  };
}

function environmentNames({ after }: BeforeAfter): readonly string[] {
  return [...new Set(after.flatMap(({ environment }) => environment ?? []))];
}

function operatorSettingChanges({ operatorSettings: { before, after } }: SourceChanges): readonly OtherChange[] {
  return Object.entries(after).flatMap(([where, settings]) =>
    differences(before?.[where] ?? settings, settings).map(({ path, values }) => ({
      what: 'OpenSearch, by `logs init`',
      change: `${path} ${values}`,
      where,
    })),
  );
}

function parseFailures({ name, unread }: ReviewedEnvironment): Review['unread'] {
  return unread === undefined ? [] : [{ environment: name, reason: unread }];
}

/**
 * Whether an image's build steps or parent image changed. Compares contents, because snapshots mask the hashes in
 * names.
 */
function hasRecipeChanges(stackSets: BeforeAfter): boolean {
  return pairResources(stackSets, 'AWS::ImageBuilder::Component', 'AWS::ImageBuilder::ImageRecipe').some(
    ({ old, now }) =>
      ['Data', 'ParentImage', 'Components', 'BlockDeviceMappings'].some(
        (property) => !isDeepStrictEqual(old[property], now[property]),
      ),
  );
}

function describeCodeChange(
  comparison: Comparison,
  { programs, lags, recorded }: SourceChanges,
): CodeRollout | undefined {
  const stacksOf = (name: string) => filterByEnvironment(comparison, name).after;
  const isRecorded = (name: string) => imagesIn(stacksOf(name)).some((image) => image.startsWith('ami-'));
  const hasChangedRecipes = (name: string) =>
    hasRecipeChanges(filterByEnvironment(comparison, isRecorded(name) ? RELEASES : name));
  const hasChangedCode = programs.files + programs.packages.length > 0;
  const affected = environmentNames(comparison).filter((name) => hasChangedCode || hasChangedRecipes(name));
  if (affected.length === 0) return undefined;
  const unbaked = affected.filter((name) => needsBake(stacksOf(name)));
  return {
    ...programs,
    baked: affected.filter((name) => !isRecorded(name)),
    unbaked,
    recorded: affected
      .filter((name) => isRecorded(name) && !unbaked.includes(name))
      .map((environment) => ({
        environment,
        needsBake: recorded.get(environment)?.isCurrent === false,
        ...lags.get(environment),
      })),
  };
}

/**
 * Restores each resource that has a blocking finding to its base version, then compares the stacks again.
 * @returns undefined if a finding cannot be reverted that way, for example because it concerns an entire stack.
 */
function withoutRefused(comparison: Comparison): Comparison | undefined {
  const { before, after, refusals, abandoned, accepted } = comparison;
  const refused = new Set(refusals.filter(isBlocking).map(({ resource }) => resource));
  if (refused.size === 0) return comparison;
  const restored = pairResources(comparison).filter((pair) => refused.has(keyOf(pair)));
  if (restored.length < refused.size) return undefined;
  const revertedStacks = after.map((stack) => {
    const baseResources = restored
      .filter((pair) => pair.stack === stack)
      .map(({ id, former }) => [id, former] as const);
    if (baseResources.length === 0) return stack;
    const resources = { ...stack.template.Resources, ...Object.fromEntries(baseResources) };
    return { ...stack, template: { ...stack.template, Resources: resources } };
  });
  return compareStacks({ before: [...before, ...abandoned], after: revertedStacks }, accepted);
}
