/** Finds out what an environment's accounts store needs from a deploy, and whether this is a first deploy. */

import type { StoreKind } from '../../regions/schema.ts';
import { servingRegionsIn } from '../plan/plan.ts';
import type { PlanInput } from '../plan/step.ts';
import { storesIn } from '../plan/store-steps.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { type AccountState, type ObservedSchema, observeSchema, recordedSchema } from './account-state.ts';
import { inferSchemaVersion } from './archive.ts';
import { type Context, DeployRefused } from './context.ts';
import { haveSameRelease } from './fingerprint.ts';
import { haveSameImages } from './record.ts';
import { isMigrated, pendingMigrations, type SchemaState } from './schema.ts';

interface MigrationNeeds extends Pick<PlanInput, 'migrations'> {
  readonly schema: SchemaState;
  /** Whether the operator must apply the release's MySQL privileges afterwards, because MySQL is unreachable now. */
  readonly defersPrivileges: boolean;
}

export interface StoreSurvey extends MigrationNeeds, Pick<PlanInput, 'isFirstDeploy' | 'newStores'> {}

/**
 * Connects to the store only if the deploy record is not enough to decide.
 * @param stacks the stacks that the sources declare.
 * @throws DeployRefused if a running environment's schema is unknown.
 */
export async function surveyStore(
  context: Context,
  state: AccountState,
  stacks: readonly AssembledStack[],
): Promise<StoreSurvey> {
  const { deployed, record } = state;
  const firstDeploy: StoreSurvey = {
    isFirstDeploy: true,
    newStores: storesIn(stacks),
    ...withoutMigration(recordedSchema(stacks, record.value)),
  };
  if (servingRegionsIn(deployed).length === 0) return firstDeploy;

  const recorded = recordedSchema(deployed, record.value);
  const newStores = findNewStores(state, stacks);
  const laterDeploy = (needs: MigrationNeeds): StoreSurvey => ({ isFirstDeploy: false, newStores, ...needs });
  // Stacks that are only being added, such as those of a new region, do not make this a different release.
  const existingStacks = stacks.filter(({ name }) => deployed.some((stack) => stack.name === name));
  const hasNewImages = !haveSameImages(deployed, existingStacks);

  // If the store that the services use still awaits `cluster init`, the first deploy was interrupted.
  const isInitPending = newStores.some((store) => store === recorded.store);
  if (isInitPending) {
    if (haveSameRelease(deployed, existingStacks)) return firstDeploy;
    // The operator may have run `cluster init` by hand. The environment can then have users, so a different release
    // must be rolled out region by region.
    const observed = await observeStore(context, deployed, recorded);
    if (!observed.isReachable || observed.schema.applied === 0) return firstDeploy;
    return laterDeploy(findMigrationNeeds(context, observed, hasNewImages));
  }

  // A box migrates its own SQLite databases when it starts.
  if (recorded.store === 'sqlite') return laterDeploy(withoutMigration(recorded));
  if (isMigrated(recorded) && !hasNewImages) return laterDeploy(withoutMigration(recorded));
  const observed = await observeStore(context, deployed, recorded);
  return laterDeploy(findMigrationNeeds(context, observed, hasNewImages));
}

/** Lists the stores that need `cluster init`: those that are not deployed yet, and those that an earlier run left. */
function findNewStores({ deployed, record }: AccountState, stacks: readonly AssembledStack[]): readonly StoreKind[] {
  const uninitialized = record.value.rollout?.newStores ?? [];
  return storesIn(stacks).filter((store) => uninitialized.includes(store) || !storesIn(deployed).includes(store));
}

/** Reads the schema from the store, or estimates it if the store is unreachable. */
function observeStore(
  context: Context,
  deployed: readonly AssembledStack[],
  recorded: SchemaState,
): Promise<ObservedSchema> {
  // Services refuse a schema that lacks their migrations, so the store has at least those of the deployed release.
  const applied = Math.max(recorded.applied, inferSchemaVersion(deployed, recorded.store));
  return observeSchema(context, { ...recorded, applied });
}

function findMigrationNeeds(
  { environment }: Context,
  { schema, isReachable }: ObservedSchema,
  hasNewImages: boolean,
): MigrationNeeds {
  if (schema.applied === 0)
    throw new DeployRefused(
      `its ${schema.store} schema is unknown. If the store was never initialized, run npx picl-idp cluster init ${environment.name}. Otherwise restore access to it, or deploy with the CDK CLI`,
    );
  const pending = pendingMigrations(schema);
  // On MySQL, `cluster migrate` also applies the privileges that a release needs, so it runs for every new image.
  const needsPrivileges = schema.store === 'mysql' && hasNewImages;
  const runsMigrate = pending.length > 0 || (needsPrivileges && isReachable);
  if (runsMigrate) return { schema, migrations: pending, defersPrivileges: false };
  return { schema, migrations: undefined, defersPrivileges: needsPrivileges };
}

function withoutMigration(schema: SchemaState): MigrationNeeds {
  return { schema, migrations: undefined, defersPrivileges: false };
}
