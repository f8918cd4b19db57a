/** Plans what Sync storage needs: its initialization, its migrations, and the removal of a node. */

import { syncClusterName } from '../../lib/model/names.ts';
import type { BeforeAfter } from '../guard/before-after.ts';
import { type RetiredNode, retiredSyncNodes } from '../guard/sync-node.ts';
import { isRetained, resourcesOf } from '../topology/assembly.ts';
import { AURORA_CLUSTER, isSyncStack, type SyncNode, syncNodesIn } from '../topology/stores.ts';
import { commandStep, manualStep, type PlanInput, type Step } from './step.ts';

const RENAME_NOTE = '. The old records stay in the database for good, unless you remove sync and add it again instead';

/** Whether the node stays in its region under a new URL, for which `token-signing` has no secret yet. */
export function renamesSyncNode(stackSets: BeforeAfter): boolean {
  return retiredSyncNodes(stackSets).some(({ stack }) => stackSets.after.some(({ name }) => name === stack.name));
}

export function syncInitSteps(input: PlanInput): readonly Step[] {
  return input.syncNodesToInit.map((node) => nodeStep(input, 'init', 'initialize Sync storage', node));
}

export function syncMigrationSteps(input: PlanInput): readonly Step[] {
  return input.syncNodesToMigrate.map((node) => nodeStep(input, 'migrate', 'migrate the Sync schema', node));
}

/** Each of two nodes has its own step, because the other may not exist yet, or an operator may have unregistered it. */
function nodeStep({ name, after }: PlanInput, verb: 'init' | 'migrate', title: string, node: SyncNode): Step {
  const isOnlyNode = syncNodesIn(after).length === 1;
  const cliArguments = ['sync', verb, name, ...(isOnlyNode ? [] : ['--region', node.region])];
  return commandStep(isOnlyNode ? title : `${title} in ${node.region}`, 1, {
    kind: `sync-${verb}`,
    cliArguments,
    node,
  });
}

/** With `keepsData`, CloudFormation cannot delete the load balancer, and leaves the cluster behind. */
export function retainedSyncClusterSteps({ name, before, after }: PlanInput): readonly Step[] {
  const stacks = before.filter((old) => isSyncStack(old) && !after.some((stack) => stack.name === old.name));
  const retained = resourcesOf(stacks, AURORA_CLUSTER).filter(({ resource }) => isRetained(resource));
  return retained.map(({ stack: { region } }) => {
    const regionStacks = stacks.filter((stack) => stack.region === region);
    const commands = resourcesOf(regionStacks, 'AWS::ElasticLoadBalancingV2::LoadBalancer').map(({ stack, id }) => {
      const lookup = `aws cloudformation describe-stack-resource --region ${region} --stack-name ${stack.name} --logical-resource-id ${id} --query StackResourceDetail.PhysicalResourceId --output text`;
      return `aws elbv2 modify-load-balancer-attributes --region ${region} --attributes Key=deletion_protection.enabled,Value=false --load-balancer-arn "$(${lookup})"`;
    });
    const cluster = syncClusterName({ name }, region);
    const note = `now delete ${cluster} and its subnet group in the RDS console, with a final snapshot if you may need its data; it is retained, and can block the steps below`;
    return manualStep(`delete ${cluster}`, commands, note);
  });
}

/**
 * A node is unregistered before its stacks are deleted, so that no user stays assigned to it.
 * @returns `removal`, which comes before any deploy, and `move` for the time when a new successor works.
 */
export function syncRetirementSteps(input: PlanInput): Readonly<Record<'removal' | 'move', readonly Step[]>> {
  const retired = retiredSyncNodes(input);
  return {
    removal: retired.filter(({ isReplaced }) => !isReplaced).flatMap((node) => retirementSteps(input, node)),
    move: retired.filter(({ isReplaced }) => isReplaced).flatMap((node) => retirementSteps(input, node)),
  };
}

function retirementSteps(input: PlanInput, { url, successor, isReplaced }: RetiredNode): readonly Step[] {
  const command = (verb: string) => `npx picl-idp nodes ${verb} ${url} --environment ${input.name}`;
  const remove = `${command('remove')} --force`;
  if (successor === undefined) {
    const note = 'its users upload their data to another node, and cannot sync if there is none';
    return [manualStep(`unregister ${url}`, [remove], note)];
  }
  const uploadNote = `devices upload their data to ${successor}; records that no device holds are lost`;
  if (isReplaced) {
    const note = uploadNote + (renamesSyncNode(input) ? RENAME_NOTE : '');
    // A drain can take days, during which the old node would get no deletions or revocations.
    return [manualStep(`move the users of ${url}`, [`${command('reset')} --lost`, remove], note)];
  }
  // The dbwriters still know both nodes, so this drain can take its time.
  const checkNote = `continue only if ${successor} is open and can hold all users. If ${url} is not listed, skip the nodes commands below`;
  const drainNote = `${uploadNote}. Now wait a day: a Firefox that has not synced before the old node is deleted needs a restart`;
  return [
    manualStep(`check ${successor}`, [`npx picl-idp nodes list --environment ${input.name}`], checkNote),
    manualStep(`move the users of ${url}`, [`${command('update')} --closed`, command('drain')], drainNote),
    manualStep(`unregister ${url}`, [remove], 'the steps below remove the node from the dbwriters and from DNS'),
  ];
}
