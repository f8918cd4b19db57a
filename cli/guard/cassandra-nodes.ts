/**
 * `picl-idp guard` rules for changes that would break the Cassandra cluster: removing a node, changing its name or
 * location, or lowering replication.
 */

import type { VolumeConfig } from '../../app/cassandra/node/configuration/volume.ts';
import { NODE_TAG, VOLUME_TAG } from '../../lib/model/names.ts';
import { type AssembledStack, asObject, keyOf, resourcesOf, type StackResource, tagOf } from '../topology/assembly.ts';
import { storeInUse } from '../topology/stores.ts';
import { extractScript } from '../topology/user-data.ts';
import { type BeforeAfter, environmentOf } from './before-after.ts';
import type { Refusal } from './refusal.ts';

/**
 * Settings that a node records on its volume at first start and verifies at every restart, each with its label for
 * messages. The key type makes the compiler report a missing setting.
 */
const IMMUTABLE_SETTINGS: Readonly<
  Record<Exclude<keyof VolumeConfig, 'RING_NODE_DATA_FOLDER' | 'RING_NODE_VOLUME'>, string>
> = {
  RING_NODE_NAME: 'name',
  RING_NODE_CLUSTER: 'cluster name',
  RING_NODE_DATA_CENTRE: 'data center',
  RING_NODE_RACK: 'rack',
};

export interface TemplateNode {
  readonly name: string;
  /** Identifies the node across commits by its environment, region and name. */
  readonly key: string;
  readonly volume: StackResource;
  /** The launch template whose instance attaches the volume. */
  readonly launch: StackResource | undefined;
  /** The `NAME=value` settings in the launch template's user data. */
  readonly settings: Readonly<Record<string, string>>;
}

/**
 * Lists the stacks' Cassandra nodes. Reads templates directly, so it also works for commits that the topology model
 * cannot parse.
 */
export function listCassandraNodes(stacks: readonly AssembledStack[]): readonly TemplateNode[] {
  return resourcesOf(stacks, 'AWS::EC2::Volume').flatMap((volume) => {
    const { stack, resource } = volume;
    const name = tagOf(resource, NODE_TAG);
    if (name === undefined) return [];
    const volumeTag = `${VOLUME_TAG}=${tagOf(resource, VOLUME_TAG)}`;
    const launch = resourcesOf([stack], 'AWS::EC2::LaunchTemplate').find(
      (launchTemplate) => readUserDataSettings(launchTemplate)['ATTACH_VOLUME_TAG'] === volumeTag,
    );
    const key = [environmentOf(stack), stack.region, name].join(' ');
    return [{ name, key, volume, launch, settings: launch === undefined ? {} : readUserDataSettings(launch) }];
  });
}

function readUserDataSettings({ resource }: StackResource): TemplateNode['settings'] {
  const script = extractScript(asObject(resource.Properties?.['LaunchTemplateData'])['UserData']) ?? '';
  return Object.fromEntries([...script.matchAll(/^([A-Z][A-Z0-9_]*)=(.*)$/gm)].map(([, name, value]) => [name, value]));
}

export interface NodeChanges {
  readonly added: readonly TemplateNode[];
  readonly removed: readonly TemplateNode[];
  readonly kept: readonly { readonly old: TemplateNode; readonly now: TemplateNode }[];
}

export function diffCassandraNodes({ before, after }: BeforeAfter): NodeChanges {
  const oldNodes = new Map(listCassandraNodes(before).map((node) => [node.key, node]));
  const newNodes = listCassandraNodes(after);
  return {
    added: newNodes.filter(({ key }) => !oldNodes.has(key)),
    removed: [...oldNodes.values()].filter(({ key }) => !newNodes.some((node) => node.key === key)),
    kept: newNodes.flatMap((node) => {
      const oldNode = oldNodes.get(node.key);
      return oldNode === undefined ? [] : [{ old: oldNode, now: node }];
    }),
  };
}

/** Returns the change in the replication factor of the node's data center: positive for an increase. */
export function replicationFactorDelta({ old: oldNode, now: newNode }: NodeChanges['kept'][number]): number {
  return (
    Number(newNode.settings['RING_NODE_REPLICATION_FACTOR']) - Number(oldNode.settings['RING_NODE_REPLICATION_FACTOR'])
  );
}

/** @param stackSets the stacks of one environment. @returns no findings if the entire cluster is removed. */
export function refusedCassandraChanges(stackSets: BeforeAfter): readonly Refusal[] {
  const isRetired = storeInUse(stackSets.after) === 'mysql' && listCassandraNodes(stackSets.after).length === 0;
  if (stackSets.after.length === 0 || isRetired) return [];
  const changes = diffCassandraNodes(stackSets);
  return [
    ...changes.removed.map((node) => removalRefusal(node, changes)),
    ...changes.kept.flatMap((pair) => [...immutableSettingRefusals(pair), ...replicationRefusals(pair)]),
  ];
}

function removalRefusal(node: TemplateNode, changes: NodeChanges): Refusal {
  const environment = environmentOf(node.volume.stack);
  const refusal = {
    resource: keyOf(node.volume),
    what: 'loses its Cassandra node',
    why: 'Unless the node leaves the cluster before the deploy, the others count it as down and keep replicas on it.',
    isBreaking: true as const,
  };
  const obstacle = removalObstacle(node, changes);
  if (obstacle !== undefined) return { ...refusal, way: [obstacle] };
  const workaround = [`\`ring remove\` reads the node from \`regions/\`, so run it from the base commit.`];
  return { ...refusal, way: workaround, commands: [`npx picl-idp ring remove ${environment} --node ${node.name}`] };
}

/** Explains why `ring remove` would fail and what to do instead. Returns undefined if it would succeed. */
function removalObstacle({ settings, volume }: TemplateNode, { removed, kept }: NodeChanges): string | undefined {
  if (removed.length > 1) {
    return 'Remove one node per change, since `ring remove` needs all other nodes healthy. For a region that is lost, see `ring remove --region` in docs/operations/ring-operation.md.';
  }
  const isInSameRack = ({ old: oldNode }: NodeChanges['kept'][number]) =>
    oldNode.volume.stack.region === volume.stack.region &&
    oldNode.settings['RING_NODE_RACK'] === settings['RING_NODE_RACK'];
  // `claims` marks the witness (the tie-breaking node in a third region), which can be removed even as the only
  // node of its rack.
  if (settings['RING_NODE_HOLDS'] === 'claims' || kept.some(isInSameRack)) return undefined;
  return '`ring remove` cannot remove the only node of a rack. First add another node to its zone in a separate change.';
}

function immutableSettingRefusals({ old: oldNode, now: newNode }: NodeChanges['kept'][number]): readonly Refusal[] {
  return Object.entries(IMMUTABLE_SETTINGS)
    .filter(([setting]) => setting in oldNode.settings && oldNode.settings[setting] !== newNode.settings[setting])
    .map(([setting, label]) => ({
      resource: keyOf(newNode.launch ?? newNode.volume),
      what: `changes the ${label} of its Cassandra node from ${oldNode.settings[setting]} to ${newNode.settings[setting] ?? 'none'}`,
      why: `The node's volume records its ${label}, so Cassandra would not start on the next instance, even after an unplanned restart.`,
      way: [`Leave ${setting} at ${oldNode.settings[setting]}.`],
      isBreaking: true as const,
    }));
}

function replicationRefusals(pair: NodeChanges['kept'][number]): readonly Refusal[] {
  const { old: oldNode, now: newNode } = pair;
  // A full replica becomes a witness, which stores only claims (globally unique rows).
  const becomesWitness =
    oldNode.settings['RING_NODE_HOLDS'] === 'everything' && newNode.settings['RING_NODE_HOLDS'] === 'claims';
  if (!becomesWitness && !(replicationFactorDelta(pair) < 0)) return [];
  return [
    {
      resource: keyOf(newNode.launch ?? newNode.volume),
      what: 'plans fewer replicas in its data center',
      why: 'No command lowers the replication factor of a running cluster, and `cluster init` rejects a cluster that differs from its plan.',
      way: ['Leave `replicationFactor` and the witness region as they are.'],
      isBreaking: true,
    },
  ];
}
