/** Plans how Cassandra nodes leave, join and restart. `picl-idp deploy` leaves all of this to the operator. */

import { isDeepStrictEqual } from 'node:util';
import { distinctMajorVersions } from '../cassandra/cluster/major-version.ts';
import {
  diffCassandraNodes,
  listCassandraNodes,
  type NodeChanges,
  replicationFactorDelta,
  type TemplateNode,
} from '../guard/cassandra-nodes.ts';
import { imageOf } from '../topology/instance-groups.ts';
import { isFirstBake } from './images.ts';
import { formatNames } from './labels.ts';
import { atCommit, followUp, manualStep, type PlanInput, type Step } from './step.ts';

type KeptNode = NodeChanges['kept'][number];

/** Nodes must leave before the deploy, which terminates their instances. */
export function cassandraRemoveSteps(input: PlanInput): readonly Step[] {
  const { removed } = diffCassandraNodes(input);
  const names = namesOf(removed);
  const title = `remove ${names} from Cassandra`;
  if (removed.length === 0) return [];
  if (listCassandraNodes(input.after).length === 0)
    return [manualStep(title, [], 'this deploy removes Cassandra, so the store move must be finished by now')];
  if (removed.length > 1)
    return [
      manualStep(
        title,
        [],
        `${names} must have left the cluster by now: docs/operations/ring-operation.md, "ring remove"`,
      ),
    ];
  const commands = [`npx picl-idp ring remove ${input.name} --node ${names}`];
  return [
    followUp(
      'reach Cassandra',
      'if the base commit has no picl-idp deploy, forward a port and add --contact, as in its docs/ring-operation.md',
    ),
    ...atCommit(
      input.base,
      manualStep(title, commands, `${names} has left the cluster; only the base commit still plans it`),
    ),
  ];
}

/** Plans how nodes and replicas join an existing cluster. `cluster init` starts the nodes of a new one. */
export function cassandraJoinSteps(input: PlanInput): readonly Step[] {
  if (input.newStores.includes('cassandra')) return [];
  const { added, kept } = diffCassandraNodes(input);
  const joining = [...added, ...kept.filter(hasNeverRun).map(({ now }) => now)];
  if (joining.length === 0 && !kept.some((node) => replicationFactorDelta(node) > 0)) return [];
  const note =
    joining.length === 0 ? 'this adds the planned replicas' : `this streams data to ${namesOf(joining)}, one at a time`;
  return [manualStep('add Cassandra nodes or replicas', [`npx picl-idp ring add ${input.name}`], note)];
}

/** Plans the rolling replacement of changed nodes. It comes last, because it needs all planned nodes to be healthy. */
export function cassandraRestartSteps(input: PlanInput): readonly Step[] {
  const { name, buildsImages, releases } = input;
  const running = diffCassandraNodes(input).kept.filter((node) => !hasNeverRun(node));
  const reconfigured = running.filter(({ old, now }) => !isDeepStrictEqual(launchDataOf(old), launchDataOf(now)));
  const outdated = buildsImages ? running : reconfigured;
  if (outdated.length === 0) return [];
  const isUpgrade = outdated.some(({ old, now }) => {
    const nodeReleases = [releases.before(imageOf(old.launch)), releases.after(imageOf(now.launch))];
    return distinctMajorVersions(nodeReleases.flatMap(({ cassandraVersion }) => cassandraVersion ?? [])).length > 1;
  });
  return [
    {
      title: 'restart Cassandra nodes',
      commands: [`npx picl-idp ring ${isUpgrade ? 'upgrade' : 'roll'} ${name}`],
      afterwards: `this replaces the instances of ${namesOf(outdated.map(({ now }) => now))}, one at a time`,
      // Every release changes the built Cassandra image too, but the services do not need the nodes to run it.
      action: { kind: isUpgrade || reconfigured.length > 0 ? 'restart' : 'follow-up' },
    },
  ];
}

/** Whether the node had only a placeholder AMI id so far. */
function hasNeverRun({ old, now }: KeptNode): boolean {
  return isFirstBake(imageOf(old.launch), imageOf(now.launch));
}

function launchDataOf({ launch }: TemplateNode): unknown {
  return launch?.resource.Properties?.['LaunchTemplateData'];
}

function namesOf(nodes: readonly TemplateNode[]): string {
  return formatNames(nodes.map(({ name }) => name));
}
