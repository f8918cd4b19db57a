/** `picl-idp doctor` check that each region's service quotas hold the environment during a release, and at its maximum. */

import type { _InstanceType, EC2Client } from '@aws-sdk/client-ec2';
import type { DBClusterMessage, DBInstanceMessage } from '@aws-sdk/client-rds';
import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { BAKE_TAG } from '../../lib/model/image/image-names.ts';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { callRds } from '../aws/rds.ts';
import { type AssembledStack, asArray, asObject, resourcesOf, tagOf } from '../topology/assembly.ts';
import { type InstanceGroup, instanceGroups, steadyStateInstances } from '../topology/instance-groups.ts';
import { hasAurora } from '../topology/stores.ts';
import { type Check, checkEach, type Finding, regionsOf } from './finding.ts';

interface Quota {
  /** The quota's label in the finding's subject. Scripts select findings by subject, so the label must not change. */
  readonly label: string;
  readonly service: string;
  readonly code: string;
  /** A substring of the quota's AWS name, used to detect a wrong quota code. */
  readonly expectedName: string;
  needed(context: QuotaContext): Promise<Need>;
  /** Returns the usage by resources outside this environment. */
  used(context: QuotaContext): Promise<number>;
}

interface Need {
  /** At the minimum size, while one release is deployed. */
  readonly min: number;
  /** When every group has scaled out. */
  readonly max: number;
}

interface QuotaContext {
  readonly client: EC2Client;
  readonly region: string;
  /** The region's stacks, including the one that bakes recorded images. */
  readonly stacks: readonly AssembledStack[];
  /** The environment name, as in resource tags. */
  readonly environment: string;
}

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
    needed: vcpusNeeded,
    used: vcpusUsedElsewhere,
  },
  {
    label: 'elastic addresses',
    service: 'ec2',
    code: 'L-0263D0A3',
    expectedName: 'Elastic IP',
    needed: countOf('AWS::EC2::EIP'),
    async used({ client, environment }) {
      const { DescribeAddressesCommand } = (await import('@aws-sdk/client-ec2')).default;
      const { Addresses: addresses = [] } = await client.send(new DescribeAddressesCommand(), timeoutOptions());
      // EC2 also lists the addresses of load balancers, which do not count toward the quota.
      return addresses.filter((address) => !address.ServiceManaged && isOutsideEnvironment(address, environment))
        .length;
    },
  },
  {
    label: 'VPCs',
    service: 'vpc',
    code: 'L-F678F1CE',
    expectedName: 'VPCs',
    needed: countOf('AWS::EC2::VPC'),
    async used({ client, environment, stacks }) {
      const { DescribeVpcsCommand } = (await import('@aws-sdk/client-ec2')).default;
      const { Vpcs: vpcs = [] } = await client.send(new DescribeVpcsCommand(), timeoutOptions());
      const ownNames = resourcesOf(stacks, 'AWS::EC2::VPC').map(({ resource }) => tagOf(resource, 'Name'));
      // The VPC of a release stack has no environment tag.
      const others = vpcs.filter(
        ({ Tags }) => !Tags?.some(({ Key, Value }) => Key === 'Name' && ownNames.includes(Value)),
      );
      return others.filter((vpc) => isOutsideEnvironment(vpc, environment)).length;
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
  return { label, service: 'rds', code, expectedName: label, needed: countOf(`AWS::RDS::${type}`), used };
}

function countOf(type: string): Quota['needed'] {
  return async ({ stacks }) => {
    const { length } = resourcesOf(stacks, type);
    return { min: length, max: length };
  };
}

export const quotasCheck: Check = {
  name: 'quotas',
  async run({ environment, stacks, releaseStacks = [] }) {
    const allStacks = environment.images === 'recorded' ? [...stacks, ...releaseStacks] : stacks;
    const pairs = regionsOf(stacks).flatMap((region) => {
      const regionStacks = allStacks.filter((stack) => stack.region === region);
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
    const { min, max } = await quota.needed(context);
    if (max === 0) return { subject, verdict: 'ok', detail: 'not used by the templates' };
    const [used, limit] = await Promise.all([quota.used(context), readQuota(region, quota)]);
    const range = min < max ? `at least ${min} and up to ${max}` : `up to ${max}`;
    const detail = `needs ${range}, other resources use ${used}, the quota is ${limit}`;
    if (max + used <= limit) return { subject, verdict: 'ok', detail };
    const remedy = `aws service-quotas request-service-quota-increase --region ${region} --service-code ${quota.service} --quota-code ${quota.code} --desired-value ${max + used}`;
    return { subject, verdict: min + used <= limit ? 'warning' : 'fault', detail, remedy };
  });
}

async function readQuota(region: string, { service, code, expectedName }: Quota): Promise<number> {
  const { default: quotas } = await import('@aws-sdk/client-service-quotas');
  return withClient(new quotas.ServiceQuotas({ region }), async (client) => {
    const request = { ServiceCode: service, QuotaCode: code };
    const { Quota: quota } = await client.getServiceQuota(request, timeoutOptions()).catch((error: unknown) => {
      // A quota that was never changed may have only a default value.
      if (!isAwsError(error, 'NoSuchResourceException')) throw error;
      return client.getAWSDefaultServiceQuota(request, timeoutOptions());
    });
    if (quota?.Value === undefined) throw new Error(`AWS returned no value for quota ${service} ${code}`);
    if (quota.QuotaName?.includes(expectedName) === false) {
      throw new Error(`${service} ${code} is "${quota.QuotaName}", expected: ${expectedName}`);
    }
    return quota.Value;
  });
}

/** A release first bakes its images, and later launches new instances beside the old ones. */
async function vcpusNeeded({ client, stacks }: QuotaContext): Promise<Need> {
  const groups = instanceGroups(stacks).filter(({ instanceType }) => STANDARD_INSTANCE_FAMILY.test(instanceType));
  const bakeTypes = resourcesOf(stacks, 'AWS::ImageBuilder::InfrastructureConfiguration').map(({ resource }) =>
    String(asArray(resource.Properties?.['InstanceTypes'])[0]),
  );
  const vcpus = await readVcpus(client, [...groups.map(({ instanceType }) => instanceType), ...bakeTypes]);
  const vcpusOf = (type: string) => vcpus.get(type) ?? 0;
  const bakes = bakeTypes.reduce((sum, type) => sum + vcpusOf(type), 0);
  const peakVcpus = (sizeOf: (group: InstanceGroup) => number) => {
    let running = 0;
    let replacements = 0;
    for (const group of groups) {
      running += sizeOf(group) * vcpusOf(group.instanceType);
      replacements += extraDuringRefresh(group, sizeOf(group)) * vcpusOf(group.instanceType);
    }
    return running + Math.max(bakes, replacements);
  };
  return { min: peakVcpus(steadyStateInstances), max: peakVcpus(({ machinesMax }) => machinesMax) };
}

async function readVcpus(client: EC2Client, types: readonly string[]): Promise<ReadonlyMap<string, number>> {
  if (types.length === 0) return new Map();
  const { DescribeInstanceTypesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const describe = new DescribeInstanceTypesCommand({ InstanceTypes: [...new Set(types)] as _InstanceType[] });
  const { InstanceTypes: described = [] } = await client.send(describe, timeoutOptions());
  return new Map(described.map(({ InstanceType, VCpuInfo }) => [String(InstanceType), VCpuInfo?.DefaultVCpus ?? 0]));
}

/** A refresh that keeps the capacity needs at least one extra instance. */
function extraDuringRefresh({ resource }: InstanceGroup, instances: number): number {
  const { Preferences } = asObject(resource.UpdatePolicy?.['AutoScalingInstanceRefresh']);
  const extraPercent = Number(asObject(Preferences)['MaxHealthyPercentage'] ?? 100) - 100;
  return extraPercent === 0 ? 0 : Math.max(1, Math.floor((instances * extraPercent) / 100));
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
      // Spot Instances have their own quota, and `vcpusNeeded` includes a running bake.
      const isCounted = !instance.InstanceLifecycle && !instance.Tags?.some(({ Key }) => Key === BAKE_TAG);
      const isStandard = STANDARD_INSTANCE_FAMILY.test(String(instance.InstanceType));
      if (!isCounted || !isStandard || !isOutsideEnvironment(instance, environment)) continue;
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
