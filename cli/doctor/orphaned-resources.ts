/** `picl-idp doctor` check for orphaned resources that would block a deploy or a stack deletion. */

import type { EC2Client } from '@aws-sdk/client-ec2';
import { bounded, using } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { physicalIds } from '../deployed-stack.ts';
import { findGuardDuty } from '../guardduty.ts';
import { existingLogGroups, logGroupNames } from '../log-groups.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

/** Resource types with fixed names. Creation fails if the name is already in use. */
const FIXED_NAMES = ['AWS::Logs::LogGroup', 'AWS::ImageBuilder::Component'];

export const orphanedResourcesCheck: Check = {
  name: 'what is left over',
  async run({ stacks }) {
    const named = stacks.filter((stack) => resourcesOf([stack], ...FIXED_NAMES).length > 0);
    const networks = stacks.filter((stack) => resourcesOf([stack], 'AWS::EC2::VPC').length > 0);
    return [
      ...(await checkEach(named, { subject: namesSubject, find: findTakenNames })),
      ...(await checkEach(networks, { subject: networkSubject, find: checkGuardDutyResources })),
    ];
  },
};

async function findTakenNames(stack: AssembledStack): Promise<Finding> {
  const subject = namesSubject(stack);
  const own = [...(await idsOf(stack)).values()];
  const taken = [...(await takenLogGroups(stack, own)), ...(await takenComponents(stack, own))];
  if (taken.length === 0) return { subject, verdict: 'ok', detail: 'no conflicts' };
  const detail = `the deploy would fail because these already exist outside the stack: ${taken.map(({ name }) => name).join(', ')}`;
  return { subject, verdict: 'fault', detail, remedy: taken.map(({ remedy }) => remedy).join(' && ') };
}

interface NameConflict {
  readonly name: string;
  readonly remedy: string;
}

/** A late write by an AWS service can recreate a log group after its stack has deleted it. */
async function takenLogGroups(stack: AssembledStack, own: readonly string[]): Promise<readonly NameConflict[]> {
  const { CloudWatchLogsClient } = (await import('@aws-sdk/client-cloudwatch-logs')).default;
  const { region } = stack;
  return using(new CloudWatchLogsClient({ region }), async (client) => {
    // Names with a per-stack suffix cannot conflict.
    const names = logGroupNames([stack]).filter(({ isWhole }) => isWhole);
    const existing = (await Promise.all(names.map((name) => existingLogGroups(client, name)))).flat();
    return existing
      .filter((name) => !own.includes(name))
      .map((name) => ({ name, remedy: `aws logs delete-log-group --region ${region} --log-group-name ${name}` }));
  });
}

/**
 * Image Builder keeps a component while a recipe refers to it, and rejects a duplicate with the same name and content.
 */
async function takenComponents(stack: AssembledStack, own: readonly string[]): Promise<readonly NameConflict[]> {
  const names = resourcesOf([stack], 'AWS::ImageBuilder::Component').map(({ resource }) =>
    String(resource.Properties?.['Name']),
  );
  if (names.length === 0) return [];
  const { ImagebuilderClient, ListComponentsCommand } = (await import('@aws-sdk/client-imagebuilder')).default;
  const { region } = stack;
  return using(new ImagebuilderClient({ region }), async (client) => {
    const found = await Promise.all(
      names.map((name) =>
        client.send(
          new ListComponentsCommand({ owner: 'Self', filters: [{ name: 'name', values: [name] }] }),
          bounded(),
        ),
      ),
    );
    return found
      .flatMap(({ componentVersionList: versions = [] }) => versions)
      .filter(({ arn = '' }) => !own.some((id) => id.startsWith(`${arn}/`)))
      .map(({ name = '', arn }) => ({
        name,
        remedy: `aws imagebuilder delete-component --region ${region} --component-build-version-arn ${arn}/1`,
      }));
  });
}

/**
 * Finds GuardDuty resources in the VPCs of stacks without termination protection. They count as orphaned only once the
 * VPC has no instances.
 */
async function checkGuardDutyResources(stack: AssembledStack): Promise<readonly Finding[]> {
  const ids = await idsOf(stack);
  const networks = resourcesOf([stack], 'AWS::EC2::VPC').flatMap(({ id }) => ids.get(id) ?? []);
  if (stack.terminationProtection || networks.length === 0) return [];
  const { EC2Client } = (await import('@aws-sdk/client-ec2')).default;
  return using(new EC2Client({ region: stack.region }), async (client) => {
    const parts = await Promise.all(networks.map((vpcId) => findGuardDuty(client, vpcId)));
    const found = parts.flatMap(({ endpointIds, groupIds }) => [...endpointIds, ...groupIds]);
    const subject = networkSubject(stack);
    if (found.length === 0) return [{ subject, verdict: 'ok', detail: 'can be deleted with its stack' }];
    if (await hasInstances(client, networks)) {
      const watched = 'GuardDuty monitors its instances; `npm run destroy` removes the GuardDuty resources';
      return [{ subject, verdict: 'ok', detail: watched }];
    }
    const detail = `the VPC cannot be deleted while it contains GuardDuty's ${found.join(', ')}`;
    return [{ subject, verdict: 'fault', detail, remedy: `npm run destroy -- ${stack.environment} removes them` }];
  });
}

async function hasInstances(client: EC2Client, networks: readonly string[]): Promise<boolean> {
  const { DescribeInstancesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const filters = [
    { Name: 'vpc-id', Values: [...networks] },
    { Name: 'instance-state-name', Values: ['pending', 'running', 'stopping', 'stopped'] },
  ];
  const { Reservations: found = [] } = await client.send(new DescribeInstancesCommand({ Filters: filters }), bounded());
  return found.length > 0;
}

async function idsOf(stack: AssembledStack): Promise<ReadonlyMap<string, string>> {
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  return using(new CloudFormationClient({ region: stack.region }), (client) => physicalIds(client, stack.name));
}

function namesSubject({ name }: AssembledStack): string {
  return `names of ${name}`;
}

function networkSubject({ name }: AssembledStack): string {
  return `network of ${name}`;
}
