/** Reads DNS records, private hosted zones and AWS-assigned host names from the deployed templates. */

import { items, members, type Properties } from '../../../operator/assembly.ts';
import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type Balancer, readBalancers } from '../balancers/declared.ts';
import { endpointAddresses } from '../network/aws-addresses.ts';
import { readRegionNetworks } from '../network/declared.ts';
import { searchLink } from '../search/declared.ts';

/** Names are lowercase and have no trailing dot. */
export interface NameRecord {
  readonly zoneId: string;
  readonly name: string;
  readonly type: string;
  readonly seconds: number;
  /** The record data in Route 53 syntax. Empty for an alias record. */
  readonly values: readonly string[];
  readonly alias: { readonly name: string; readonly needsTargets: boolean } | undefined;
  /** The region of a latency record. The nearest healthy region is returned. */
  readonly region: string | undefined;
  readonly checkId: string | undefined;
}

export interface PrivateZone {
  readonly id: string;
  readonly name: string;
  /** The regions of the associated VPCs. */
  readonly regions: readonly string[];
}

export interface DeclaredNames {
  readonly networks: readonly { readonly region: string; readonly range: string; readonly zones: Zones }[];
  readonly privateZones: readonly PrivateZone[];
  readonly records: readonly NameRecord[];
  readonly balancers: readonly Balancer[];
  /** Interface VPC endpoints. */
  readonly endpoints: readonly {
    readonly region: string;
    readonly name: string;
    readonly addresses: readonly string[];
  }[];
  /** OpenSearch domains, by their AWS-assigned endpoint name. */
  readonly domains: readonly { readonly name: string; readonly address: string }[];
}

/** The CIDR block and Availability Zone of each subnet. */
type Zones = readonly { readonly range: string; readonly zone: string }[];

/** The TTL that Route 53 uses for alias records. */
const ALIAS_SECONDS = 60;

export function readNames(registry: ResourceRegistry): DeclaredNames {
  const networks = readRegionNetworks(registry);
  return {
    networks: networks.map(({ region, range, subnets }) => ({ region, range, zones: subnets })),
    privateZones: registry.ofType('AWS::Route53::HostedZone').flatMap(({ physicalId, declared }) => {
      const regions = items(declared['VPCs']).map((one) => String(members(one)['VPCRegion']));
      return regions.length === 0 ? [] : [{ id: physicalId, name: plainName(declared['Name']), regions }];
    }),
    records: registry.ofType('AWS::Route53::RecordSet').map(({ declared }) => readRecord(declared)),
    balancers: readBalancers(registry),
    endpoints: endpointAddresses(registry).map(({ region, serviceName, addresses }) => {
      const service = serviceName.split('.').at(-1);
      return { region, name: `${service}.${region}.amazonaws.com`, addresses };
    }),
    domains: registry.ofType('AWS::OpenSearchService::Domain').map((domain) => ({
      name: plainName(domain.attributes['DomainEndpoint']),
      address: searchLink(registry, domain).address,
    })),
  };
}

export function plainName(name: unknown): string {
  return String(name).toLowerCase().replace(/\.$/, '');
}

function readRecord(declared: Properties): NameRecord {
  const { AliasTarget: alias, Region: region, HealthCheckId: checkId } = declared;
  const { DNSName: target, EvaluateTargetHealth: evaluates } = members(alias);
  return {
    zoneId: String(declared['HostedZoneId']),
    name: plainName(declared['Name']),
    type: String(declared['Type']),
    seconds: Number(declared['TTL'] ?? ALIAS_SECONDS),
    values: items(declared['ResourceRecords']).map(String),
    alias:
      alias === undefined
        ? undefined
        : // The AWS console and some tools add a `dualstack.` prefix, which resolves to the same load balancer.
          { name: plainName(target).replace(/^dualstack\./, ''), needsTargets: evaluates === true },
    region: typeof region === 'string' ? region : undefined,
    checkId: typeof checkId === 'string' ? checkId : undefined,
  };
}
