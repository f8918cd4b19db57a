/** The read-only AWS calls with which `picl-idp init` finds the values that differ between accounts. */

import { CloudTrail } from '@aws-sdk/client-cloudtrail';
import { EC2 } from '@aws-sdk/client-ec2';
import { paginateListHostedZones, Route53 } from '@aws-sdk/client-route-53';
import { STS } from '@aws-sdk/client-sts';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { ENDPOINTS } from '../../lib/model/endpoints.ts';
import { BAKING_INSTANCE_TYPES } from '../../lib/model/image/image-names.ts';
import { regionFacts, ZONES_WITHOUT_SES_ENDPOINT } from '../../regions/aws-facts.ts';
import type { Environment } from '../../regions/schema.ts';
import { listRoleArns, nameInArn } from '../account-setup/iam.ts';
import type { RegionNeeds, ZoneName } from './environment.ts';

/** The interface endpoints of a serving region with all security controls, apart from the one for SES. */
const ENDPOINT_SERVICES = [
  ...ENDPOINTS.filter(({ kind }) => kind === 'Interface').map(({ service }) => service),
  'logs',
  'sns',
  'sqs',
];

export async function findCaller(region: string): Promise<{ readonly account: string; readonly arn: string }> {
  const caller = await withClient(new STS({ region }), (sts) => sts.getCallerIdentity({}, timeoutOptions()));
  return { account: caller.Account ?? '', arn: caller.Arn ?? '' };
}

/** Returns the caller's role with its path, which the ARN of a session omits. @throws Error if it is not a role. */
export async function findRole(callerArn: string): Promise<string> {
  const name = /:assumed-role\/([^/]+)\//.exec(callerArn)?.[1];
  const arn = name && (await listRoleArns()).find((roleArn) => nameInArn(roleArn) === name);
  if (!arn) throw new Error(`${callerArn} is not a role of the account`);
  // IAM Identity Center generates a new suffix whenever it creates the role again.
  return arn.replace(/^.*?:role\//, '').replace(/(\/AWSReservedSSO_.+_)[0-9a-f]{16}$/, '$1*');
}

/** Lists the public hosted zones that contain the domain, the one with the longest name first. */
export async function findHostedZones(domain: string): Promise<readonly Environment['publicZone'][]> {
  const zones: Environment['publicZone'][] = [];
  // Route 53 is a global service.
  await withClient(new Route53({ region: 'us-east-1' }), async (client) => {
    for await (const { HostedZones = [] } of paginateListHostedZones({ client }, {}, timeoutOptions())) {
      for (const { Id = '', Name = '', Config } of HostedZones)
        if (!Config?.PrivateZone) zones.push({ id: Id.replace('/hostedzone/', ''), name: Name.replace(/\.$/, '') });
    }
  });
  return zones
    .filter((zone) => `.${domain}`.endsWith(`.${zone.name}`))
    .sort((left, right) => right.name.length - left.name.length);
}

/** Whether the account or its organization has a trail of all regions. `doctor` checks what it records. */
export async function hasTrail(region: string): Promise<boolean> {
  const { trailList = [] } = await withClient(new CloudTrail({ region }), (client) =>
    client.describeTrails({ includeShadowTrails: true }, timeoutOptions()),
  );
  return trailList.some(({ IsMultiRegionTrail }) => IsMultiRegionTrail);
}

/**
 * Chooses zones that offer the instance types and endpoints, and prefers those with an endpoint for SES.
 * @throws Error if there are too few.
 */
export async function findZones(needs: RegionNeeds): Promise<{ zones: readonly ZoneName[]; lacksSes: boolean }> {
  const { region, zoneCount, instanceTypes, hasEndpoints } = needs;
  const serviceName = (service: string) => `com.amazonaws.${region}.${service}`;
  const offeringFilters = [
    { Name: 'instance-type', Values: [...new Set([...instanceTypes, ...BAKING_INSTANCE_TYPES])] },
  ];
  const serviceFilters = [{ Name: 'service-name', Values: [...ENDPOINT_SERVICES, 'email'].map(serviceName) }];
  const [{ AvailabilityZones = [] }, { InstanceTypeOfferings = [] }, endpoints] = await withClient(
    new EC2({ region }),
    (ec2) =>
      Promise.all([
        ec2.describeAvailabilityZones({}, timeoutOptions()),
        ec2.describeInstanceTypeOfferings(
          { LocationType: 'availability-zone-id', Filters: offeringFilters },
          timeoutOptions(),
        ),
        hasEndpoints ? ec2.describeVpcEndpointServices({ Filters: serviceFilters }, timeoutOptions()) : undefined,
      ]),
  );
  const endpoint = (service: string) =>
    endpoints?.ServiceDetails?.find(({ ServiceName }) => ServiceName === serviceName(service));
  const hasType = (id: string, type: string) =>
    InstanceTypeOfferings.some(({ InstanceType, Location }) => InstanceType === type && Location === id);
  const usable = AvailabilityZones.filter(({ State }) => State === 'available')
    .map(({ ZoneName = '', ZoneId = '' }) => ({ name: ZoneName, id: ZoneId }))
    .filter(({ id }) => regionFacts(region).zoneIds.includes(id) && instanceTypes.every((type) => hasType(id, type)))
    .filter(({ id }) => BAKING_INSTANCE_TYPES.some((type) => hasType(id, type)))
    .filter(({ name }) => ENDPOINT_SERVICES.every((one) => endpoint(one)?.AvailabilityZones?.includes(name) ?? true));
  if (usable.length < zoneCount) {
    const wanted = `${instanceTypes.join(', ')}, ${BAKING_INSTANCE_TYPES.join(' or ')} for bakes${hasEndpoints ? ' and the VPC endpoints' : ''}`;
    throw new Error(`${region} offers ${wanted} in ${usable.length} zones, expected ${zoneCount}`);
  }
  const ses = endpoint('email');
  const isSkipped = ({ id }: ZoneName) => ZONES_WITHOUT_SES_ENDPOINT.includes(id);
  const hasSes = (zone: ZoneName) => ses?.AvailabilityZones?.includes(zone.name) === true && !isSkipped(zone);
  const rank = (zone: ZoneName) => {
    if (hasSes(zone)) return 0;
    return isSkipped(zone) ? 1 : 2;
  };
  const zones = usable
    .sort((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name))
    .slice(0, zoneCount);
  const isSesUsable = ses?.VpcEndpointPolicySupported && zones.every((zone) => hasSes(zone) || isSkipped(zone));
  return { zones, lacksSes: hasEndpoints && !isSesUsable };
}
