/** Plans what Sync storage needs: its initialization, its migrations, and the removal of its node. */

import { syncClusterName } from '../../lib/names.ts';
import type { BeforeAfter } from '../guard/before-after.ts';
import { retiredSyncNodes } from '../guard/sync-node.ts';
import { isRetained, resourcesOf } from '../topology/assembly.ts';
import { isSyncStack, syncCluster, syncNodeIn } from '../topology/stores.ts';
import { commandStep, manualStep, type PlanInput, type Step } from './step.ts';

const RENAME_NOTE = '. The old records stay in the database for good, unless you remove sync and add it again instead';

/** Whether the environment has the same storage node before and after the change. */
export function keepsSyncNode({ before, after }: BeforeAfter): boolean {
  return syncNodeIn(after) !== undefined && syncNodeIn(before) === syncNodeIn(after);
}

/** Whether the node stays in its region under a new URL, for which `token-signing` has no secret yet. */
export function renamesSyncNode(stackSets: BeforeAfter): boolean {
  return retiredSyncNodes(stackSets).some(({ stack }) => stackSets.after.some(({ name }) => name === stack.name));
}

export function syncInitSteps({ name, needsSyncInit }: PlanInput): readonly Step[] {
  if (!needsSyncInit) return [];
  return [commandStep('initialize Sync storage', 1, { kind: 'sync-init', cliArguments: ['sync', 'init', name] })];
}

export function syncMigrationSteps({ name, needsSyncMigration }: PlanInput): readonly Step[] {
  if (!needsSyncMigration) return [];
  return [commandStep('migrate the Sync schema', 1, { kind: 'sync-migrate', cliArguments: ['sync', 'migrate', name] })];
}

/** With `keepsData`, CloudFormation cannot delete the load balancer, and leaves the cluster behind. */
export function retainedSyncClusterSteps({ name, before, after }: PlanInput): readonly Step[] {
  const stacks = before.filter((old) => isSyncStack(old) && !after.some((stack) => stack.name === old.name));
  const removed = syncCluster(stacks);
  if (removed === undefined || !isRetained(removed.resource)) return [];
  const { region } = removed.stack;
  const commands = resourcesOf(stacks, 'AWS::ElasticLoadBalancingV2::LoadBalancer').map(({ stack, id }) => {
    const lookup = `aws cloudformation describe-stack-resource --region ${region} --stack-name ${stack.name} --logical-resource-id ${id} --query StackResourceDetail.PhysicalResourceId --output text`;
    return `aws elbv2 modify-load-balancer-attributes --region ${region} --attributes Key=deletion_protection.enabled,Value=false --load-balancer-arn "$(${lookup})"`;
  });
  const cluster = syncClusterName({ name }, region);
  const note = `now delete ${cluster} and its subnet group in the RDS console, with a final snapshot if you may need its data; it is retained, and can block the steps below`;
  return [manualStep(`delete ${cluster}`, commands, note)];
}

/**
 * A node is unregistered before its stacks are deleted, so that no user stays assigned to it.
 * @returns `removal` for a node that has no successor, and `move` for the time when the successor works.
 */
export function syncRetirementSteps(input: PlanInput): Readonly<Record<'removal' | 'move', readonly Step[]>> {
  const [retired] = retiredSyncNodes(input);
  if (retired === undefined) return { removal: [], move: [] };
  const { url, successor } = retired;
  const command = (verb: string) => `npx picl-idp nodes ${verb} ${url} --environment ${input.name}`;
  const remove = `${command('remove')} --force`;
  if (successor === undefined) {
    const note = 'its users upload their data to another node, and cannot sync if there is none';
    return { removal: [manualStep(`unregister ${url}`, [remove], note)], move: [] };
  }
  const note = `devices upload their data to ${successor}; records that no device holds are lost${renamesSyncNode(input) ? RENAME_NOTE : ''}`;
  // A drain can take days, during which the old node would get no deletions or revocations.
  const move = manualStep(`move the users of ${url}`, [`${command('reset')} --lost`, remove], note);
  return { removal: [], move: [move] };
}
