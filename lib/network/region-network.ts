/**
 * A region's VPC, subnets, internet routes and private hosted zone. A subnet's kind is its purpose, such as `public` or
 * the service that it hosts. A zone's slot is a fixed number that determines the CIDR ranges of its subnets.
 */

import {
  CfnEIP,
  CfnInternetGateway,
  CfnNatGateway,
  CfnRoute,
  CfnRouteTable,
  CfnSubnet,
  CfnSubnetRouteTableAssociation,
  CfnVPC,
  CfnVPCGatewayAttachment,
} from 'aws-cdk-lib/aws-ec2';
import { CfnHostedZone } from 'aws-cdk-lib/aws-route53';
import { Construct } from 'constructs';
import { type SubnetKind, subnetCidr } from '../../regions/network-plan.ts';
import type { Environment, Region, Zone } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { internalZoneName } from '../model/names.ts';
import { type Reach, subnetKinds } from './subnets.ts';

const ANY_IPV4 = '0.0.0.0/0';

interface NatGateway {
  readonly slot: number;
  readonly zoneId: string;
  readonly gatewayId: string;
  readonly address: string;
}

/** A route table for one subnet kind. */
interface RouteTable {
  /** The suffix for its routes' construct IDs: the zone slot, or empty if all zones share the table. */
  readonly suffix: string;
  readonly routeTableId: string;
  /** The zones whose subnets use it. */
  readonly zones: readonly Zone[];
}

export interface RegionNetworkProps {
  readonly environment: Environment;
  readonly region: Region;
  /** One NAT gateway for the region, or one in each zone, so that a lost zone does not cut off the others. */
  readonly natGateways: 'one' | 'one-a-zone';
}

/**
 * A region's network.
 * Resources: a VPC; a subnet per kind and zone; a route table per kind, or per kind and zone if it uses NAT; an
 * internet gateway and NAT gateways if needed; a private hosted zone unless the environment is a single instance.
 * Failure behavior: with a single NAT gateway, an outage of its zone stops the region's outbound traffic, which delays
 * push notifications and email.
 */
export class RegionNetwork extends Construct {
  readonly vpcId: string;
  /** The region's NAT gateways and their public IP addresses. */
  readonly natGateways: readonly NatGateway[];
  private readonly zoneId: string | undefined;
  private readonly subnets = new Map<string, string>();
  private readonly routeTables = new Map<SubnetKind, readonly RouteTable[]>();
  private readonly region: Region;
  private readonly kinds: ReadonlyMap<SubnetKind, Reach>;

  constructor(scope: Construct, id: string, { environment, region, natGateways }: RegionNetworkProps) {
    super(scope, id);
    this.region = region;
    this.kinds = subnetKinds(environment, region);
    const name = `${environment.name} ${region.name}`;
    const vpc = new CfnVPC(this, 'Vpc', {
      cidrBlock: region.cidr,
      enableDnsHostnames: true,
      enableDnsSupport: true,
      tags: [{ key: 'Name', value: name }],
    });
    this.vpcId = vpc.attrVpcId;
    for (const kind of this.kinds.keys()) this.addSubnets(kind);
    acknowledge(this, {
      'CloudFormation-Validate::W3010':
        'Volumes, Cassandra nodes and racks cannot change zones, so zones are fixed in the configuration.',
    });
    const attachment = this.addInternet(kindsWithAccess(this.kinds, 'internet'));
    this.natGateways =
      attachment === undefined ? [] : this.addNat(kindsWithAccess(this.kinds, 'nat'), { natGateways, attachment });
    this.zoneId = environment.kind === 'cluster' ? this.addPrivateZone(environment) : undefined;
  }

  /** The ID of the private hosted zone. @throws RangeError for a single-instance environment, which has none. */
  get privateZoneId(): string {
    if (this.zoneId === undefined) throw new RangeError(`the network of ${this.region.name} has no private zone`);
    return this.zoneId;
  }

  hasSubnets(kind: SubnetKind): boolean {
    return this.kinds.has(kind);
  }

  /** The subnets of a kind, in the order of the region's zones. */
  subnetIds(kind: SubnetKind): string[] {
    return this.zonesOf(kind).map((zone) => this.subnetId(kind, zone));
  }

  /** The subnet of a kind in a zone. @throws RangeError when the region has none. */
  subnetId(kind: SubnetKind, zone: Zone): string {
    const subnetId = this.subnets.get(subnetKey(kind, zone));
    if (subnetId === undefined) throw new RangeError(`${this.region.name} has no ${kind} subnet in ${zone.name}`);
    return subnetId;
  }

  /**
   * Returns a kind's route tables. Kinds that use NAT have one per zone, because each zone may have a separate gateway.
   */
  routeTablesOf(kind: SubnetKind): readonly RouteTable[] {
    return this.routeTables.get(kind) ?? [];
  }

  /** Image Builder has a subnet only in the first zone. All other kinds have a subnet in every zone. */
  private zonesOf(kind: SubnetKind): readonly Zone[] {
    return kind === 'imageBuilder' ? this.region.zones.slice(0, 1) : this.region.zones;
  }

  private addSubnets(kind: SubnetKind): void {
    const scope = new Construct(this, kind);
    const zones = this.zonesOf(kind);
    for (const zone of zones) {
      const subnet = new CfnSubnet(scope, `Slot${zone.slot}`, {
        vpcId: this.vpcId,
        availabilityZone: zone.name,
        cidrBlock: subnetCidr(this.region.cidr, { kind, slot: zone.slot }),
        // Image Builder does not assign a public address to its build instance.
        mapPublicIpOnLaunch: kind === 'imageBuilder',
        tags: [{ key: 'Name', value: `${kind} ${zone.id}` }],
      });
      this.subnets.set(subnetKey(kind, zone), subnet.attrSubnetId);
    }
    const tables =
      this.kinds.get(kind) === 'nat'
        ? zones.map((zone) => this.addRouteTable(kind, `OfSlot${zone.slot}`, [zone]))
        : [this.addRouteTable(kind, '', zones)];
    this.routeTables.set(kind, tables);
  }

  private addRouteTable(kind: SubnetKind, suffix: string, zones: readonly Zone[]): RouteTable {
    const scope = this.node.findChild(kind);
    const { attrRouteTableId: routeTableId } = new CfnRouteTable(scope, `Routes${suffix}`, {
      vpcId: this.vpcId,
      tags: [{ key: 'Name', value: [kind, ...(suffix === '' ? [] : zones.map(({ id }) => id))].join(' ') }],
    });
    for (const zone of zones) {
      new CfnSubnetRouteTableAssociation(scope, `SubnetOfSlot${zone.slot}`, {
        subnetId: this.subnetId(kind, zone),
        routeTableId,
      });
    }
    return { suffix, routeTableId, zones };
  }

  private addPrivateZone(environment: Environment): string {
    return new CfnHostedZone(this, 'PrivateZone', {
      name: internalZoneName(environment),
      hostedZoneConfig: { comment: `What the machines of ${environment.name} in ${this.region.name} call each other` },
      vpcs: [{ vpcId: this.vpcId, vpcRegion: this.region.name }],
    }).attrId;
  }

  /** Adds the internet gateway and its routes. Returns the gateway attachment, or undefined if no subnet is public. */
  private addInternet(kinds: readonly SubnetKind[]): CfnVPCGatewayAttachment | undefined {
    if (kinds.length === 0) return undefined;
    const gateway = new CfnInternetGateway(this, 'InternetGateway');
    const attachment = new CfnVPCGatewayAttachment(this, 'InternetGatewayOfVpc', {
      vpcId: this.vpcId,
      internetGatewayId: gateway.attrInternetGatewayId,
    });
    for (const { kind, suffix, routeTableId } of this.routeTablesOfAll(kinds)) {
      const route = new CfnRoute(this.node.findChild(kind), `Internet${suffix}`, {
        routeTableId,
        destinationCidrBlock: ANY_IPV4,
        gatewayId: gateway.attrInternetGatewayId,
      });
      route.addResourceDependency(attachment);
    }
    return attachment;
  }

  private addNat(
    kinds: readonly SubnetKind[],
    {
      natGateways,
      attachment,
    }: { readonly natGateways: 'one' | 'one-a-zone'; readonly attachment: CfnVPCGatewayAttachment },
  ): readonly NatGateway[] {
    if (kinds.length === 0) return [];
    const zones = natGateways === 'one' ? this.region.zones.slice(0, 1) : this.region.zones;
    const gateways = zones.map((zone) => {
      const scope = new Construct(this, `NatOfSlot${zone.slot}`);
      const tags = [{ key: 'Name', value: `NAT ${zone.id}` }];
      const address = new CfnEIP(scope, 'Address', { domain: 'vpc', tags });
      const gateway = new CfnNatGateway(scope, 'Gateway', {
        subnetId: this.subnetId('public', zone),
        allocationId: address.attrAllocationId,
        tags,
      });
      // Public addresses must be created after the internet gateway is attached, and released before it is detached.
      address.addResourceDependency(attachment);
      gateway.addResourceDependency(attachment);
      return {
        zone,
        slot: zone.slot,
        zoneId: zone.id,
        gatewayId: gateway.attrNatGatewayId,
        address: address.attrPublicIp,
      };
    });
    for (const { kind, suffix, routeTableId, zones: tableZones } of this.routeTablesOfAll(kinds)) {
      const gateway = gateways.find(({ zone }) => tableZones.includes(zone)) ?? gateways[0];
      new CfnRoute(this.node.findChild(kind), `Nat${suffix}`, {
        routeTableId,
        destinationCidrBlock: ANY_IPV4,
        ...(gateway === undefined ? {} : { natGatewayId: gateway.gatewayId }),
      });
    }
    return gateways;
  }

  private routeTablesOfAll(kinds: readonly SubnetKind[]) {
    return kinds.flatMap((kind) => this.routeTablesOf(kind).map((table) => ({ kind, ...table })));
  }
}

function subnetKey(kind: SubnetKind, { name }: Zone): string {
  return `${kind} ${name}`;
}

function kindsWithAccess(kinds: ReadonlyMap<SubnetKind, Reach>, access: Reach): SubnetKind[] {
  return [...kinds].filter(([, kindAccess]) => kindAccess === access).map(([kind]) => kind);
}
