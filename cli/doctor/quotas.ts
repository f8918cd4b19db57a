/** `picl-idp doctor` check that each region's service quotas cover the environment at maximum scale. */

import type { _InstanceType, EC2Client } from '@aws-sdk/client-ec2';
import type { DBClusterMessage, DBInstanceMessage } from '@aws-sdk/client-rds';
import { timeoutOptions, withClient } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { type InstanceGroup, instanceGroups } from '../instance-groups.ts';
import { callRds } from '../mysql/aurora/rds.ts';
import { hasAurora } from '../topology/stores.ts';
import { type Check, checkEach, type Finding, regionsOf } from './finding.ts';

interface Quota {
  /** The quota's label in the finding's subject. Scripts select findings by subject, so the label must not change. */
  readonly label: string;
  readonly service: string;
  readonly code: string;
  /** A substring of the quota's AWS name, used to detect a wrong quota code. */
  readonly expectedName: string;
  needed(context: QuotaContext): Promise<number>;
  /** Returns the usage by resources outside this environment. */
  used(context: QuotaContext): Promise<number>;
}

interface QuotaContext {
  readonly client: EC2Client;
  readonly region: string;
  readonly stacks: readonly AssembledStack[];
  /** The environment name, as in resource tags. */
  readonly environment: string;
}

const ENVIRONMENT_TAG = 'picl-idp:environment';
const PAGES_MAX = 20;
const PAGE_SIZE = 500;
/** Instance families that count toward the On-Demand Standard vCPU quota. */
const STANDARD_INSTANCE_FAMILY = /^[acdhimrtz]\d/;

/**
 * The quotas to check. Their codes have not been confirmed on AWS, so `readQuota` verifies the name that AWS returns
 * for each code.
 */
const QUOTAS: readonly Quota[] = [
  {
    label: 'processors of standard machines',
    service: 'ec2',
    code: 'L-1216C47A',
    expectedName: 'On-Demand Standard',
    needed: ({ client, stacks }) => vcpusNeeded(client, instanceGroups(stacks)),
    used: vcpusUsedElsewhere,
  },
  {
    label: 'elastic addresses',
    service: 'ec2',
    code: 'L-0263D0A3',
    expectedName: 'Elastic IP',
    needed: async ({ stacks }) => resourcesOf(stacks, 'AWS::EC2::EIP').length,
    async used({ client, environment }) {
      const { DescribeAddressesCommand } = (await import('@aws-sdk/client-ec2')).default;
      const { Addresses: addresses = [] } = await client.send(new DescribeAddressesCommand(), timeoutOptions());
      return addresses.filter((address) => isOutsideEnvironment(address, environment)).length;
    },
  },
  {
    label: 'VPCs',
    service: 'vpc',
    code: 'L-F678F1CE',
    expectedName: 'VPCs',
    needed: async ({ stacks }) => resourcesOf(stacks, 'AWS::EC2::VPC').length,
    async used({ client, environment }) {
      const { DescribeVpcsCommand } = (await import('@aws-sdk/client-ec2')).default;
      const { Vpcs: vpcs = [] } = await client.send(new DescribeVpcsCommand(), timeoutOptions());
      return vpcs.filter((vpc) => isOutsideEnvironment(vpc, environment)).length;
    },
  },
];

/** Checked only in regions with an Aurora cluster. */
const RDS_QUOTAS = [
  rdsQuota('DBCluster', 'DB clusters', 'L-952B80B8'),
  rdsQuota('DBInstance', 'DB instances', 'L-7B6409FD'),
];

function rdsQuota(type: 'DBCluster' | 'DBInstance', label: string, code: string): Quota {
  const used = ({ region, environment }: QuotaContext) =>
    callRds(region, `list ${label}`, async (rds) => {
      let count = 0;
      let marker: string | undefined;
      for (let page = 0; page < PAGES_MAX; page += 1) {
        const response: DBClusterMessage & DBInstanceMessage =
          type === 'DBCluster'
            ? await rds.describeDBClusters({ Marker: marker }, timeoutOptions())
            : await rds.describeDBInstances({ Marker: marker }, timeoutOptions());
        const resources = response.DBClusters ?? response.DBInstances ?? [];
        count += resources.filter(({ TagList = [] }) => isOutsideEnvironment({ Tags: TagList }, environment)).length;
        marker = response.Marker;
        if (!marker) return count;
      }
      throw new Error(`there are more than ${PAGES_MAX} pages`);
    });
  const needed = async ({ stacks }: QuotaContext) => resourcesOf(stacks, `AWS::RDS::${type}`).length;
  return { label, service: 'rds', code, expectedName: label, needed, used };
}

export const quotasCheck: Check = {
  name: 'quotas',
  async run({ environment, stacks }) {
    const pairs = regionsOf(stacks).flatMap((region) => {
      const regionStacks = stacks.filter((stack) => stack.region === region);
      const quotas = hasAurora(regionStacks) ? [...QUOTAS, ...RDS_QUOTAS] : QUOTAS;
      return quotas.map((quota) => ({ region, quota, regionStacks }));
    });
    return checkEach(pairs, {
      subject: ({ region, quota }) => findingSubject(region, quota),
      find: ({ region, quota, regionStacks }) =>
        checkQuota(region, { quota, stacks: regionStacks, environment: environment.name }),
    });
  },
};

async function checkQuota(
  region: string,
  { quota, stacks, environment }: { quota: Quota; stacks: readonly AssembledStack[]; environment: string },
): Promise<Finding> {
  const subject = findingSubject(region, quota);
  const { EC2Client } = (await import('@aws-sdk/client-ec2')).default;
  return withClient(new EC2Client({ region }), async (client) => {
    const context = { client, region, stacks, environment };
    const needed = await quota.needed(context);
    if (needed === 0) return { subject, verdict: 'ok', detail: 'not used by the templates' };
    const [used, limit] = await Promise.all([quota.used(context), readQuota(region, quota)]);
    const detail = `needs up to ${needed}, other resources use ${used}, the quota is ${limit}`;
    if (needed + used <= limit) return { subject, verdict: 'ok', detail };
    const remedy = `aws service-quotas request-service-quota-increase --region ${region} --service-code ${quota.service} --quota-code ${quota.code} --desired-value ${needed + used}`;
    return { subject, verdict: 'fault', detail, remedy };
  });
}

async function readQuota(region: string, { service, code, expectedName }: Quota): Promise<number> {
  const { default: quotas } = await import('@aws-sdk/client-service-quotas');
  return withClient(new quotas.ServiceQuotasClient({ region }), async (client) => {
    const get = new quotas.GetServiceQuotaCommand({ ServiceCode: service, QuotaCode: code });
    const { Quota: quota } = await client.send(get, timeoutOptions());
    if (quota?.Value === undefined) throw new Error(`AWS returned no value for quota ${service} ${code}`);
    if (quota.QuotaName?.includes(expectedName) === false) {
      throw new Error(`${service} ${code} is "${quota.QuotaName}", expected: ${expectedName}`);
    }
    return quota.Value;
  });
}

async function vcpusNeeded(client: EC2Client, groups: readonly InstanceGroup[]): Promise<number> {
  const { DescribeInstanceTypesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const standardGroups = groups.filter(({ instanceType }) => STANDARD_INSTANCE_FAMILY.test(instanceType));
  const types = [...new Set(standardGroups.map(({ instanceType }) => instanceType as _InstanceType))];
  if (types.length === 0) return 0;
  const describe = new DescribeInstanceTypesCommand({ InstanceTypes: types });
  const { InstanceTypes: typeInfos = [] } = await client.send(describe, timeoutOptions());
  const vcpus = new Map(
    typeInfos.map((typeInfo) => [String(typeInfo.InstanceType), typeInfo.VCpuInfo?.DefaultVCpus ?? 0]),
  );
  return standardGroups.reduce((sum, { instanceType, machinesMax }) => {
    return sum + machinesMax * (vcpus.get(instanceType) ?? 0);
  }, 0);
}

async function vcpusUsedElsewhere({ client, environment }: QuotaContext): Promise<number> {
  const { DescribeInstancesCommand } = (await import('@aws-sdk/client-ec2')).default;
  let vcpus = 0;
  let token: string | undefined;
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const describe = new DescribeInstancesCommand({
      Filters: [{ Name: 'instance-state-name', Values: ['pending', 'running'] }],
      MaxResults: PAGE_SIZE,
      ...(token === undefined ? {} : { NextToken: token }),
    });
    const { Reservations: reservations = [], NextToken: next } = await client.send(describe, timeoutOptions());
    const instances = reservations.flatMap(({ Instances: reservationInstances = [] }) => reservationInstances);
    for (const instance of instances) {
      if (!isOutsideEnvironment(instance, environment) || !STANDARD_INSTANCE_FAMILY.test(String(instance.InstanceType)))
        continue;
      vcpus += (instance.CpuOptions?.CoreCount ?? 0) * (instance.CpuOptions?.ThreadsPerCore ?? 1);
    }
    if (next === undefined) return vcpus;
    token = next;
  }
  throw new Error(`the region has more than ${PAGES_MAX * PAGE_SIZE} instances`);
}

function isOutsideEnvironment(
  { Tags: tags = [] }: { Tags?: { Key?: string; Value?: string }[] },
  environment: string,
): boolean {
  return !tags.some(({ Key: key, Value: value }) => key === ENVIRONMENT_TAG && value === environment);
}

function findingSubject(region: string, { label }: Quota): string {
  return `quota ${region}: ${label}`;
}
