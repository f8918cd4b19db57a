/** Plans what the stores need: initialization, migrations, changes to Aurora, a move, and the removal of a region. */

import { auroraClusterName, globalDatabaseName } from '../../lib/model/names.ts';
import type { StoreKind } from '../../regions/schema.ts';
import { pairResources } from '../guard/before-after.ts';
import { listCassandraNodes } from '../guard/cassandra-nodes.ts';
import { storeChange } from '../guard/store-change.ts';
import { type AssembledStack, isRetained, type StackResource } from '../topology/assembly.ts';
import { AURORA_CLUSTER, accountsClusters, hasMysqlStore, storeInUse } from '../topology/stores.ts';
import type { StackQueue } from './stack-queue.ts';
import { atCommit, commandStep, followUp, manualStep, type PlanInput, type Step } from './step.ts';

const STORE_NAMES: Readonly<Record<StoreKind, string>> = { cassandra: 'Cassandra', mysql: 'MySQL' };
const MINUTES_PER_NODE = 2;

/** Lists the stores that the stacks declare, whether or not the services use them. */
export function storesIn(stacks: readonly AssembledStack[]): readonly StoreKind[] {
  const cassandra = listCassandraNodes(stacks).length > 0 ? (['cassandra'] as const) : [];
  return hasMysqlStore(stacks) ? [...cassandra, 'mysql'] : cassandra;
}

export function initSteps(input: PlanInput): readonly Step[] {
  return input.newStores.map((store) => {
    const minutes = store === 'mysql' ? 1 : MINUTES_PER_NODE * listCassandraNodes(input.after).length;
    const cliArguments = clusterArguments('init', store, input);
    return commandStep(`initialize ${STORE_NAMES[store]}`, minutes, { kind: 'init', store, cliArguments });
  });
}

export function migrationSteps(input: PlanInput): readonly Step[] {
  const { migrations } = input;
  const store = storeInUse(input.before);
  if (migrations === undefined || store === undefined) return [];
  const cliArguments = clusterArguments('migrate', store, input);
  const step = commandStep(`migrate the ${STORE_NAMES[store]} schema`, 2, { kind: 'migrate', cliArguments });
  if (migrations.length === 0) return [step];
  return [{ ...step, afterwards: `the new services refuse a schema without ${migrations.join(' and ')}` }];
}

function clusterArguments(verb: string, store: StoreKind, { name, after }: PlanInput): readonly string[] {
  return ['cluster', verb, name, ...(hasMysqlStore(after) ? ['--store', store] : [])];
}

/** Plans what a new region or engine version of Aurora needs before the services are deployed. */
export function auroraSteps(input: PlanInput, queue: StackQueue): readonly Step[] {
  const { name, before, after } = input;
  const steps: Step[] = [];
  if (hasMysqlStore(before) && accountsClusters(after).length > accountsClusters(before).length) {
    const commands = [`npx picl-idp keys renew ${name} --passwords --store mysql`];
    const note = "the MySQL logins now trust the new region's RDS certificates";
    steps.push(manualStep('renew the MySQL passwords', commands, note));
  }
  for (const { old, now, stack } of pairResources(input, AURORA_CLUSTER)) {
    if (old['EngineVersion'] === now['EngineVersion'] || now['MasterUsername'] !== undefined) continue;
    const commands = [switchoverCommand(input), ...queue.deployOnly(stack).commands];
    const note =
      'RDS must upgrade the replica first, so this needs the writer in the primary region; if RDS refuses to upgrade an attached replica, see "Upgrade" in docs/operations/aurora.md';
    steps.push(manualStep('upgrade the Aurora replica', commands, note));
  }
  return steps;
}

/** @returns the steps before and after the deploy of the services. */
export function storeMoveSteps(input: PlanInput): Readonly<Record<'before' | 'after', readonly Step[]>> {
  const change = storeChange(input);
  if (change === undefined) return { before: [], after: [] };
  const { from, to } = change;
  const command = `npx picl-idp store move --from env:${input.name}/${from} --to env:${input.name}/${to}`;
  const pause = 'logins and other writes get 503 until the second store move below (docs/operations/aurora.md)';
  const done = `${to} accepts writes now, and the way back is another move`;
  // Releases migrate only the serving store. The move itself migrates a MySQL target.
  const migrate = `if the move finds the schema behind, first run npx picl-idp ${clusterArguments('migrate', to, input).join(' ')}`;
  const preparation = to === 'cassandra' ? [followUp('migrate the Cassandra schema', migrate)] : [];
  return {
    before: [...preparation, manualStep(`move the accounts to ${STORE_NAMES[to]}`, [`${command} --no-open`], pause)],
    after: [manualStep(`open ${STORE_NAMES[to]} for writes`, [command], done)],
  };
}

/** Takes a removed region or Aurora replica out of service while it is connected. The rest is deleted at the end. */
export function regionRemovalSteps(input: PlanInput, queue: StackQueue): readonly Step[] {
  const { name, before, after, base } = input;
  const isInRemovedRegion = ({ region }: AssembledStack) =>
    !after.some((stack) => stack.region === region && stack.layer === 'services');
  const hasServices = (region: string) => before.some((stack) => stack.region === region && stack.layer === 'services');
  const stopServing = queue.delete(
    (stack) =>
      isInRemovedRegion(stack) &&
      hasServices(stack.region) &&
      ['monitoring', 'edge', 'services'].includes(stack.layer ?? ''),
  );
  const removedStacks = before.filter((old) => !after.some((stack) => stack.name === old.name));
  const clusters = accountsClusters(removedStacks).filter(({ stack }) => stack.region !== primaryOf(after));
  if (clusters.length === 0 || input.isFirstDeploy) return stopServing;
  const note = 'the MySQL writer is now in the primary region, even if it had been moved';
  return [
    ...atCommit(base, manualStep('move the MySQL writer', [switchoverCommand(input)], note)),
    ...stopServing,
    ...clusters.filter(({ resource }) => isRetained(resource)).map((cluster) => detachStep(name, cluster)),
  ];
}

/** CloudFormation does not detach a retained cluster, which would otherwise keep replicating. */
function detachStep(name: string, { stack: { account, region } }: StackResource): Step {
  const cluster = auroraClusterName({ name }, region);
  const arn = `arn:aws:rds:${region}:${account}:cluster:${cluster}`;
  const commands = [
    `aws rds remove-from-global-cluster --region ${region} --global-cluster-identifier ${globalDatabaseName({ name })} --db-cluster-identifier ${arn}`,
    `aws rds wait db-cluster-available --region ${region} --db-cluster-identifier ${cluster}`,
  ];
  const note = `${cluster} keeps a copy of all accounts, and is billed, until you delete it in the RDS console`;
  return manualStep(`detach ${cluster}`, commands, note);
}

/** Moves the writer to the primary region. It does nothing if the writer is already there. */
function switchoverCommand({ name, after }: PlanInput): string {
  return `npx picl-idp region switchover ${primaryOf(after)} --environment ${name}`;
}

function primaryOf(stacks: readonly AssembledStack[]): string | undefined {
  return stacks.find(({ layer }) => layer === 'services')?.region;
}
