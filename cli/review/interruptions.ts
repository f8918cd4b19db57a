/** Finds the changes that interrupt service, for `picl-idp review` and `picl-idp deploy`. */

import { isDeepStrictEqual } from 'node:util';
import { type BeforeAfter, environmentOf, filterByEnvironment, pairResources } from '../guard/before-after.ts';
import { compareTemplates, templatesOf } from '../guard/changes.ts';
import { storeChange } from '../guard/store-change.ts';
import { retiredSyncNodes } from '../guard/sync-node.ts';
import { isFirstBake } from '../plan/images.ts';
import { formatNames } from '../plan/labels.ts';
import {
  type AssembledStack,
  asObject,
  keyOf,
  type Properties,
  resourcesByKey,
  resourcesOf,
} from '../topology/assembly.ts';
import { imageOf, instanceGroups } from '../topology/instance-groups.ts';
import { AURORA_CLUSTER, isSyncStack, storeInUse } from '../topology/stores.ts';

export interface Interruption {
  readonly environment: string;
  /** A sentence that names the change. */
  readonly what: string;
  /** Sentences that say who is affected, and how. */
  readonly effect: string;
}

/** `change` is a clause that "in REGION" completes. */
interface Finding {
  readonly change: string;
  readonly region: string;
  readonly effect: string;
}

const DB_INSTANCE = 'AWS::RDS::DBInstance';
const RESTARTING_PROPERTIES = [
  'DBInstanceClass',
  'CACertificateIdentifier',
  'DBParameterGroupName',
  'EngineVersion',
  'Port',
];
/** Parameters that are known to apply without a reboot. Any other may be static. */
const DYNAMIC_PARAMETERS = [
  'max_allowed_packet',
  'max_connections',
  'require_secure_transport',
  'sql_mode',
  'long_query_time',
  'slow_query_log',
];
const AURORA_RESTART =
  'While the writer restarts, users in every region get 503 for logins and other writes. While a reader restarts, reads in its region can fail.';
const SYNC_PAUSES = 'Sync pauses for users in every region, and their devices retry later. Accounts are not affected.';
const LOGS_DELAYED = 'Operators get logs and log-based alarms late. Users are not affected.';
const REQUESTS_FAIL =
  "The region's users lose open connections, and their requests can fail until the new route works.";

/** The label of each type that carries traffic, and the effect of replacing or removing one. */
const TRAFFIC_TYPES: Readonly<Record<string, readonly [label: string, effect: string]>> = {
  'AWS::ElasticLoadBalancingV2::LoadBalancer': ['A load balancer', REQUESTS_FAIL],
  'AWS::ElasticLoadBalancingV2::Listener': ['A listener', REQUESTS_FAIL],
  'AWS::ElasticLoadBalancingV2::TargetGroup': ['A target group', REQUESTS_FAIL],
  'AWS::EC2::NatGateway': [
    'A NAT gateway',
    "Outbound connections drop, so the region's users can miss email and push notifications.",
  ],
  'AWS::EC2::VPCEndpoint': [
    'A VPC endpoint',
    "Calls to its AWS service fail briefly, and so can the requests of the region's users.",
  ],
  'AWS::EC2::VPCPeeringConnection': [
    'A peering connection',
    'Users get 503 for writes that need the other region, such as sign-ups, while the regions are disconnected.',
  ],
  [DB_INSTANCE]: ['An Aurora instance', AURORA_RESTART],
};

/** @param options.hasNewImages whether the deploy brings new AMIs. Masked templates do not show a new built image. */
export function findInterruptions(stackSets: BeforeAfter, options = { hasNewImages: false }): readonly Interruption[] {
  return [...new Set(stackSets.after.map(environmentOf))].flatMap((environment) => {
    const stacks = filterByEnvironment(stackSets, environment);
    // While the accounts are on Cassandra, only Sync can have an Aurora cluster that is in use.
    const auroraStacks =
      storeInUse(stacks.before) === 'cassandra' ? { ...stacks, after: stacks.after.filter(isSyncStack) } : stacks;
    const findings = [
      ...servingChanges(stacks),
      ...syncNodeChanges(stacks),
      ...singleInstanceReplacements(stacks, options.hasNewImages),
      ...auroraRestarts(auroraStacks),
      ...auroraReboots(auroraStacks),
      ...trafficChanges(stacks),
      ...openSearchRestarts(stacks),
    ];
    return [...Map.groupBy(findings, ({ change, effect }) => change + effect).values()].flatMap((similar) => {
      const regions = formatNames(similar.map(({ region }) => region));
      return similar
        .slice(0, 1)
        .map(({ change, effect }) => ({ environment, what: `${change} in ${regions}.`, effect }));
    });
  });
}

function servingChanges(stackSets: BeforeAfter): readonly Finding[] {
  const move = storeChange(stackSets);
  const servingStacks = stackSets.before.filter(({ layer }) => layer === 'services' || layer === 'box');
  return servingStacks.flatMap(({ name, region }) => {
    if (!stackSets.after.some((stack) => stack.name === name)) {
      const writerWarning =
        storeInUse(stackSets.before) === 'mysql'
          ? ' If it has the MySQL writer, writes fail for all users until the writer is moved.'
          : '';
      const effect = `The region's users get errors until their cached DNS records expire.${writerWarning}`;
      return [{ change: 'Service ends', region, effect }];
    }
    if (move === undefined) return [];
    const effect = 'All users get 503 for logins and other writes until the move ends. Signed-in users keep syncing.';
    return [{ change: `The accounts move from ${move.from} to ${move.to}`, region, effect }];
  });
}

function syncNodeChanges(stackSets: BeforeAfter): readonly Finding[] {
  return retiredSyncNodes(stackSets).map(({ stack: { region }, successor, isReplaced }) => {
    const isDrained = successor !== undefined && !isReplaced;
    const fate = isDrained ? 'are moved' : 'cannot sync until they are moved';
    const effect = `Its users ${fate} to ${successor ?? 'another node'}, where their devices upload everything again. Accounts are not affected.`;
    return { change: 'The storage node stops serving', region, effect };
  });
}

/** @param usual the effect in a stack that serves accounts. */
function effectIn(stack: AssembledStack, usual: string): string {
  if (isSyncStack(stack)) return SYNC_PAUSES;
  return stack.layer === 'logs' ? LOGS_DELAYED : usual;
}

/** A box or a log router is terminated before its replacement starts, because only one can attach the volume. */
function singleInstanceReplacements({ before, after }: BeforeAfter, hasNewImages: boolean): readonly Finding[] {
  const oldResources = resourcesByKey(before);
  return after
    .filter(({ layer }) => layer === 'box' || layer === 'logs')
    .flatMap((stack) => {
      const [group, ...others] = instanceGroups([stack]);
      if (group === undefined || others.length > 0 || !before.some(({ name }) => name === stack.name)) return [];
      const oldLaunch = oldResources.get(keyOf(group.launch));
      const oldData = asObject(oldLaunch?.resource.Properties?.['LaunchTemplateData']);
      if (isFirstBake(imageOf(oldLaunch), group.imageId)) return [];
      if (!hasNewImages && isDeepStrictEqual(oldData, group.launchData)) return [];
      const { region } = stack;
      if (stack.layer === 'logs') return [{ change: 'The only log router is replaced', region, effect: LOGS_DELAYED }];
      const effect = 'No user can sign in or sync until the new instance has started, which takes a few minutes.';
      return [{ change: "The box's only instance is replaced", region, effect }];
    });
}

function auroraRestarts(stackSets: BeforeAfter): readonly Finding[] {
  return pairResources(stackSets, DB_INSTANCE, AURORA_CLUSTER).flatMap(({ old, now, stack }) =>
    changedKeys(old, now)
      .filter((name) => RESTARTING_PROPERTIES.includes(name))
      .map((name) => ({
        change: `Aurora restarts to change its ${name}`,
        region: stack.region,
        effect: effectIn(stack, AURORA_RESTART),
      })),
  );
}

function auroraReboots(stackSets: BeforeAfter): readonly Finding[] {
  const groups = pairResources(stackSets, 'AWS::RDS::DBClusterParameterGroup', 'AWS::RDS::DBParameterGroup');
  return groups.flatMap(({ old, now, stack }) => {
    const { region } = stack;
    const changed = changedKeys(asObject(old['Parameters']), asObject(now['Parameters']));
    const names = changed.filter((name) => !DYNAMIC_PARAMETERS.includes(name));
    if (names.length === 0) return [];
    const commands = resourcesOf([stack], DB_INSTANCE).map(
      ({ resource }) =>
        `\`aws rds reboot-db-instance --region ${region} --db-instance-identifier ${resource.Properties?.['DBInstanceIdentifier']}\``,
    );
    const effect = `If RDS shows pending-reboot after the deploy, run ${commands.join(', wait until it is available, and run ')}. ${effectIn(stack, AURORA_RESTART)}`;
    return [{ change: `Aurora may need a reboot to apply ${names.join(', ')}`, region, effect }];
  });
}

function trafficChanges({ before, after }: BeforeAfter): readonly Finding[] {
  // A removed region has its own finding.
  const remaining = before.filter(({ name }) => after.some((stack) => stack.name === name));
  const updated = after.filter(({ name }) => remaining.some((stack) => stack.name === name));
  const oldResources = resourcesByKey(remaining);
  return compareTemplates(templatesOf(remaining), templatesOf(updated)).losses.flatMap(
    ({ resource, type, fate, movedTo }) => {
      const [label, effect] = TRAFFIC_TYPES[type] ?? [];
      const stack = oldResources.get(resource)?.stack;
      if (effect === undefined || stack === undefined || fate === 'may be replaced') return [];
      const change = `${label} of the ${stack.layer} stack ${movedTo === undefined ? fate : 'is replaced'}`;
      return [{ change, region: stack.region, effect: effectIn(stack, effect) }];
    },
  );
}

function openSearchRestarts(stackSets: BeforeAfter): readonly Finding[] {
  const redeploying = ['ClusterConfig', 'EBSOptions', 'EngineVersion', 'VPCOptions', 'AdvancedOptions'];
  return pairResources(stackSets, 'AWS::OpenSearchService::Domain')
    .filter(({ old }) => (asObject(old['ClusterConfig'])['InstanceCount'] ?? 1) === 1)
    .filter(({ old, now }) => changedKeys(old, now).some((name) => redeploying.includes(name)))
    .map(({ stack }) => ({
      change: 'The only OpenSearch node is reconfigured',
      region: stack.region,
      effect: 'Operators may be unable to search logs meanwhile. Users are not affected.',
    }));
}

function changedKeys(before: Properties, after: Properties): readonly string[] {
  return Object.keys({ ...before, ...after }).filter((key) => !isDeepStrictEqual(before[key], after[key]));
}
