/** `picl-idp doctor` check for orphaned resources that would block a deploy or a stack deletion. */

import type { EC2Client } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { physicalIds } from '../aws/deployed-stack.ts';
import { findGuardDutyResources } from '../aws/guardduty.ts';
import { existingLogGroups, logGroupNames } from '../aws/log-groups.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

/** Resource types with fixed names. Creation fails if the name is already in use. */
const FIXED_NAME_TYPES = ['AWS::Logs::LogGroup', 'AWS::ImageBuilder::Component'];

export const orphanedResourcesCheck: Check = {
  name: 'what is left over',
  async run({ stacks }) {
    const stacksWithFixedNames = stacks.filter((stack) => resourcesOf([stack], ...FIXED_NAME_TYPES).length > 0);
    const stacksWithVpcs = stacks.filter((stack) => resourcesOf([stack], 'AWS::EC2::VPC').length > 0);
    return [
      ...(await checkEach(stacksWithFixedNames, { subject: namesSubject, find: checkNameConflicts })),
      ...(await checkEach(stacksWithVpcs, { subject: networkSubject, find: checkGuardDutyResources })),
    ];
  },
};

async function checkNameConflicts(stack: AssembledStack): Promise<Finding> {
  const subject = namesSubject(stack);
  const ownedIds = [...(await readPhysicalIds(stack)).values()];
  const conflicts = [
    ...(await findOrphanedLogGroups(stack, ownedIds)),
    ...(await findOrphanedComponents(stack, ownedIds)),
  ];
  if (conflicts.length === 0) return { subject, verdict: 'ok', detail: 'no conflicts' };
  const detail = `the deploy would fail because these already exist outside the stack: ${conflicts.map(({ name }) => name).join(', ')}`;
  return { subject, verdict: 'fault', detail, remedy: conflicts.map(({ remedy }) => remedy).join(' && ') };
}

interface NameConflict {
  readonly name: string;
  readonly remedy: string;
}

/**
 * Finds log groups that exist outside the stack. A late write by an AWS service can recreate a log group after its
 * stack has deleted it.
 */
async function findOrphanedLogGroups(
  stack: AssembledStack,
  ownedIds: readonly string[],
): Promise<readonly NameConflict[]> {
  const { CloudWatchLogsClient } = (await import('@aws-sdk/client-cloudwatch-logs')).default;
  const { region } = stack;
  return withClient(new CloudWatchLogsClient({ region }), async (client) => {
    // Names with a per-stack suffix cannot conflict.
    const names = logGroupNames([stack]).filter(({ isFullName }) => isFullName);
    const existing = (await Promise.all(names.map((name) => existingLogGroups(client, name)))).flat();
    return existing
      .filter((name) => !ownedIds.includes(name))
      .map((name) => ({ name, remedy: `aws logs delete-log-group --region ${region} --log-group-name ${name}` }));
  });
}

/**
 * Finds Image Builder components that exist outside the stack. A component can outlive its stack if a recipe still
 * refers to it. The next deploy then fails, because Image Builder rejects a component with the same name and content.
 */
async function findOrphanedComponents(
  stack: AssembledStack,
  ownedIds: readonly string[],
): Promise<readonly NameConflict[]> {
  const names = resourcesOf([stack], 'AWS::ImageBuilder::Component').map(({ resource }) =>
    String(resource.Properties?.['Name']),
  );
  if (names.length === 0) return [];
  const { ImagebuilderClient, ListComponentsCommand } = (await import('@aws-sdk/client-imagebuilder')).default;
  const { region } = stack;
  return withClient(new ImagebuilderClient({ region }), async (client) => {
    const responses = await Promise.all(
      names.map((name) =>
        client.send(
          new ListComponentsCommand({ owner: 'Self', filters: [{ name: 'name', values: [name] }] }),
          timeoutOptions(),
        ),
      ),
    );
    return responses
      .flatMap(({ componentVersionList: versions = [] }) => versions)
      .filter(({ arn = '' }) => !ownedIds.some((id) => id.startsWith(`${arn}/`)))
      .map(({ name = '', arn }) => ({
        name,
        remedy: `aws imagebuilder delete-component --region ${region} --component-build-version-arn ${arn}/1`,
      }));
  });
}

/**
 * Finds the endpoints and security groups that GuardDuty created in the stack's VPCs, which block the deletion of a
 * VPC. They count as orphaned only once the VPC has no instances. Stacks with termination protection are skipped.
 */
async function checkGuardDutyResources(stack: AssembledStack): Promise<readonly Finding[]> {
  const ids = await readPhysicalIds(stack);
  const vpcIds = resourcesOf([stack], 'AWS::EC2::VPC').flatMap(({ id }) => ids.get(id) ?? []);
  if (stack.terminationProtection || vpcIds.length === 0) return [];
  const { EC2Client } = (await import('@aws-sdk/client-ec2')).default;
  return withClient(new EC2Client({ region: stack.region }), async (client) => {
    const resourcesPerVpc = await Promise.all(vpcIds.map((vpcId) => findGuardDutyResources(client, vpcId)));
    const guardDutyIds = resourcesPerVpc.flatMap(({ endpointIds, groupIds }) => [...endpointIds, ...groupIds]);
    const subject = networkSubject(stack);
    if (guardDutyIds.length === 0) return [{ subject, verdict: 'ok', detail: 'can be deleted with its stack' }];
    if (await hasInstances(client, vpcIds)) {
      const monitoredDetail =
        'GuardDuty monitors its instances; `npx picl-idp destroy` removes the GuardDuty resources';
      return [{ subject, verdict: 'ok', detail: monitoredDetail }];
    }
    const detail = `the VPC cannot be deleted while it contains GuardDuty's ${guardDutyIds.join(', ')}`;
    return [{ subject, verdict: 'fault', detail, remedy: `npx picl-idp destroy ${stack.environment} removes them` }];
  });
}

async function hasInstances(client: EC2Client, vpcIds: readonly string[]): Promise<boolean> {
  const { DescribeInstancesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const filters = [
    { Name: 'vpc-id', Values: [...vpcIds] },
    { Name: 'instance-state-name', Values: ['pending', 'running', 'stopping', 'stopped'] },
  ];
  const { Reservations: reservations = [] } = await client.send(
    new DescribeInstancesCommand({ Filters: filters }),
    timeoutOptions(),
  );
  return reservations.length > 0;
}

async function readPhysicalIds(stack: AssembledStack): Promise<ReadonlyMap<string, string>> {
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  return withClient(new CloudFormationClient({ region: stack.region }), (client) => physicalIds(client, stack.name));
}

function namesSubject({ name }: AssembledStack): string {
  return `names of ${name}`;
}

function networkSubject({ name }: AssembledStack): string {
  return `network of ${name}`;
}
