/** Builds the planner's input, which says what a deploy must do, from the account's state and the sources. */

import type { Environment } from '../../regions/schema.ts';
import type { AccountSetup } from '../account-setup/setup.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import type { Comparison } from '../guard/compare.ts';
import { releasesAt, releasesInWorkingTree } from '../plan/releases.ts';
import type { PlanInput, SetupNeeds } from '../plan/step.ts';
import { refusalsIn } from '../review/refused.ts';
import type { AccountState } from './account-state.ts';
import { printedCdkOptions } from './cdk-options.ts';
import { comparable } from './compare-deployed.ts';
import type { Context } from './context.ts';
import { isDeployed, readsStaleOutputs } from './deployed-stacks.ts';
import { haveSameRelease } from './fingerprint.ts';
import { haveSameImages } from './record.ts';
import type { Sources } from './sources.ts';
import type { StoreSurvey } from './store-state.ts';
import type { SyncSurvey } from './sync-state.ts';

/** What has already been found out about the account. */
interface Findings {
  /** The state of its IAM policies and CDK bootstrap. */
  readonly setup: AccountSetup;
  /** The differences between the deployed templates and the new ones. */
  readonly comparison: Comparison;
  readonly accountsStore: StoreSurvey;
  readonly syncStorage: SyncSurvey;
}

export async function buildPlanInput(
  { environment, options }: Context,
  { deployed, record }: AccountState,
  sources: Sources,
  { setup, comparison, accountsStore, syncStorage }: Findings,
): Promise<PlanInput> {
  const { name } = environment;
  const { isFirstDeploy } = accountsStore;
  // In the deploy record, `current` is the last finished deploy, and `rollout` is an unfinished one.
  const { current, rollout, logSetup } = record.value;
  const hasUnfinishedRollout = rollout !== undefined;

  // With `images: 'built'`, CloudFormation builds the AMIs during the deploy. Otherwise `sources.bakes` lists the AMIs
  // to build beforehand.
  const usesBuiltImages = environment.images === 'built';
  // The planner looks up what each AMI contains, such as its version of Cassandra. The working tree describes only AMIs
  // that were built beforehand, so those that CloudFormation has built are looked up in the deployed commit.
  const lookUpInWorkingTree = releasesInWorkingTree('.');
  const commitOfBuiltImages = usesBuiltImages ? current?.commit : undefined;

  // A stack needs a deploy if it differs from the deployed one, or if it must read the outputs of a recreated stack
  // again. In the second case, the CDK CLI would skip it without `--force`.
  const stacksToDeploy = sources.stacks.filter(
    (stack) => !isDeployed(stack, deployed) || readsStaleOutputs(stack.name, deployed, hasUnfinishedRollout),
  );
  const deploysUnchangedStack = stacksToDeploy.some((stack) => isDeployed(stack, deployed));

  // Replicas of secrets are checked only if they may be new, so that an old replication problem cannot block a release.
  const checkReplicas = hasUnfinishedRollout || stacksToDeploy.some(({ layer }) => layer === 'secrets');
  // A release that is missing from the record, for example after a plain `cdk deploy`, has had no smoke test.
  const runsUnrecordedRelease = !haveSameRelease(current?.stacks ?? [], deployed);
  // On a first deploy, the OpenSearch domain may be new and empty, whatever the record says.
  const appliedLogSetup = isFirstDeploy ? undefined : logSetup;
  // `upload` makes the plan print `deploy-policy --upload` for this environment, if the IAM policies need an update.
  const setupNeeds: SetupNeeds = { ...setup, upload: { environment: name } };

  return {
    name,
    before: deployed.map(comparable),
    after: sources.stacks.map(comparable),
    changed: stacksToDeploy,
    // The changes to this environment that the comparison has found unsafe or impossible.
    refusals: refusalsIn(name, comparison),
    setup: setupNeeds,
    bakes: sources.bakes,
    buildsImages: usesBuiltImages && !isFirstDeploy && !haveSameImages(deployed, sources.stacks),
    isFirstDeploy,
    isUnverified: hasUnfinishedRollout || runsUnrecordedRelease,
    needsKeys: await needsKeysInit(environment, { checkReplicas }),
    needsLogsInit: sources.logSetup?.hash !== appliedLogSetup?.hash,
    newStores: accountsStore.newStores,
    migrations: accountsStore.migrations,
    syncNodesToInit: syncStorage.syncNodesToInit,
    syncNodesToMigrate: syncStorage.syncNodesToMigrate,
    releases: {
      before: commitOfBuiltImages ? releasesAt(commitOfBuiltImages, '.') : lookUpInWorkingTree,
      after: lookUpInWorkingTree,
    },
    // The commit of the `before` stacks.
    base: current?.commit,
    cdkOptions: printedCdkOptions({ assembly: options.assembly, force: deploysUnchangedStack }),
  };
}

/** Whether a secret has no value yet or, with `checkReplicas`, is not in sync in one of its other regions. */
async function needsKeysInit(
  environment: Environment,
  { checkReplicas }: { readonly checkReplicas: boolean },
): Promise<boolean> {
  using cleanup = new DisposableStack();
  const secretStore = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  for (const secret of declaredSecrets(environment)) {
    const secretState = await secretStore.stateOf(secret);
    if (secretState?.currentVersion === undefined) return true;
    if (!checkReplicas) continue;
    const replicas = await secretStore.replicasOf(secret);
    if (replicas.some(({ state }) => state !== 'in-sync')) return true;
  }
  return false;
}
