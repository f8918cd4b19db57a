/**
 * Plans the `picl-idp` commands that a change needs in addition to `cdk deploy`, for `npm run review`.
 * Each function takes one environment's name and its stacks before and after the change. The `picl-idp ring` commands
 * manage Cassandra nodes.
 */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, keyOf, resourcesByKey, resourcesOf } from '../assembly.ts';
import { distinctMajorVersions } from '../cassandra/cluster/major-version.ts';
import { type BeforeAfter, environmentOf } from '../guard/before-after.ts';
import {
  diffCassandraNodes,
  listCassandraNodes,
  replicationFactorDelta,
  type TemplateNode,
} from '../guard/cassandra-nodes.ts';
import type { Comparison } from '../guard/compare.ts';
import { hasAurora, storeInUse } from '../topology/stores.ts';
import { imageOf, isFirstBake } from './images.ts';
import type { InstanceChange } from './instances.ts';
import { formatNames } from './labels.ts';
import type { DeployStep } from './recorded-images.ts';
import type { SourceChanges } from './sources.ts';

const SECRET = 'AWS::SecretsManager::Secret';
const SEARCH_DOMAIN = 'AWS::OpenSearchService::Domain';

export interface DeployContext {
  /** The differences between the stacks, without the changes that must be revised before they can be deployed. */
  readonly comparison: Comparison;
  readonly machines: readonly InstanceChange[];
  readonly sources: SourceChanges;
  /** Whether the deploy bakes (builds) new AMIs because the application code changed. Templates do not show this. */
  readonly bakesImages: boolean;
  /** The Cassandra migrations that the new services need. */
  readonly migrations: readonly string[];
  /** The base commit. */
  readonly base: string;
}

/** Plans the deploy of new secrets and the generation of their values. */
export function secretSteps(name: string, { before, after }: BeforeAfter): readonly DeployStep[] {
  const oldSecrets = resourcesByKey(before, SECRET);
  const secretsStacks = after.filter(({ layer }) => layer === 'secrets');
  if (resourcesOf(secretsStacks, SECRET).every((secret) => oldSecrets.has(keyOf(secret)))) return [];
  const commands = [`npx cdk deploy '${name}-*-secrets'`, `npx picl-idp keys init ${name}`];
  return [{ commands, afterwards: 'new secrets have values now, which instances need when they start' }];
}

export function migrationSteps(
  name: string,
  { before, after }: BeforeAfter,
  migrations: readonly string[],
): readonly DeployStep[] {
  if (migrations.length === 0 || [before, after].every((stacks) => storeInUse(stacks) === 'mysql')) return [];
  const commands = [`npx picl-idp cluster migrate ${cassandraOf(name, after)}`];
  return [{ commands, afterwards: `the new services refuse a schema without ${migrations.join(' and ')}` }];
}

/** The arguments of a `cluster` command that select the environment's Cassandra cluster. */
function cassandraOf(name: string, stacks: readonly AssembledStack[]): string {
  return hasAurora(stacks) ? `${name} --store cassandra` : name;
}

/** Plans the removal of Cassandra nodes. It must happen before the deploy, which terminates their instances. */
export function cassandraRemoveSteps(name: string, stackSets: BeforeAfter, base: string): readonly DeployStep[] {
  const { removed } = diffCassandraNodes(stackSets);
  const [removedNode] = removed;
  if (removedNode === undefined) return [];
  if (hasAurora(stackSets.after) && listCassandraNodes(stackSets.after).length === 0)
    return [{ commands: [], afterwards: 'this deploy removes Cassandra, so the store move must be finished by now' }];
  if (removed.length > 1) {
    const afterwards = `${namesOf(removed)} must have left the cluster by now: docs/ring-operation.md, "ring remove"`;
    return [{ commands: [], afterwards }];
  }
  const commands = atCommit(base, [`npx picl-idp ring remove ${name} --node ${removedNode.name}`]);
  return [{ commands, afterwards: `${removedNode.name} has left the cluster; only the base commit still plans it` }];
}

/** Wraps commands in `git switch`, so that they run with the sources of an older commit. */
export function atCommit(commit: string, commands: readonly string[]): readonly string[] {
  return [`git switch --detach ${commit.slice(0, 12)}`, ...commands, 'git switch -'];
}

/**
 * Plans how new Cassandra nodes and replicas join. A new cluster uses `cluster init`. An existing cluster uses
 * `ring add`, because `cluster init` rejects empty nodes once the cluster has accounts.
 */
export function cassandraJoinSteps(name: string, stackSets: BeforeAfter): readonly DeployStep[] {
  const { added, kept } = diffCassandraNodes(stackSets);
  // A node whose AMI id was a placeholder has never run, so it must join the cluster like a new node.
  const nodesWithFirstAmi = kept.filter(({ old: oldNode, now: newNode }) =>
    isFirstBake(imageOf(oldNode.launch), imageOf(newNode.launch)),
  );
  const joining = [...added, ...nodesWithFirstAmi.map(({ now: newNode }) => newNode)];
  if (joining.length > 0 && joining.length === listCassandraNodes(stackSets.after).length)
    return [
      {
        commands: [`npx picl-idp cluster init ${cassandraOf(name, stackSets.after)}`],
        afterwards: `this starts ${namesOf(joining)}`,
      },
    ];
  if (joining.length === 0 && !kept.some((pair) => replicationFactorDelta(pair) > 0)) return [];
  const afterwards =
    joining.length === 0 ? 'this adds the planned replicas' : `this streams data to ${namesOf(joining)}, one at a time`;
  return [{ commands: [`npx picl-idp ring add ${name}`], afterwards }];
}

/**
 * Plans the rolling replacement of changed Cassandra nodes, since a deploy never restarts them. This step comes after
 * `ring add`, because it needs all planned nodes to be healthy.
 */
export function cassandraRestartSteps(
  name: string,
  stackSets: BeforeAfter,
  context: DeployContext,
): readonly DeployStep[] {
  const { bakesImages, sources } = context;
  const nodesToReplace = diffCassandraNodes(stackSets)
    .kept.filter(({ old: oldNode, now: newNode }) => !isFirstBake(imageOf(oldNode.launch), imageOf(newNode.launch)))
    .filter(
      ({ old: oldNode, now: newNode }) =>
        bakesImages || !isDeepStrictEqual(launchDataOf(oldNode), launchDataOf(newNode)),
    );
  if (nodesToReplace.length === 0) return [];
  const isUpgrade = nodesToReplace.some(({ old: oldNode, now: newNode }) => {
    const releases = [
      sources.releases.before(imageOf(oldNode.launch)),
      sources.releases.after(imageOf(newNode.launch)),
    ];
    return distinctMajorVersions(releases.flatMap(({ cassandraVersion }) => cassandraVersion ?? [])).length > 1;
  });
  const names = namesOf(nodesToReplace.map(({ now: newNode }) => newNode));
  const commands = [`npx picl-idp ring ${isUpgrade ? 'upgrade' : 'roll'} ${name}`];
  return [{ commands, afterwards: `this replaces the instances of ${names}, one at a time` }];
}

function launchDataOf({ launch }: TemplateNode): unknown {
  return launch?.resource.Properties?.['LaunchTemplateData'];
}

function namesOf(nodes: readonly TemplateNode[]): string {
  return formatNames(nodes.map(({ name }) => name));
}

/** Whether `logs init` must apply a change that the templates do not show. */
export function hasOpenSearchSetupChange(after: readonly AssembledStack[], sources: DeployContext['sources']): boolean {
  const [domain] = resourcesOf(after, SEARCH_DOMAIN);
  if (domain === undefined) return false;
  const name = environmentOf(domain.stack);
  const { before, after: newSettings } = sources.operatorSettings;
  return sources.isLogSchemaChanged || (before !== undefined && !isDeepStrictEqual(before[name], newSettings[name]));
}

/**
 * Plans `logs init` if the OpenSearch domain is new or its setup changed. The command is idempotent, so it is also
 * planned if the base commit's settings are unknown.
 */
export function logsSteps(
  name: string,
  stackSets: BeforeAfter,
  { comparison, sources }: DeployContext,
): readonly DeployStep[] {
  const domains = resourcesOf(stackSets.after, SEARCH_DOMAIN).map(keyOf);
  if (domains.length === 0) return [];
  const oldDomains = resourcesByKey(stackSets.before, SEARCH_DOMAIN);
  const isNew = (key: string) =>
    !oldDomains.has(key) || comparison.changes.losses.some(({ resource }) => resource === key);
  const areBaseSettingsUnknown = sources.operatorSettings.before === undefined;
  return domains.some(isNew) || areBaseSettingsUnknown || hasOpenSearchSetupChange(stackSets.after, sources)
    ? [logsInitStep(name)]
    : [];
}

export function logsInitStep(name: string): DeployStep {
  const afterwards = 'OpenSearch gets its retention policy, index template and dashboard only from this command';
  return { commands: [`npx picl-idp logs init ${name}`], afterwards };
}
