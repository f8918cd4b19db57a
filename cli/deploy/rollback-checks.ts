/** Reads from the account what decides whether a rollback is safe: the schemas, the IAM policy and the old AMIs. */

import { EC2Client } from '@aws-sdk/client-ec2';
import { withClient } from '../../app/platform/aws/aws.ts';
import { security as securityMigration } from '../../app/storage/cassandra/migrations/0008-security.ts';
import { boundaryArn } from '../../lib/model/names.ts';
import { requiresBoundary, rolesByBoundary } from '../account-setup/boundary.ts';
import { deployPolicyArn, readPolicy } from '../account-setup/iam.ts';
import { readParameter } from '../aws/ssm-parameter.ts';
import { describeAmi } from '../images/amis.ts';
import { imagesIn } from '../plan/images.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { AMI_PARAMETER_PREFIX } from '../topology/instance-groups.ts';
import { type AccountState, type ObservedSchema, observeSchema, recordedSchema } from './account-state.ts';
import { type Context, listMessage } from './context.ts';
import { type Archive, haveSameImages, isReplacingRelease } from './record.ts';
import { planRollback } from './rollback-plan.ts';
import { SCHEMA_OF_SOURCES } from './schema.ts';
import { readSyncFacts } from './sync-state.ts';

interface CheckedRollback {
  /** The stacks that differ from the target release, with their archived templates, in deploy order. */
  readonly stacksToRestore: readonly AssembledStack[];
  /** The reasons why the rollback is not safe. Empty if it is. */
  readonly obstacles: readonly string[];
}

/** Plans a rollback to the `target` release, and checks it against the account. It changes nothing. */
export async function checkRollback(context: Context, state: AccountState, target: Archive): Promise<CheckedRollback> {
  const { deployed, record } = state;
  const observed = await observeSchema(context, recordedSchema(deployed, record.value));
  const schema = { ...observed.schema, required: requiredSchemaVersion(state, observed) };
  const syncFacts = await readSyncFacts(context, state, target.stacks);
  const targetWithBoundary = await withRequiredBoundary(context, deployed, target);
  const plan = planRollback(deployed, targetWithBoundary, schema, syncFacts);
  const imageObstacles = await findDeletedImages(plan.stacks);
  return { stacksToRestore: plan.stacks, obstacles: [...plan.obstacles, ...imageObstacles] };
}

export function unsafeRollbackMessage(obstacles: readonly string[]): string {
  return listMessage('a rollback is not safe, so deploy a fix instead:', obstacles);
}

/**
 * Returns the schema version that the restored release must support. Between deploys, that version can rise in two ways
 * that the deploy record does not show. If either may have happened, this assumes that it has.
 */
function requiredSchemaVersion({ deployed, record }: AccountState, { schema, isReachable }: ObservedSchema): number {
  const { current, rollout } = record.value;
  // An unfinished deploy has recorded the schema when it started, so neither case applies.
  if (isReplacingRelease(rollout)) return schema.required;

  // First, a box (an environment on a single instance) migrates SQLite whenever it starts. That includes a start with
  // an image from a plain `cdk deploy`, which differs from the images of the last recorded deploy.
  if (schema.store === 'sqlite' && !haveSameImages(current?.stacks ?? [], deployed))
    return Math.max(schema.required, SCHEMA_OF_SOURCES.sqlite);

  // Second, after the security migration, an operator can enable features such as second factors, which earlier
  // releases lack. Only Cassandra stores whether they are enabled, so assume that they are if it is unreachable.
  if (schema.store === 'cassandra' && !isReachable && schema.applied >= securityMigration.number)
    return Math.max(schema.required, securityMigration.number);

  return schema.required;
}

/** Adds the IAM permissions boundary to the roles of an older release, if the deploy policy now requires it. */
async function withRequiredBoundary(
  { environment }: Context,
  deployed: readonly AssembledStack[],
  target: Archive,
): Promise<Archive> {
  const wouldRemoveBoundary =
    rolesByBoundary(deployed).bounded.length > 0 && rolesByBoundary(target.stacks).unbounded.length > 0;
  if (!wouldRemoveBoundary) return target;
  const deployPolicy = await readPolicy(deployPolicyArn(environment.account));
  if (!requiresBoundary(deployPolicy)) return target;

  const stacks = structuredClone(target.stacks);
  for (const { resource } of rolesByBoundary(stacks).unbounded)
    Object.assign(resource.Properties ?? {}, { PermissionsBoundary: boundaryArn(environment.account) });
  return { ...target, stacks };
}

/** Returns an obstacle for each AMI that the stacks launch from, but that an operator has deleted. */
async function findDeletedImages(stacks: readonly AssembledStack[]): Promise<readonly string[]> {
  const obstacles: string[] = [];
  // A box does not need its old AMI, because its stack builds the image again.
  const stacksWithoutBox = stacks.filter(({ layer }) => layer !== 'box');
  for (const [region, regionStacks] of Map.groupBy(stacksWithoutBox, (stack) => stack.region)) {
    for (const image of new Set(imagesIn(regionStacks))) {
      const amiId = await resolveAmiId(region, image);
      const isAvailable = amiId !== undefined && (await isAmiAvailable(region, amiId));
      if (!isAvailable) obstacles.push(`the AMI ${amiId ?? image} no longer exists in ${region}`);
    }
  }
  return obstacles;
}

/** A template names an image by its AMI id, or by an SSM parameter that holds the id. That parameter may be gone. */
async function resolveAmiId(region: string, image: string): Promise<string | undefined> {
  if (!image.startsWith(AMI_PARAMETER_PREFIX)) return image;
  return readParameter(region, image.slice(AMI_PARAMETER_PREFIX.length));
}

async function isAmiAvailable(region: string, amiId: string): Promise<boolean> {
  const ami = await withClient(new EC2Client({ region }), (ec2) => describeAmi(ec2, amiId));
  return ami?.State === 'available';
}
