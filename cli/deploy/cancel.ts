/** Implements `picl-idp deploy --cancel`, which ends updates that wait for instances that do not become healthy. */

import { explain } from '../../app/platform/text/explain.ts';
import { primaryRegion, servingRegions } from '../../regions/derived.ts';
import { requireAccount } from '../aws/account.ts';
import { confirm } from './confirm.ts';
import { type Context, DeployRefused, type Outcome } from './context.ts';
import { type DeployedStack, isInProgress, isStackOf, readResources, readStacks } from './deployed-stacks.ts';
import { openRecord } from './record.ts';
import { cancelUpdate, describeStack, INSTANCE_LAYERS, makeDeployable } from './stack-operations.ts';

const UPDATING = 'UPDATE_IN_PROGRESS';
/** A second run finds a stack in one of these states. */
const ROLLING_BACK = /^UPDATE_ROLLBACK_(.*IN_PROGRESS|FAILED)$/;

type Action = 'cancel' | 'finish-rollback' | 'leave-alone' | 'none';

interface Plan {
  readonly toCancel: DeployedStack[];
  /** Also has the stacks whose rollback has already started. */
  readonly toRollBack: DeployedStack[];
}

interface ReachableStacks {
  readonly deployed: readonly DeployedStack[];
  /** A message for each region that could not be read. */
  readonly failures: readonly string[];
}

export async function cancelDeploy(context: Context): Promise<Outcome> {
  const { options } = context;
  const { deployed, failures: regionFailures } = await readReachableStacks(context);
  const { toCancel, toRollBack } = await planCancellation(context, deployed);

  const failures = [...regionFailures];
  if (toCancel.length > 0) await refuseDuringRollback(context, deployed);
  if (toRollBack.length > 0 && !options.plan) {
    await confirm(context, 'Cancel the deploy of');
    // A rollback may have started while the question was open.
    if (toCancel.length > 0 && !options.yes) await refuseDuringRollback(context, deployed);
    for (const stack of toCancel) await cancelUpdate(stack);
    for (const stack of toRollBack)
      await finishRollback(context, stack).catch((error: unknown) => failures.push(explain(error)));
  }

  if (failures.length > 0) return { outcome: 'failed', summary: 'needs attention', cause: failures.join('\n') };
  if (toRollBack.length === 0) return { outcome: 'unchanged', summary: 'has no update of instances to cancel' };
  if (options.plan) return { outcome: 'planned' };
  const note = `stacks that had finished keep the new release. A running picl-idp deploy rolls them back itself; otherwise run npx picl-idp deploy ${context.environment.name} --rollback`;
  return { outcome: 'canceled', notes: [note] };
}

/** Prints each stack that is changing. */
async function planCancellation({ reporter }: Context, deployed: readonly DeployedStack[]): Promise<Plan> {
  const plan: Plan = { toCancel: [], toRollBack: [] };
  for (const stack of deployed) {
    const action = await chooseAction(stack);
    if (action === 'none') continue;
    reporter.log(`${stack.name} is ${stack.status}${action === 'leave-alone' ? ', and is left alone' : ''}`);
    if (action === 'cancel') plan.toCancel.push(stack);
    if (action !== 'leave-alone') plan.toRollBack.push(stack);
  }
  return plan;
}

/** An update of a database, a network, Cassandra or OpenSearch waits for no instance, and is safer to finish. */
async function chooseAction(stack: DeployedStack): Promise<Action> {
  const { layer, status } = stack;
  const hasInstances = INSTANCE_LAYERS.includes(layer);
  if (hasInstances && ROLLING_BACK.test(status)) return 'finish-rollback';
  if (!isInProgress(status)) return 'none';
  if (!hasInstances || status !== UPDATING) return 'leave-alone';
  const [domain] = await readResources(stack, 'AWS::OpenSearchService::Domain');
  return isInProgress(domain?.ResourceStatus ?? '') ? 'leave-alone' : 'cancel';
}

/** A region that is down must not keep the other one's update from being canceled. */
async function readReachableStacks({ environment }: Context): Promise<ReachableStacks> {
  const { name, account } = environment;
  const deployed: DeployedStack[] = [];
  const failures: string[] = [];
  const readRegion = async (region: string) => {
    await requireAccount({ account, region });
    deployed.push(...(await readStacks(region, (stackName) => isStackOf(name, stackName, region))));
  };
  for (const { name: region } of servingRegions(environment))
    await readRegion(region).catch((error) => failures.push(`cannot read the stacks in ${region}: ${explain(error)}`));
  return { deployed, failures };
}

/** To CloudFormation, `deploy`'s rollback is an ordinary update. Canceling that would bring the bad release back. */
async function refuseDuringRollback(context: Context, deployed: readonly DeployedStack[]): Promise<void> {
  const { environment, reporter } = context;
  const primary = primaryRegion(environment).name;
  const record = deployed.some(({ region }) => region === primary)
    ? await openRecord(context, deployed).catch((error: unknown) => reporter.log(explain(error)))
    : undefined;
  if (record === undefined) {
    reporter.log(
      `WARNING: without the deploy record in ${primary}, this command cannot tell whether the update is a rollback. Canceling a rollback brings the bad release back`,
    );
    return;
  }
  if (record.value.rollout?.rollbackCause === undefined) return;
  throw new DeployRefused(
    `this update is restoring the previous release. If the command that started it has stopped, run npx picl-idp deploy ${environment.name} --rollback`,
  );
}

async function finishRollback(context: Context, stack: DeployedStack): Promise<void> {
  await context.reporter.step(`roll back ${stack.name}`, () => makeDeployable(context, stack));
  if ((await describeStack(stack))?.StackStatus === 'UPDATE_COMPLETE')
    throw new Error(`${stack.name} has completed an update instead. To undo a release, use --rollback`);
}
