/**
 * `npm run guard` rules for changes that would break the Cassandra cluster: removing a node, changing its name or
 * location, or lowering replication.
 */

import type { VolumeConfig } from '../../app/cassandra/node/configuration/volume.ts';
import { NODE_TAG, VOLUME_TAG } from '../../lib/names.ts';
import { type AssembledStack, asObject, keyOf, resourcesOf, type StackResource, tagOf } from '../assembly.ts';
import { scriptOf } from '../topology/user-data.ts';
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
export function cassandraNodesIn(stacks: readonly AssembledStack[]): readonly TemplateNode[] {
  return resourcesOf(stacks, 'AWS::EC2::Volume').flatMap((volume) => {
    const { stack, resource } = volume;
    const name = tagOf(resource, NODE_TAG);
    if (name === undefined) return [];
    const attached = `${VOLUME_TAG}=${tagOf(resource, VOLUME_TAG)}`;
    const launch = resourcesOf([stack], 'AWS::EC2::LaunchTemplate').find(
      (one) => settingsOf(one)['ATTACH_VOLUME_TAG'] === attached,
    );
    const key = [environmentOf(stack), stack.region, name].join(' ');
    return [{ name, key, volume, launch, settings: launch === undefined ? {} : settingsOf(launch) }];
  });
}

function settingsOf({ resource }: StackResource): TemplateNode['settings'] {
  const script = scriptOf(asObject(resource.Properties?.['LaunchTemplateData'])['UserData']) ?? '';
  return Object.fromEntries([...script.matchAll(/^([A-Z][A-Z0-9_]*)=(.*)$/gm)].map(([, name, value]) => [name, value]));
}

export interface NodeChanges {
  readonly added: readonly TemplateNode[];
  readonly removed: readonly TemplateNode[];
  readonly kept: readonly { readonly old: TemplateNode; readonly now: TemplateNode }[];
}

export function diffCassandraNodes({ before, after }: BeforeAfter): NodeChanges {
  const old = new Map(cassandraNodesIn(before).map((member) => [member.key, member]));
  const now = cassandraNodesIn(after);
  return {
    added: now.filter(({ key }) => !old.has(key)),
    removed: [...old.values()].filter(({ key }) => !now.some((member) => member.key === key)),
    kept: now.flatMap((member) => {
      const former = old.get(member.key);
      return former === undefined ? [] : [{ old: former, now: member }];
    }),
  };
}

/** Returns the change in the replication factor of the node's data center: positive for an increase. */
export function replicasAdded({ old, now }: NodeChanges['kept'][number]): number {
  return Number(now.settings['RING_NODE_REPLICATION_FACTOR']) - Number(old.settings['RING_NODE_REPLICATION_FACTOR']);
}

/** @param stackSets the stacks of one environment. @returns no findings if the entire environment is removed. */
export function refusedCassandraChanges(stackSets: BeforeAfter): readonly Refusal[] {
  if (stackSets.after.length === 0) return [];
  const changes = diffCassandraNodes(stackSets);
  return [
    ...changes.removed.map((member) => removalRefusal(member, changes)),
    ...changes.kept.flatMap((pair) => [...identityRefusals(pair), ...replicationRefusals(pair)]),
  ];
}

function removalRefusal(member: TemplateNode, changes: NodeChanges): Refusal {
  const environment = environmentOf(member.volume.stack);
  const refusal = {
    resource: keyOf(member.volume),
    what: 'loses its Cassandra node',
    why: 'Unless the node leaves the cluster before the deploy, the others count it as down and keep replicas on it.',
    isBreaking: true as const,
  };
  const obstacle = removalObstacle(member, changes);
  if (obstacle !== undefined) return { ...refusal, way: [obstacle] };
  const way = [`\`ring remove\` reads the node from \`regions/\`, so run it from the base commit.`];
  return { ...refusal, way, commands: [`npx picl-idp ring remove ${environment} --node ${member.name}`] };
}

/** Explains why `ring remove` would fail and what to do instead. Returns undefined if it would succeed. */
function removalObstacle({ settings, volume }: TemplateNode, { removed, kept }: NodeChanges): string | undefined {
  if (removed.length > 1) {
    return 'Remove one node per change, since `ring remove` needs all other nodes healthy. For a region that is lost, see `ring remove --region` in docs/ring-operation.md.';
  }
  const isInRack = ({ old }: NodeChanges['kept'][number]) =>
    old.volume.stack.region === volume.stack.region && old.settings['RING_NODE_RACK'] === settings['RING_NODE_RACK'];
  // `claims` marks the witness (the tie-breaking node in a third region), which can be removed even as the only
  // node of its rack.
  if (settings['RING_NODE_HOLDS'] === 'claims' || kept.some(isInRack)) return undefined;
  return '`ring remove` cannot remove the only node of a rack. First add another node to its zone in a separate change.';
}

function identityRefusals({ old, now }: NodeChanges['kept'][number]): readonly Refusal[] {
  return Object.entries(IMMUTABLE_SETTINGS)
    .filter(([setting]) => setting in old.settings && old.settings[setting] !== now.settings[setting])
    .map(([setting, label]) => ({
      resource: keyOf(now.launch ?? now.volume),
      what: `changes the ${label} of its Cassandra node from ${old.settings[setting]} to ${now.settings[setting] ?? 'none'}`,
      why: `The node's volume records its ${label}, so Cassandra would not start on the next instance, even after an unplanned restart.`,
      way: [`Leave ${setting} at ${old.settings[setting]}.`],
      isBreaking: true as const,
    }));
}

function replicationRefusals(pair: NodeChanges['kept'][number]): readonly Refusal[] {
  const { old, now } = pair;
  // A full replica becomes a witness, which stores only claims (globally unique rows).
  const losesRows = old.settings['RING_NODE_HOLDS'] === 'everything' && now.settings['RING_NODE_HOLDS'] === 'claims';
  if (!losesRows && !(replicasAdded(pair) < 0)) return [];
  return [
    {
      resource: keyOf(now.launch ?? now.volume),
      what: 'plans fewer replicas in its data center',
      why: 'No command lowers the replication factor of a running cluster, and `cluster init` rejects a cluster that differs from its plan.',
      way: ['Leave `replicationFactor` and the witness region as they are.'],
      isBreaking: true,
    },
  ];
}
