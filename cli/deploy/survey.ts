/** Compares the account with the sources, and gives the planner its input. It changes nothing. */

import type { Environment } from '../../regions/schema.ts';
import { type AccountSetup, readAccountSetup } from '../account-setup/setup.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import { parseAccepted } from '../guard/accepted.ts';
import { type Comparison, compareStacks } from '../guard/compare.ts';
import { asSnapshot } from '../guard/snapshot.ts';
import { planDeploy, servingRegionsIn } from '../plan/plan.ts';
import { releasesAt, releasesInWorkingTree } from '../plan/releases.ts';
import { followUp, type PlanInput, type Step } from '../plan/step.ts';
import { storesIn } from '../plan/store-steps.ts';
import { refusalsIn } from '../review/refused.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { deployPolicyFile } from '../topology/stores.ts';
import { type AccountState, observeSchema, recordedSchema } from './account-state.ts';
import { archiveDeployed, fingerprintOf, inferSchemaVersion } from './archive.ts';
import { type Context, DeployRefused } from './context.ts';
import { asReturnedByAws, isDeployed, isUnusable, readStacks, readsStaleOutputs } from './deployed-stacks.ts';
import { requireTags } from './environment-stacks.ts';
import { type Archive, haveSameImages } from './record.ts';
import { isMigrated, pendingMigrations, type SchemaState } from './schema.ts';
import { findRegression, type Regression } from './source-version.ts';
import type { Sources } from './sources.ts';
import { surveySync } from './sync-state.ts';

export interface Survey extends AccountState {
  readonly sources: Sources;
  readonly setup: AccountSetup;
  readonly comparison: Comparison;
  readonly schema: SchemaState;
  readonly syncSchema: SchemaState;
  /** The release that a rollback would restore. */
  readonly from: Archive | undefined;
  /** Set if this deploy may go back to older sources. */
  readonly regression: Regression | undefined;
  readonly input: PlanInput;
  readonly steps: readonly Step[];
}

type StoreSurvey = Pick<Survey, 'schema'> &
  Pick<PlanInput, 'isFirstDeploy' | 'newStores' | 'migrations'> & { readonly defersPrivileges?: boolean };

export async function surveyAccount(context: Context, state: AccountState, sources: Sources): Promise<Survey> {
  const { name, account, images } = context.environment;
  const { deployed } = state;
  const { current, previous, rollout, logSetup } = state.record.value;
  const { stacks, pipelineStacks, allStacks } = sources;
  requireTags(state, stacks);
  const setup = await readAccountSetup([...stacks, ...pipelineStacks], allStacks);
  const comparison = await compareWithDeployed(state, sources);
  const { schema, defersPrivileges, ...storeNeeds } = await surveyStore(context, state, sources);
  const { syncSchema, ...syncNeeds } = await surveySync(context, state, stacks);
  const releases = releasesInWorkingTree('.');
  const changed = stacks.filter(
    (stack) => !isDeployed(stack, deployed) || readsStaleOutputs(stack.name, deployed, rollout !== undefined),
  );
  const input: PlanInput = {
    ...storeNeeds,
    ...syncNeeds,
    name,
    before: deployed.map(comparable),
    after: stacks.map(comparable),
    changed,
    refusals: refusalsIn(name, comparison),
    setup: { ...setup, policyFile: deployPolicyFile(account, allStacks) },
    bakes: sources.bakes,
    buildsImages: images === 'built' && !storeNeeds.isFirstDeploy && !haveSameImages(deployed, stacks),
    isUnverified: rollout !== undefined || fingerprintOf(current?.stacks ?? []) !== fingerprintOf(deployed),
    needsKeys: await lacksSecretValues(
      context.environment,
      rollout !== undefined || changed.some(({ layer }) => layer === 'secrets'),
    ),
    needsLogsInit: sources.logSetup?.hash !== (storeNeeds.isFirstDeploy ? undefined : logSetup?.hash),
    releases: {
      before: images === 'built' && current?.commit ? releasesAt(current.commit, '.') : releases,
      after: releases,
    },
    base: current?.commit,
  };
  const replacesRelease = !input.isFirstDeploy && fingerprintOf(deployed) !== fingerprintOf(stacks);
  const knownReleases = [current, previous, { schema: sources.schema, stacks }];
  const from =
    rollout?.from ?? (replacesRelease ? archiveDeployed(deployed, knownReleases, [schema, syncSchema]) : undefined);
  const reminder = followUp('apply the MySQL privileges', `run npx picl-idp cluster migrate ${name} once MySQL is up`);
  const steps = [...planDeploy(input), ...(defersPrivileges ? [reminder] : [])];
  const newest = (rollout?.rollbackCause === undefined && rollout?.sources) || current;
  const regression = newest && changed.length > 0 ? findRegression(newest, sources, '.') : undefined;
  return { ...state, sources, setup, comparison, schema, syncSchema, from, regression, input, steps };
}

function comparable(stack: AssembledStack): AssembledStack {
  return asSnapshot(asReturnedByAws(stack));
}

/** Runs the guard's comparison, with the deployed templates as its base. */
async function compareWithDeployed({ deployed, record }: AccountState, sources: Sources): Promise<Comparison> {
  const before = [...deployed];
  for (const { name, region } of sources.pipelineStacks)
    before.push(
      ...(await readStacks(region, (candidate) => candidate === name)).filter(({ status }) => !isUnusable(status)),
    );
  const { acceptedChanges = sources.acceptedChanges, logSetup } = record.value;
  // Without a record, old lines cannot be told from new ones, so none counts. The account shows what was deployed, so
  // `never-deployed` never counts.
  const { resources } = parseAccepted(acceptedChanges, sources.acceptedChanges);
  const stackSets = {
    before: before.map(comparable),
    after: [...sources.stacks, ...sources.pipelineStacks].map(comparable),
    operatorSettings: { before: logSetup?.settings, after: sources.logSetup?.settings ?? {} },
  };
  return compareStacks(stackSets, { resources, neverDeployed: [] });
}

async function surveyStore(
  context: Context,
  { deployed, record }: AccountState,
  { stacks }: Sources,
): Promise<StoreSurvey> {
  const stores = storesIn(stacks);
  const firstDeploy = {
    isFirstDeploy: true,
    newStores: stores,
    migrations: undefined,
    schema: recordedSchema(stacks, record.value),
  };
  if (servingRegionsIn(deployed).length === 0) return firstDeploy;
  const recorded = recordedSchema(deployed, record.value);
  const unfinished = record.value.rollout?.newStores ?? [];
  const newStores = stores.filter((store) => unfinished.includes(store) || !storesIn(deployed).includes(store));
  const existingStacks = stacks.filter(({ name }) => deployed.some((stack) => stack.name === name));
  const hasNewImages = !haveSameImages(deployed, existingStacks);
  const isUninitialized = newStores.some((store) => store === recorded.store);
  if (isUninitialized && fingerprintOf(deployed) === fingerprintOf(existingStacks)) return firstDeploy;
  const update = { isFirstDeploy: false, newStores, migrations: undefined };
  if (recorded.store === 'sqlite' || (isMigrated(recorded) && !hasNewImages && !isUninitialized))
    return { ...update, schema: recorded };
  // A release does not serve without its own migrations.
  const applied = Math.max(recorded.applied, inferSchemaVersion(deployed, recorded.store));
  const { schema, isReachable } = await observeSchema(context, { ...recorded, applied });
  // If the operator has finished an interrupted first deploy by hand, it now has users.
  if (isUninitialized && (!isReachable || schema.applied === 0)) return firstDeploy;
  if (schema.applied === 0)
    throw new DeployRefused(
      `its ${schema.store} schema is unknown. If the store was never initialized, run npx picl-idp cluster init ${context.environment.name}. Otherwise restore access to it, or deploy with the CDK CLI`,
    );
  const pending = pendingMigrations(schema);
  // On MySQL, `cluster migrate` also applies the privileges that a release needs.
  const needsPrivileges = schema.store === 'mysql' && hasNewImages;
  if (pending.length > 0 || (needsPrivileges && isReachable)) return { ...update, schema, migrations: pending };
  return { ...update, schema, defersPrivileges: needsPrivileges };
}

/** @param checksReplicas whether a replica may be new. An old replication problem must not block a release. */
async function lacksSecretValues(environment: Environment, checksReplicas: boolean): Promise<boolean> {
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  for (const secret of declaredSecrets(environment)) {
    if ((await store.stateOf(secret))?.currentVersion === undefined) return true;
    if (checksReplicas && (await store.replicasOf(secret)).some(({ state }) => state !== 'in-sync')) return true;
  }
  return false;
}
