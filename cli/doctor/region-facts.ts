/**
 * `picl-idp doctor` check of the templates' assumptions about each region: Availability Zones, instance types, prefix
 * lists and AMIs.
 */

import type { _InstanceType, EC2Client } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { BAKING_INSTANCE_TYPES } from '../../lib/model/image/image-names.ts';
import { INSTANCE_TYPES } from '../../regions/aws-facts.ts';
import { BAKE_COMMAND, isPlaceholderImage } from '../../regions/baked-images.ts';
import type { Region } from '../../regions/schema.ts';
import { type AssembledStack, referredId, resourcesOf } from '../topology/assembly.ts';
import { instanceGroups } from '../topology/instance-groups.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

type RegionCheck = (
  client: EC2Client,
  target: { readonly region: Region; readonly stacks: readonly AssembledStack[] },
) => Promise<Finding>;

const PREFIX_LIST = /"(?:Destination|Source)PrefixListId":"(pl-[0-9a-f]+)"/g;
const SSM_IMAGE_PREFIX = 'ssm:';
const MIB_PER_GIB = 1024;

/**
 * Checks that each configured AZ name has the configured AZ id, because the mapping differs between accounts. Cassandra
 * racks use the id, but instances are placed by name.
 */
const checkZones: RegionCheck = async (client, { region }) => {
  const subject = `zones ${region.name}`;
  const { DescribeAvailabilityZonesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const { AvailabilityZones: accountZones = [] } = await client.send(
    new DescribeAvailabilityZonesCommand(),
    timeoutOptions(),
  );
  const ids = new Map(accountZones.map(({ ZoneName: name, ZoneId: id }) => [name, id]));
  const mismatched = region.zones.filter(({ name, id }) => ids.get(name) !== id);
  if (mismatched.length === 0) {
    const configured = region.zones.map(({ id }) => id);
    return { subject, verdict: 'ok', detail: configured.sort().join(', ') };
  }
  const detail = mismatched
    .map(({ name, id }) => `${name} is ${ids.get(name) ?? 'unknown'}, but the templates use ${id}`)
    .join('; ');
  const actualZones = [...ids].map(([name, id]) => `${name} ${id}`).join(', ');
  return { subject, verdict: 'fault', detail, remedy: `configure this account's Availability Zones: ${actualZones}` };
};

const checkPrefixLists: RegionCheck = async (client, { region: { name: region }, stacks }) => {
  const subject = `address list of S3 ${region}`;
  const text = JSON.stringify(stacks.map(({ template }) => template.Resources));
  const configured = [...new Set([...text.matchAll(PREFIX_LIST)].map(([, id = '']) => id))];
  if (configured.length === 0) return { subject, verdict: 'ok', detail: 'not used by the templates' };
  const { DescribeManagedPrefixListsCommand } = (await import('@aws-sdk/client-ec2')).default;
  const name = `com.amazonaws.${region}.s3`;
  const describe = new DescribeManagedPrefixListsCommand({ Filters: [{ Name: 'prefix-list-name', Values: [name] }] });
  const { PrefixLists: lists = [] } = await client.send(describe, timeoutOptions());
  const actualIds = lists.map(({ PrefixListId: id }) => id ?? '');
  const mismatched = configured.filter((id) => !actualIds.includes(id));
  if (mismatched.length === 0) return { subject, verdict: 'ok', detail: configured.join(', ') };
  const detail = `the templates use ${mismatched.join(', ')}, but ${name} is ${actualIds.join(', ') || 'missing'}`;
  return {
    subject,
    verdict: 'fault',
    detail,
    remedy: 'use another region, and report this error. In a clone, you can correct the id in regions/aws-facts.ts',
  };
};

const checkImages: RegionCheck = async (client, { region: { name: region }, stacks }) => {
  const subject = `machine images ${region}`;
  const configured = [...new Set(instanceGroups(stacks).map(({ imageId }) => imageId))];
  const ids = configured.filter((id) => id.startsWith('ami-'));
  if (ids.length === 0) return { subject, verdict: 'ok', detail: 'baked during the deploy' };
  const remedy = BAKE_COMMAND;
  if (ids.some(isPlaceholderImage)) return { subject, verdict: 'fault', detail: 'not baked yet', remedy };
  const { DescribeImagesCommand } = (await import('@aws-sdk/client-ec2')).default;
  // A filter finds the ids that exist; a list of ids would fail at the first unknown one.
  const describe = new DescribeImagesCommand({ Filters: [{ Name: 'image-id', Values: ids }] });
  const { Images: visibleImages = [] } = await client.send(describe, timeoutOptions());
  const missing = ids.filter(
    (id) => !visibleImages.some(({ ImageId: foundId, State: state }) => foundId === id && state === 'available'),
  );
  if (missing.length === 0) return { subject, verdict: 'ok', detail: ids.join(', ') };
  const detail = `the account cannot use ${missing.join(', ')}`;
  return { subject, verdict: 'fault', detail, remedy };
};

/** Checks that the SSM parameter for each image recipe's parent AMI exists. */
const checkParentImages: RegionCheck = async (_client, { region: { name: region }, stacks }) => {
  const subject = `parent of machine images ${region}`;
  const parents = resourcesOf(stacks, 'AWS::ImageBuilder::ImageRecipe').map(
    ({ resource }) => resource.Properties?.['ParentImage'],
  );
  const names = [...new Set(parents.map(String))].filter((parent) => parent.startsWith(SSM_IMAGE_PREFIX));
  if (names.length === 0) return { subject, verdict: 'ok', detail: 'the templates bake no images' };
  const { GetParametersCommand, SSMClient } = (await import('@aws-sdk/client-ssm')).default;
  return withClient(new SSMClient({ region }), async (client): Promise<Finding> => {
    const get = new GetParametersCommand({ Names: names.map((name) => name.slice(SSM_IMAGE_PREFIX.length)) });
    const { InvalidParameters: invalid = [] } = await client.send(get, timeoutOptions());
    if (invalid.length === 0) return { subject, verdict: 'ok', detail: names.join(', ') };
    const detail = `SSM parameter not found: ${invalid.join(', ')}`;
    return {
      subject,
      verdict: 'fault',
      detail,
      remedy: 'choose a date that Canonical has published: npx picl-idp release patch --ubuntu-date DATE',
    };
  });
};

/**
 * Checks that each instance type has the expected vCPUs and memory, and is offered in every configured AZ. A bake needs
 * only one of its types, in its own AZ.
 */
const checkInstanceTypes: RegionCheck = async (client, { region, stacks }) => {
  const subject = `instance types ${region.name}`;
  const types = [...new Set(instanceGroups(stacks).map(({ instanceType }) => instanceType))].sort();
  if (types.length === 0) return { subject, verdict: 'ok', detail: 'the templates have no instances' };
  const { DescribeInstanceTypeOfferingsCommand, DescribeInstanceTypesCommand } = (await import('@aws-sdk/client-ec2'))
    .default;
  const describe = new DescribeInstanceTypesCommand({ InstanceTypes: types as _InstanceType[] });
  const offerings = new DescribeInstanceTypeOfferingsCommand({
    LocationType: 'availability-zone-id',
    Filters: [{ Name: 'instance-type', Values: [...new Set([...types, ...BAKING_INSTANCE_TYPES])] }],
  });
  const [{ InstanceTypes: described = [] }, { InstanceTypeOfferings: offered = [] }] = await Promise.all([
    client.send(describe, timeoutOptions()),
    client.send(offerings, timeoutOptions()),
  ]);
  const mismatches = described.flatMap(({ InstanceType: type = '', VCpuInfo: cpu, MemoryInfo: memory }) => {
    const configured = INSTANCE_TYPES[type];
    const gib = (memory?.SizeInMiB ?? 0) / MIB_PER_GIB;
    if (configured === undefined || (configured.vcpus === cpu?.DefaultVCpus && configured.memoryGiB === gib)) return [];
    return [
      `${type} has ${cpu?.DefaultVCpus} vCPUs and ${gib} GiB, expected ${configured.vcpus} and ${configured.memoryGiB}`,
    ];
  });
  const isOffered = (type: string, zoneId: string) =>
    offered.some(({ InstanceType, Location }) => InstanceType === type && Location === zoneId);
  const unavailable = types.flatMap((type) =>
    region.zones.filter(({ id }) => !isOffered(type, id)).map(({ id }) => `${type} is not offered in ${id}`),
  );
  for (const zoneId of bakeZoneIds(region, stacks)) {
    if (!BAKING_INSTANCE_TYPES.some((type) => isOffered(type, zoneId)))
      unavailable.push(`a bake needs ${BAKING_INSTANCE_TYPES.join(' or ')}, which ${zoneId} does not offer`);
  }
  if (mismatches.length + unavailable.length === 0) return { subject, verdict: 'ok', detail: types.join(', ') };
  const remedy = 'configure another instance type or Availability Zone, or correct INSTANCE_TYPES';
  return { subject, verdict: 'fault', detail: [...mismatches, ...unavailable].join('; '), remedy };
};

/** A release stack names its subnet's zone, which may be another environment's. Other stacks bake in the first zone. */
function bakeZoneIds(region: Region, stacks: readonly AssembledStack[]): ReadonlySet<string> {
  const zoneIds = resourcesOf(stacks, 'AWS::ImageBuilder::InfrastructureConfiguration').map(({ stack, resource }) => {
    const subnet = stack.template.Resources[referredId(resource.Properties?.['SubnetId']) ?? ''];
    return String(subnet?.Properties?.['AvailabilityZoneId'] ?? region.zones[0]?.id);
  });
  return new Set(zoneIds);
}

export const regionFactsCheck = checkEachRegion('facts of the regions', {
  zones: checkZones,
  'instance types': checkInstanceTypes,
  'address list of S3': checkPrefixLists,
  'parent of machine images': checkParentImages,
});

/** Separate from `regionFactsCheck`, because recorded AMIs exist only after the bake. */
export const imagesCheck = checkEachRegion('machine images', { 'machine images': checkImages });

function checkEachRegion(name: string, checks: Readonly<Record<string, RegionCheck>>): Check {
  return {
    name,
    async run({ environment, stacks, releaseStacks = [] }) {
      const { EC2Client } = (await import('@aws-sdk/client-ec2')).default;
      const regionChecks = environment.regions.flatMap((region) =>
        Object.entries(checks).map(([label, runCheck]) => ({ region, label, runCheck })),
      );
      return checkEach(regionChecks, {
        subject: ({ region, label }) => `${label} ${region.name}`,
        find: ({ region, runCheck }) => {
          const regionStacks = [...stacks, ...releaseStacks].filter((stack) => stack.region === region.name);
          return withClient(new EC2Client({ region: region.name }), (client) =>
            runCheck(client, { region, stacks: regionStacks }),
          );
        },
      });
    },
  };
}
