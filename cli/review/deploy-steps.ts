/**
 * Builds the "How to deploy it" section of `npm run review`: the necessary commands in order, with the checks to make
 * between them. A step's `afterwards` is a note that is printed after its commands.
 * To bake is to build AMIs. A stack's layer is the last part of its name, such as `data` or `services`. A refusal is a
 * finding that AWS would reject a change, or that the change would break the running system.
 */

import { type AssembledStack, keyOf, resourcesByKey, resourcesOf } from '../assembly.ts';
import { type BeforeAfter, environmentOf, filterByEnvironment, pairResources } from '../guard/before-after.ts';
import { deletionCommands, deployOrder, type Wave, waveCommands } from '../guard/deploy-order.ts';
import type { Refusal } from '../guard/refusal.ts';
import { storeChange } from '../guard/store-change.ts';
import { hasPlaceholderAmi, isNeverBaked } from './images.ts';
import type { InstanceChange } from './instances.ts';
import {
  atCommit,
  cassandraJoinSteps,
  cassandraRemoveSteps,
  cassandraRestartSteps,
  type DeployContext,
  hasOpenSearchSetupChange,
  logsInitStep,
  logsSteps,
  migrationSteps,
  secretSteps,
} from './operator-steps.ts';
import type { DeployStep } from './recorded-images.ts';
import { refusalsIn } from './refused.ts';
import { accountSteps, bakeSteps } from './setup-steps.ts';
import { storeStepsAfter, storeStepsBefore } from './store-steps.ts';

/**
 * The maximum number of stacks that a command lists by name. More stacks are selected with a wildcard, which is easier
 * to read. Any unchanged stacks that the wildcard matches add only seconds to the deploy.
 */
const NAMED_STACKS_MAX = 3;
const SUBSCRIPTION = 'AWS::SNS::Subscription';
const REMOVED_STACK_NOTE = 'cdk deploy does not delete stacks that were removed from the app';

/**
 * Plans the steps for one environment.
 * @returns no steps if its stacks, application code and OpenSearch setup are all unchanged.
 */
export function deploySteps(name: string, context: DeployContext): readonly DeployStep[] {
  const { comparison, sources, bakesImages, base } = context;
  const stackSets = filterByEnvironment(comparison, name);
  const { before, after } = stackSets;
  const stacks = comparison.changes.stacks.flatMap(
    ({ stack }) => after.find((candidate) => candidate.name === stack) ?? [],
  );
  const removedStacks = before.filter((stack) => !after.some((candidate) => candidate.name === stack.name));
  if (stacks.length + removedStacks.length === 0 && !bakesImages)
    return hasOpenSearchSetupChange(after, sources) ? [logsInitStep(name)] : [];
  if (after.length === 0) return removalSteps(name, before, base);
  return [
    ...accountSteps(after, context),
    ...environmentSteps(name, { ...stackSets, stacks, removedStacks }, context),
    ...abandonedSteps(comparison.abandoned.filter((stack) => environmentOf(stack) === name)),
  ];
}

interface EnvironmentChange extends BeforeAfter {
  /** The new or changed stacks. */
  readonly stacks: readonly AssembledStack[];
  /** The stacks that were removed from the app. */
  readonly removedStacks: readonly AssembledStack[];
}

function environmentSteps(name: string, change: EnvironmentChange, context: DeployContext): readonly DeployStep[] {
  const { before, after, removedStacks } = change;
  // Stacks without an environment are the `release-*` stacks, which bake the shared AMIs.
  if (after.every(({ environment }) => environment === undefined)) {
    const commands = ["npm run cdk:release -- deploy 'release-*'"];
    return [
      { commands, afterwards: 'this changes how images are baked and affects no running instance' },
      ...removedStackSteps(removedStacks),
    ];
  }
  if (before.length === 0 || (isNeverBaked(before) && !hasPlaceholderAmi(after)))
    return [...firstDeploySteps(name, after, context), ...removedStackSteps(removedStacks)];
  const afterwards = `if ${name} has no instances yet, follow the first deploy in docs/aws.md instead of these steps`;
  return [...(isNeverBaked(before) ? [{ commands: [], afterwards }] : []), ...updateSteps(name, change, context)];
}

/**
 * Plans an environment's first deploy. The same steps apply after its first bake, because no stack with instances could
 * be deployed without AMIs. Every command is idempotent.
 */
function firstDeploySteps(
  name: string,
  after: readonly AssembledStack[],
  context: DeployContext,
): readonly DeployStep[] {
  const stackSets = { before: [], after };
  return [
    ...bakeSteps(after, context),
    { commands: ['npm run synth', `npx picl-idp doctor ${name} --fix`] },
    ...secretSteps(name, stackSets),
    { commands: [`npx cdk deploy '${name}-*'`] },
    ...subscriptionSteps(stackSets),
    ...logsSteps(name, stackSets, context),
    ...cassandraJoinSteps(name, stackSets),
    ...storeStepsAfter(name, stackSets),
  ];
}

function updateSteps(name: string, change: EnvironmentChange, context: DeployContext): readonly DeployStep[] {
  const { comparison, bakesImages, migrations, base } = context;
  const { after, removedStacks } = change;
  // Stacks with a placeholder AMI id count as changed, because the bake will replace that id.
  const stacks = after.filter((stack) => change.stacks.includes(stack) || hasPlaceholderAmi([stack]));
  const refusals = refusalsIn(name, comparison);
  const stacksToRecreate = after.filter((stack) => refusals.some((refusal) => isRecreatedFor(refusal, stack)));
  // If a stack removes an export that another stack still imports, the stacks must be deployed in a specific order.
  const order = refusals.some(({ isMatterOfOrder }) => isMatterOfOrder) ? deployOrder(change) : undefined;
  const toDeploy = after.filter((stack) => stacks.includes(stack) || stacksToRecreate.includes(stack));
  const checkNote = storeChange(change)
    ? 'check that /__heartbeat__ passes; writes still get 503'
    : postDeployCheck(after);
  const bakingSteps = bakesImages ? [bakingStep(name, checkNote)] : [];
  const joinSteps = cassandraJoinSteps(name, change);
  // New Cassandra nodes must join before the services are deployed in two cases:
  // - Migrations are pending. `cluster migrate` runs before the services are deployed, and needs all planned nodes up.
  // - A region is new. Its services would otherwise read from replicas that are still empty.
  const nodesJoinBeforeServices = joinSteps.length > 0 && (migrations.length > 0 || hasNewStack(change, 'services'));
  const joinLayers = hasNewStack(change, 'peering') ? ['peering', 'data'] : ['data'];
  const deployNodesCommand = `npx cdk deploy ${joinLayers.map((layer) => `'${name}-*-${layer}'`).join(' ')}`;
  return [
    ...cassandraRemoveSteps(name, change, base),
    ...bakeSteps(after, context),
    stacks.length === 0
      ? { commands: ['npm run synth'] }
      : { commands: ['npm run synth', `npx cdk diff ${stackSelector(name, stacks)}`], afterwards: 'review the diff' },
    ...secretSteps(name, change),
    ...(nodesJoinBeforeServices ? [{ commands: [deployNodesCommand] }, ...joinSteps] : []),
    ...migrationSteps(name, change, migrations),
    ...storeStepsBefore(name, change, bakesImages),
    ...(stacksToRecreate.length === 0
      ? []
      : [
          {
            commands: stacksToRecreate.flatMap(deletionCommands),
            afterwards: 'the next deploy recreates the alarms; email subscribers must confirm again',
          },
        ]),
    ...(order === undefined
      ? [
          ...(bakesImages ? bakingSteps : regionSteps(name, toDeploy, { machines: context.machines, look: checkNote })),
          ...removedStackSteps(removedStacks),
        ]
      : [...waveSteps(order, { waiting: toDeploy, all: after }), ...bakingSteps]),
    ...storeStepsAfter(name, change),
    ...subscriptionSteps(change),
    ...volumeSteps(change),
    ...logsSteps(name, change, context),
    ...(nodesJoinBeforeServices ? [] : joinSteps),
    ...cassandraRestartSteps(name, change, context),
  ];
}

function hasNewStack({ before, after }: BeforeAfter, layer: string): boolean {
  return after.some((stack) => stack.layer === layer && !before.some(({ name }) => name === stack.name));
}

/** Deploys all stacks, because the templates do not show which ones use the new images. */
function bakingStep(name: string, checkNote: string): DeployStep {
  return {
    commands: [`npx cdk deploy '${name}-*'`],
    afterwards: `the deploy first bakes images for about 30 minutes; then ${checkNote}`,
  };
}

/**
 * Notes that stacks remain in the environment's previous account. No delete commands are printed, because they would
 * need different credentials, and the stacks have the same names in both accounts.
 */
function abandonedSteps([first]: readonly AssembledStack[]): readonly DeployStep[] {
  if (first === undefined) return [];
  return [{ commands: [], afterwards: `the old stacks stay in account ${first.account} until you delete them there` }];
}

/** Steps for an environment that was removed from the app. Only the base commit still describes its resources. */
function removalSteps(name: string, stacks: readonly AssembledStack[], base: string): readonly DeployStep[] {
  if (stacks.some(({ terminationProtection }) => terminationProtection)) return removedStackSteps(stacks);
  const commands = atCommit(base, ['npm run synth', `npm run destroy -- ${name}`]);
  return [{ commands, afterwards: `${REMOVED_STACK_NOTE}: until then ${name} runs and costs money` }];
}

/**
 * Whether the refusal is avoided by deleting and redeploying this stack. Only monitoring stacks get this workaround.
 */
function isRecreatedFor({ commands = [], isMatterOfOrder }: Refusal, stack: AssembledStack): boolean {
  return isMatterOfOrder !== true && deletionCommands(stack).every((command) => commands.includes(command));
}

/**
 * Deploys one wave (a batch of independent stacks) at a time, because CloudFormation would reject a single deploy of
 * all stacks.
 * @param stacks.waiting stacks that need a deploy even if their templates are unchanged.
 */
function waveSteps(
  order: readonly Wave[],
  { waiting, all: allStacks }: { readonly waiting: readonly AssembledStack[]; readonly all: readonly AssembledStack[] },
): readonly DeployStep[] {
  const unscheduled = waiting.filter(
    (stack) => !order.some(({ stacks }) => stacks.some((candidate) => candidate.name === stack.name)),
  );
  const waves: readonly Wave[] = [
    ...order,
    ...(unscheduled.length === 0 ? [] : [{ act: 'deploy' as const, stacks: unscheduled }]),
  ];
  return waves.map((wave) => {
    const commands = waveCommands(wave, allStacks);
    if (wave.act === 'delete') return { commands, afterwards: REMOVED_STACK_NOTE };
    return wave.stacks.some(({ layer }) => layer === 'services')
      ? { commands, afterwards: postDeployCheck(allStacks) }
      : { commands };
  });
}

/** Formats stacks for the CDK CLI, as names or a wildcard. */
function stackSelector(environment: string, stacks: readonly AssembledStack[]): string {
  const regions = [...new Set(stacks.map(({ region }) => region))];
  const layers = [...new Set(stacks.map(({ layer }) => layer))];
  if (stacks.length === 1) return stacks.map(({ name }) => name).join(' ');
  if (layers.length === 1) return `'${environment}-*-${layers[0]}'`;
  if (regions.length > 1) return `'${environment}-*'`;
  return stacks.length <= NAMED_STACKS_MAX
    ? stacks.map(({ name }) => name).join(' ')
    : `'${environment}-${regions[0]}-*'`;
}

/**
 * Deploys one region at a time if the change replaces instances in several regions, so that a bad release affects only
 * one region.
 */
function regionSteps(
  name: string,
  stacks: readonly AssembledStack[],
  {
    machines: instanceChanges,
    look: checkNote,
  }: { readonly machines: readonly InstanceChange[]; readonly look: string },
): readonly DeployStep[] {
  if (stacks.length === 0) return [];
  const rollingReplacements = instanceChanges.filter(
    ({ renewal, environments }) => renewal === 'rolled' && environments.includes(name),
  );
  const regions = [...new Set(stacks.filter(({ layer }) => layer === 'services').map(({ region }) => region))];
  const deploy = (selected: readonly AssembledStack[]) => `npx cdk deploy ${stackSelector(name, selected)}`;
  if (rollingReplacements.length === 0) return [{ commands: [deploy(stacks)] }];
  if (regions.length < 2) return [{ commands: [deploy(stacks)], afterwards: checkNote }];
  const otherRegionStacks = stacks.filter(({ region }) => !regions.includes(region));
  return [
    ...regions.map((region) => ({
      commands: [deploy(stacks.filter((stack) => stack.region === region))],
      afterwards: checkNote,
    })),
    ...(otherRegionStacks.length === 0 ? [] : [{ commands: [deploy(otherRegionStacks)] }]),
  ];
}

/** Reminds the operator to confirm new SNS email subscriptions. Other subscriptions need no confirmation. */
function subscriptionSteps({ before, after }: BeforeAfter): readonly DeployStep[] {
  const oldSubscriptions = resourcesByKey(before, SUBSCRIPTION);
  const emailAddresses = resourcesOf(after, SUBSCRIPTION).flatMap((entry) => {
    const { Protocol: protocol, Endpoint: endpoint } = entry.resource.Properties ?? {};
    const isNew = oldSubscriptions.get(keyOf(entry))?.resource.Properties?.['Endpoint'] !== endpoint;
    return protocol === 'email' && isNew ? [String(endpoint)] : [];
  });
  if (emailAddresses.length === 0) return [];
  const afterwards = `${[...new Set(emailAddresses)].join(', ')} gets a confirmation email from AWS for each region, and receives no alarms until it is confirmed`;
  return [{ commands: [], afterwards }];
}

function volumeSteps(stackSets: BeforeAfter): readonly DeployStep[] {
  const grown = pairResources(stackSets, 'AWS::EC2::Volume').filter(
    ({ old, now }) => Number(now['Size']) > Number(old['Size']),
  );
  if (grown.length === 0) return [];
  const afterwards =
    'the volumes are larger now; each file system grows when its instance next starts, or immediately with xfs_growfs (see docs/runbook.md)';
  return [{ commands: [], afterwards }];
}

/** Deletes stacks that were removed from the app, importers first. The CDK would leave them running and billed. */
function removedStackSteps(removedStacks: readonly AssembledStack[]): readonly DeployStep[] {
  if (removedStacks.length === 0) return [];
  const waves = deployOrder({ before: removedStacks, after: [] }) ?? [{ stacks: removedStacks.toReversed() }];
  return [
    { commands: waves.flatMap(({ stacks }) => stacks.flatMap(deletionCommands)), afterwards: REMOVED_STACK_NOTE },
  ];
}

/** Returns the check to make after a deploy. @param stacks the stacks of one environment. */
function postDeployCheck(stacks: readonly AssembledStack[]): string {
  const [dashboard] = resourcesOf(stacks, 'AWS::CloudWatch::Dashboard');
  const name = dashboard?.resource.Properties?.['DashboardName'];
  if (name === undefined) return 'check that you can still sign in';
  return `check the dashboard ${name}: requests succeed, and no alarm fires`;
}
