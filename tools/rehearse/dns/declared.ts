/**
 * Reads DNS records, private hosted zones and AWS-assigned host names from the templates deployed in a rehearsal (the
 * local emulation of AWS).
 */

import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { readAuroraClusters } from '../aurora/declared.ts';
import { type LoadBalancer, readLoadBalancers } from '../load-balancers/declared.ts';
import { endpointAddresses } from '../network/aws-addresses.ts';
import { readRegionNetworks } from '../network/declared.ts';
import { openSearchInterface } from '../opensearch/declared.ts';

/** Names are lowercase and have no trailing dot. */
export interface DnsRecord {
  readonly zoneId: string;
  readonly name: string;
  readonly type: string;
  /** The TTL. */
  readonly seconds: number;
  /** The record data in Route 53 syntax. Empty for an alias record. */
  readonly values: readonly string[];
  /** The target of an alias record. `needsTargets` is Route 53's `EvaluateTargetHealth`. */
  readonly alias: { readonly name: string; readonly needsTargets: boolean } | undefined;
  /** The region of a record that uses latency routing. */
  readonly region: string | undefined;
  /** `PRIMARY` or `SECONDARY`, for a record that uses failover routing. */
  readonly failover: string | undefined;
  readonly healthCheckId: string | undefined;
}

export interface PrivateZone {
  readonly id: string;
  readonly name: string;
  /** The regions of the associated VPCs. */
  readonly regions: readonly string[];
}

export interface DnsConfig {
  readonly networks: readonly { readonly region: string; readonly range: string; readonly zones: SubnetZones }[];
  readonly privateZones: readonly PrivateZone[];
  readonly records: readonly DnsRecord[];
  readonly balancers: readonly LoadBalancer[];
  /** Interface VPC endpoints. */
  readonly endpoints: readonly {
    readonly region: string;
    readonly name: string;
    readonly addresses: readonly string[];
  }[];
  /** OpenSearch and Aurora endpoints. A name resolves to its first entry whose zone is not lost. */
  readonly domains: readonly { readonly name: string; readonly address: string; readonly zone?: string }[];
}

/** The CIDR block and Availability Zone of each subnet. */
type SubnetZones = readonly { readonly range: string; readonly zone: string }[];

/** The TTL that Route 53 uses for alias records. */
const ALIAS_TTL_SECONDS = 60;

export function readDnsConfig(registry: ResourceRegistry): DnsConfig {
  const networks = readRegionNetworks(registry);
  return {
    networks: networks.map(({ region, range, subnets }) => ({ region, range, zones: subnets })),
    privateZones: registry.ofType('AWS::Route53::HostedZone').flatMap(({ physicalId, declared }) => {
      const regions = asArray(declared['VPCs']).map((vpc) => String(asObject(vpc)['VPCRegion']));
      return regions.length === 0 ? [] : [{ id: physicalId, name: normalizeDnsName(declared['Name']), regions }];
    }),
    records: registry.ofType('AWS::Route53::RecordSet').map(({ declared }) => readRecord(declared)),
    balancers: readLoadBalancers(registry),
    endpoints: endpointAddresses(registry).map(({ region, serviceName, addresses }) => {
      const service = serviceName.split('.').at(-1);
      return { region, name: `${service}.${region}.amazonaws.com`, addresses };
    }),
    domains: [
      ...registry.ofType('AWS::OpenSearchService::Domain').map((domain) => ({
        name: normalizeDnsName(domain.attributes['DomainEndpoint']),
        address: openSearchInterface(registry, domain).address,
      })),
      ...readAuroraClusters(registry).flatMap(({ endpoints }) => endpoints),
    ],
  };
}

export function normalizeDnsName(name: unknown): string {
  return String(name).toLowerCase().replace(/\.$/, '');
}

function readRecord(declared: Properties): DnsRecord {
  const { AliasTarget: alias, Region: region, Failover: failover, HealthCheckId: checkId } = declared;
  const { DNSName: target, EvaluateTargetHealth: evaluateTargetHealth } = asObject(alias);
  return {
    zoneId: String(declared['HostedZoneId']),
    name: normalizeDnsName(declared['Name']),
    type: String(declared['Type']),
    seconds: Number(declared['TTL'] ?? ALIAS_TTL_SECONDS),
    values: asArray(declared['ResourceRecords']).map(String),
    alias:
      alias === undefined
        ? undefined
        : // The AWS console and some tools add a `dualstack.` prefix, which resolves to the same load balancer.
          { name: normalizeDnsName(target).replace(/^dualstack\./, ''), needsTargets: evaluateTargetHealth === true },
    region: typeof region === 'string' ? region : undefined,
    failover: typeof failover === 'string' ? failover : undefined,
    healthCheckId: typeof checkId === 'string' ? checkId : undefined,
  };
}
