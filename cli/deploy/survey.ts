/** Compares the account with the sources, and plans the deploy from the differences. It changes nothing. */

import type { Environment } from '../../regions/schema.ts';
import { type AccountSetup, readAccountSetup } from '../account-setup/setup.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import { parseAccepted } from '../guard/accepted.ts';
import { type Comparison, compareStacks, withReleaseRefusals } from '../guard/compare.ts';
import { asSnapshot } from '../guard/snapshot.ts';
import { supportsTwoNodes } from '../guard/sync-node.ts';
import { planDeploy } from '../plan/plan.ts';
import { releasesAt, releasesInWorkingTree } from '../plan/releases.ts';
import { followUp, type PlanInput, type Step } from '../plan/step.ts';
import { refusalsIn } from '../review/refused.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { AccountState } from './account-state.ts';
import { archiveOfDeployed } from './archive.ts';
import type { Context } from './context.ts';
import { asReturnedByAws, isDeployed, isUnusable, readStacks, readsStaleOutputs } from './deployed-stacks.ts';
import { requireTags } from './environment-stacks.ts';
import { haveSameRelease } from './fingerprint.ts';
import {
  type Archive,
  type DeployRecord,
  haveSameImages,
  isReplacingRelease,
  type SyncNodeStates,
  serviceImagesOf,
} from './record.ts';
import type { SchemaState } from './schema.ts';
import { type Downgrade, findDowngrade, type SourceVersion } from './source-version.ts';
import type { Sources } from './sources.ts';
import { printedCdkOptions } from './stack-operations.ts';
import { type StoreSurvey, surveyStore } from './store-state.ts';
import { type SyncSurvey, schemasOf, surveySync } from './sync-state.ts';

export interface Survey extends AccountState {
  readonly sources: Sources;
  /** The state of the account's IAM policies and CDK bootstrap. */
  readonly setup: AccountSetup;
  /** What the new templates would delete or replace, and which of their changes AWS would reject. */
  readonly comparison: Comparison;
  /** The schema of the accounts store, before any migration. */
  readonly schema: SchemaState;
  readonly syncNodes: SyncNodeStates;
  /** The release that a rollback would restore. Undefined unless a running release is being replaced. */
  readonly rollbackTarget: Archive | undefined;
  /** Set if the sources are, or may be, older than the deployed ones. */
  readonly downgrade: Downgrade | undefined;
  readonly planInput: PlanInput;
  readonly steps: readonly Step[];
}

export async function surveyAccount(context: Context, state: AccountState, sources: Sources): Promise<Survey> {
  const { stacks, pipelineStacks, allStacks } = sources;
  requireTags(state, stacks);
  const setup = await readAccountSetup([...stacks, ...pipelineStacks], allStacks);
  const comparison = await compareWithDeployed(state, sources);
  const store = await surveyStore(context, state, stacks);
  const sync = await surveySync(context, state, stacks);
  const planInput = await buildPlanInput(context, state, sources, { setup, comparison, store, sync });
  const rollbackTarget = findRollbackTarget(state, sources, store, sync);

  const steps = [...planDeploy(planInput)];
  if (store.defersPrivileges) {
    const advice = `run npx picl-idp cluster migrate ${planInput.name} once MySQL is up`;
    steps.push(followUp('apply the MySQL privileges', advice));
  }

  const deployedSources = newestDeployedSources(state);
  const changesStacks = planInput.changed.length > 0;
  const downgrade = deployedSources && changesStacks ? findDowngrade(deployedSources, sources, '.') : undefined;
  return {
    ...state,
    sources,
    setup,
    comparison,
    schema: store.schema,
    syncNodes: sync.syncNodes,
    rollbackTarget,
    downgrade,
    planInput,
    steps,
  };
}

interface Findings extends Pick<Survey, 'setup' | 'comparison'> {
  readonly store: StoreSurvey;
  readonly sync: SyncSurvey;
}

async function buildPlanInput(
  { environment, options }: Context,
  { deployed, record }: AccountState,
  sources: Sources,
  { setup, comparison, store, sync }: Findings,
): Promise<PlanInput> {
  const { name } = environment;
  const { current, rollout, logSetup } = record.value;
  const { stacks } = sources;
  const { isFirstDeploy } = store;
  const hasUnfinishedRollout = rollout !== undefined;
  // With `images: 'built'`, CloudFormation builds the AMIs during the deploy. Otherwise they are baked beforehand.
  const stacksBuildImages = environment.images === 'built';
  // The planner uses this to look up the Cassandra version in each AMI, so that it can recognize an upgrade.
  const cassandraVersionLookup = releasesInWorkingTree('.');
  // That lookup knows only baked AMIs. If the stacks have built the deployed ones, those contain the deployed commit.
  const commitOfBuiltImages = stacksBuildImages ? current?.commit : undefined;

  const changed = stacks.filter(
    (stack) => !isDeployed(stack, deployed) || readsStaleOutputs(stack.name, deployed, hasUnfinishedRollout),
  );
  // Replicas of secrets count only if they may be new, because an old replication problem must not block a release.
  const checkReplicas = hasUnfinishedRollout || changed.some(({ layer }) => layer === 'secrets');
  // A release that is missing from the record, for example after a plain `cdk deploy`, has had no smoke test.
  const runsUnrecordedRelease = !haveSameRelease(current?.stacks ?? [], deployed);
  // On a first deploy, the OpenSearch domain may be new and empty, whatever the record says.
  const appliedLogSetup = isFirstDeploy ? undefined : logSetup;

  return {
    name,
    before: deployed.map(comparable),
    after: stacks.map(comparable),
    changed,
    refusals: refusalsIn(name, comparison),
    setup: { ...setup, upload: { environment: name } },
    bakes: sources.bakes,
    buildsImages: stacksBuildImages && !isFirstDeploy && !haveSameImages(deployed, stacks),
    isFirstDeploy,
    isUnverified: hasUnfinishedRollout || runsUnrecordedRelease,
    needsKeys: await needsKeysInit(environment, { checkReplicas }),
    needsLogsInit: sources.logSetup?.hash !== appliedLogSetup?.hash,
    newStores: store.newStores,
    migrations: store.migrations,
    syncNodesToInit: sync.syncNodesToInit,
    syncNodesToMigrate: sync.syncNodesToMigrate,
    releases: {
      before: commitOfBuiltImages ? releasesAt(commitOfBuiltImages, '.') : cassandraVersionLookup,
      after: cassandraVersionLookup,
    },
    base: current?.commit,
    cdkOptions: printedCdkOptions({
      assembly: options.assembly,
      force: changed.some((stack) => isDeployed(stack, deployed)),
    }),
  };
}

function findRollbackTarget(
  { deployed, record }: AccountState,
  sources: Sources,
  store: StoreSurvey,
  sync: SyncSurvey,
): Archive | undefined {
  const { current, previous, rollout } = record.value;
  // An unfinished rollout keeps its target, because the deployed stacks may be a mix of two releases by now.
  if (isReplacingRelease(rollout)) return rollout.from;
  const replacesRelease = !store.isFirstDeploy && !haveSameRelease(deployed, sources.stacks);
  if (!replacesRelease) return undefined;
  const releaseOfSources: Archive = {
    schema: sources.schema,
    supportsTwoNodes: sources.supportsTwoNodes,
    stacks: sources.stacks,
  };
  return archiveOfDeployed(deployed, {
    knownReleases: [current, previous, releaseOfSources],
    schemasInUse: [store.schema, ...schemasOf(sync.syncNodes)],
  });
}

/** Returns the version that the sources are compared with, to detect a downgrade. */
function newestDeployedSources({ record }: AccountState): SourceVersion | undefined {
  const { current, rollout } = record.value;
  const isRollingBack = rollout?.rollbackCause !== undefined;
  if (isRollingBack) return current;
  // The sources of an unfinished rollout may already run in some stacks.
  return rollout?.sources ?? current;
}

/** Runs the comparison of `npm run guard`, against the deployed templates instead of those of a base commit. */
async function compareWithDeployed({ deployed, record }: AccountState, sources: Sources): Promise<Comparison> {
  const before = [...deployed];
  for (const { name, region } of sources.pipelineStacks) {
    const pipelines = await readStacks(region, (candidate) => candidate === name);
    before.push(...pipelines.filter(({ status }) => !isUnusable(status)));
  }
  const resources = newlyAcceptedResources(record.value, sources);
  const stackSets = {
    before: before.map(comparable),
    after: [...sources.stacks, ...sources.pipelineStacks].map(comparable),
    operatorSettings: { before: record.value.logSetup?.settings, after: sources.logSetup?.settings ?? {} },
  };
  // The file's `never-deployed` lines are ignored, because the account itself shows what is deployed.
  const comparison = compareStacks(stackSets, { resources, neverDeployed: [] });
  // The compared templates have masked image names, so the result for the real ones applies to all of them.
  const isSupported = runsTwoNodeRelease(deployed, record.value, sources);
  return withReleaseRefusals(comparison, { before: () => isSupported, after: () => sources.supportsTwoNodes === true });
}

/** An image that neither the record nor the sources name has an unknown release. */
function runsTwoNodeRelease(
  deployed: readonly AssembledStack[],
  { current, previous, rollout }: DeployRecord,
  sources: Sources,
): boolean {
  const images = [current, previous, rollout?.from, sources].flatMap((release) =>
    release?.supportsTwoNodes ? serviceImagesOf(release.stacks) : [],
  );
  return supportsTwoNodes(deployed, (image) => images.includes(image));
}

/** Returns the resources in the lines that were added to `regions/accepted-changes.txt` since the last deploy. */
function newlyAcceptedResources(record: DeployRecord, sources: Sources): readonly string[] {
  const textAtLastDeploy = record.acceptedChanges;
  // Without the earlier text, no line is known to be new.
  if (textAtLastDeploy === undefined) return [];
  return parseAccepted(textAtLastDeploy, sources.acceptedChanges).resources;
}

/** Removes the differences that do not matter: content hashes, and characters that CloudFormation does not return. */
function comparable(stack: AssembledStack): AssembledStack {
  return asSnapshot(asReturnedByAws(stack));
}

/** Whether a secret has no value yet or, with `checkReplicas`, is not in sync in one of its other regions. */
async function needsKeysInit(
  environment: Environment,
  { checkReplicas }: { readonly checkReplicas: boolean },
): Promise<boolean> {
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  for (const secret of declaredSecrets(environment)) {
    if ((await store.stateOf(secret))?.currentVersion === undefined) return true;
    if (checkReplicas && (await store.replicasOf(secret)).some(({ state }) => state !== 'in-sync')) return true;
  }
  return false;
}
