/**
 * Region and instance type data for offline synthesis and validation. The values are not verified on AWS;
 * `picl-idp doctor` checks them.
 */

interface RegionFacts {
  /**
   * Zone IDs, which are the same in every account. use1-az3 is omitted because it has none of the instance types below.
   */
  readonly zoneIds: readonly string[];
  /** The AWS-managed prefix list for S3, for rules that allow traffic to the gateway endpoint. */
  readonly s3PrefixListId: string;
  /**
   * Whether the region supports `AWS::Budgets::Budget`. Check with `aws cloudformation describe-type`. @default true
   */
  readonly hasBudgets?: boolean;
}

/** Check with `aws ec2 describe-availability-zones` and `aws ec2 describe-managed-prefix-lists`. */
export const REGIONS: Readonly<Partial<Record<string, RegionFacts>>> = {
  'us-east-1': { zoneIds: zoneIds('use1', 1, 2, 4, 5, 6), s3PrefixListId: 'pl-63a5400a' },
  'us-east-2': { zoneIds: zoneIds('use2', 1, 2, 3), s3PrefixListId: 'pl-7ba54012' },
  'us-west-2': { zoneIds: zoneIds('usw2', 1, 2, 3, 4), s3PrefixListId: 'pl-68a54001' },
  'eu-west-1': { zoneIds: zoneIds('euw1', 1, 2, 3), s3PrefixListId: 'pl-6da54004' },
  'eu-central-1': { zoneIds: zoneIds('euc1', 1, 2, 3), s3PrefixListId: 'pl-6ea54007' },
  'eu-west-2': { zoneIds: zoneIds('euw2', 1, 2, 3), s3PrefixListId: 'pl-7ca54015' },
  'eu-west-3': { zoneIds: zoneIds('euw3', 1, 2, 3), s3PrefixListId: 'pl-23ad484a' },
  'eu-north-1': { zoneIds: zoneIds('eun1', 1, 2, 3), s3PrefixListId: 'pl-c3aa4faa', hasBudgets: false },
  'ca-central-1': { zoneIds: zoneIds('cac1', 1, 2, 4), s3PrefixListId: 'pl-7da54014' },
  'sa-east-1': { zoneIds: zoneIds('sae1', 1, 2, 3), s3PrefixListId: 'pl-6aa54003' },
  'ap-south-1': { zoneIds: zoneIds('aps1', 1, 2, 3), s3PrefixListId: 'pl-78a54011' },
  'ap-northeast-1': { zoneIds: zoneIds('apne1', 1, 2, 4), s3PrefixListId: 'pl-61a54008' },
  'ap-northeast-2': { zoneIds: zoneIds('apne2', 1, 2, 3, 4), s3PrefixListId: 'pl-78a54011' },
  'ap-southeast-1': { zoneIds: zoneIds('apse1', 1, 2, 3), s3PrefixListId: 'pl-6fa54006' },
  'ap-southeast-2': { zoneIds: zoneIds('apse2', 1, 2, 3), s3PrefixListId: 'pl-6ca54005' },
};

/**
 * AWS lists these zones as having no SMTP endpoint for SES. It publishes no such list for the SES API, so the API's
 * endpoint avoids them too.
 */
export const ZONES_WITHOUT_SES_ENDPOINT: readonly string[] = [
  'use1-az2',
  'use1-az5',
  'usw2-az4',
  'apne2-az4',
  'cac1-az4',
];

/** Route 53 publishes health check metrics only in this region. */
export const ROUTE_53_METRICS_REGION = 'us-east-1';

/** @throws RangeError if the region is not in `REGIONS`. */
export function regionFacts(name: string): RegionFacts {
  return lookUp('region', REGIONS, name);
}

export interface InstanceTypeFacts {
  readonly vcpus: number;
  readonly memoryGiB: number;
  readonly architecture: 'arm64' | 'x86_64';
}

/**
 * vCPUs by instance size. Larger sizes are omitted, because Cassandra's thread pools grow with the vCPU count while its
 * heap is capped at 8 GiB.
 */
const GRAVITON_VCPUS = { medium: 1, large: 2, xlarge: 4, '2xlarge': 8, '4xlarge': 16, '8xlarge': 32 } as const;

/** Check with `aws ec2 describe-instance-types`. */
export const INSTANCE_TYPES: Readonly<Partial<Record<string, InstanceTypeFacts>>> = {
  't3.small': { vcpus: 2, memoryGiB: 2, architecture: 'x86_64' },
  't4g.micro': { vcpus: 2, memoryGiB: 1, architecture: 'arm64' },
  't4g.small': { vcpus: 2, memoryGiB: 2, architecture: 'arm64' },
  't4g.medium': { vcpus: 2, memoryGiB: 4, architecture: 'arm64' },
  't4g.large': { vcpus: 2, memoryGiB: 8, architecture: 'arm64' },
  't4g.xlarge': { vcpus: 4, memoryGiB: 16, architecture: 'arm64' },
  't4g.2xlarge': { vcpus: 8, memoryGiB: 32, architecture: 'arm64' },
  'm7i.large': { vcpus: 2, memoryGiB: 8, architecture: 'x86_64' },
  ...gravitonFamily('c7g', 2),
  ...gravitonFamily('c8g', 2),
  ...gravitonFamily('m7g', 4),
  ...gravitonFamily('m8g', 4),
  ...gravitonFamily('r7g', 8),
  ...gravitonFamily('r8g', 8),
};

/** @throws RangeError if the type is not in `INSTANCE_TYPES`. */
export function instanceTypeFacts(type: string): InstanceTypeFacts {
  return lookUp('instance type', INSTANCE_TYPES, type);
}

/** The maximum volume size per OpenSearch instance type. Check with `aws opensearch describe-instance-type-limits`. */
export const SEARCH_VOLUMES_GIB_MAX: Readonly<Partial<Record<string, number>>> = {
  't3.small.search': 100,
  't3.medium.search': 200,
  'm6g.large.search': 1024,
  'r6g.large.search': 1024,
};

function lookUp<Facts>(kind: string, table: Readonly<Partial<Record<string, Facts>>>, name: string): Facts {
  const facts = table[name];
  if (facts === undefined) throw new RangeError(`${kind} ${name} is not supported`);
  return facts;
}

function gravitonFamily(family: string, memoryGiBPerVcpu: number): Readonly<Record<string, InstanceTypeFacts>> {
  return Object.fromEntries(
    Object.entries(GRAVITON_VCPUS).map(([size, vcpus]) => [
      `${family}.${size}`,
      { vcpus, memoryGiB: vcpus * memoryGiBPerVcpu, architecture: 'arm64' },
    ]),
  );
}

function zoneIds(prefix: string, ...numbers: readonly number[]): readonly string[] {
  return numbers.map((number) => `${prefix}-az${number}`);
}
