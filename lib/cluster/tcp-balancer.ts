/** An internal Network Load Balancer with fixed IP addresses that configuration files can refer to. */

import { CfnListener, CfnLoadBalancer, CfnTargetGroup } from 'aws-cdk-lib/aws-elasticloadbalancingv2';
import { Construct } from 'constructs';
import { balancerAddress, type SubnetKind, subnetCidr } from '../../regions/network-plan.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { keyValues } from '../key-values.ts';
import { type InternalHost, internalName } from '../model/names.ts';
import { addBalancerRecord } from '../network/records.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { SecurityGroup } from '../network/security-group.ts';

const HEALTH_CHECK_INTERVAL_SECONDS = 10;
const HEALTHY_THRESHOLD = 2;
const UNHEALTHY_THRESHOLD = 3;
/** How long connections to a deregistered target may drain. After that they are closed, and clients reconnect. */
const DRAIN_SECONDS = 30;

/** A listener port, which is forwarded to the same port on the targets. */
interface TcpPort {
  /** The construct ID. It must never change, because logical IDs are derived from it. */
  readonly id: string;
  readonly port: number;
}

export interface TcpBalancerProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly network: RegionNetwork;
  /** The subnets to use. Each must have an IP address reserved for a load balancer. */
  readonly subnets: SubnetKind;
  /** The host name in the private hosted zone. */
  readonly host: InternalHost;
  readonly ports: readonly TcpPort[];
  /** `instances` if an Auto Scaling group registers its instances, or else the targets' fixed IP addresses. */
  readonly targets: 'instances' | readonly string[];
  /** Port and path of HTTP health checks. @default - a target is healthy when its port accepts connections */
  readonly health?: { readonly port: number; readonly path: string };
}

/**
 * An internal TCP load balancer. It passes TLS through without terminating it.
 * Resources: a load balancer with a fixed IP address in each subnet, a security group, a target group and a listener
 * per port, and a private DNS record.
 * Failure behavior: it balances across all zones. A zone outage takes down one of its addresses, which affects only
 * clients that use that address instead of the DNS name. Connections to a removed or unhealthy target are closed, so
 * clients must reconnect.
 */
export class TcpBalancer extends Construct {
  readonly group: SecurityGroup;
  /** The value of the `LoadBalancer` metric dimension. */
  readonly fullName: string;
  private readonly targetGroups: CfnTargetGroup[] = [];

  constructor(scope: Construct, id: string, props: TcpBalancerProps) {
    super(scope, id);
    const { environment, region, network, subnets, host, ports } = props;
    const { vpcId } = network;
    this.group = new SecurityGroup(this, 'SecurityGroup', { vpcId, name: `${host} balancer` });
    const loadBalancer = new CfnLoadBalancer(this, 'Balancer', {
      type: 'network',
      scheme: 'internal',
      ipAddressType: 'ipv4',
      subnetMappings: region.zones.map((zone) => ({
        subnetId: network.subnetId(subnets, zone),
        privateIPv4Address: balancerAddress(subnetCidr(region.cidr, { kind: subnets, slot: zone.slot })),
      })),
      securityGroups: [this.group.groupId],
      loadBalancerAttributes: keyValues({
        'deletion_protection.enabled': String(environment.keepsData),
        // Some zones may have no target.
        'load_balancing.cross_zone.enabled': 'true',
      }),
    });
    acknowledge(loadBalancer, {
      'AwsSolutions-ELB2':
        'A Network Load Balancer writes access logs only for TLS listeners, and this one has only TCP listeners.',
    });
    this.fullName = loadBalancer.attrLoadBalancerFullName;
    for (const port of ports) this.addPort(loadBalancer, port, props);
    addBalancerRecord(this, 'Name', {
      zoneId: network.privateZoneId,
      name: internalName(environment, host),
      balancer: { dnsName: loadBalancer.attrDnsName, hostedZoneId: loadBalancer.attrCanonicalHostedZoneId },
    });
  }

  get targetGroupArns(): readonly string[] {
    return this.targetGroups.map(({ attrTargetGroupArn }) => attrTargetGroupArn);
  }

  /** The values of the `TargetGroup` metric dimension. */
  get targetGroupFullNames(): readonly string[] {
    return this.targetGroups.map(({ attrTargetGroupFullName }) => attrTargetGroupFullName);
  }

  private addPort(
    { attrLoadBalancerArn: loadBalancerArn }: CfnLoadBalancer,
    { id, port }: TcpPort,
    { network: { vpcId }, targets, health }: TcpBalancerProps,
  ): void {
    const scope = new Construct(this, id);
    const targetGroup = new CfnTargetGroup(scope, 'Targets', {
      vpcId,
      protocol: 'TCP',
      port,
      ...(targets === 'instances'
        ? { targetType: 'instance' }
        : { targetType: 'ip', targets: targets.map((address) => ({ id: address, port })) }),
      ...(health === undefined
        ? { healthCheckProtocol: 'TCP' }
        : {
            healthCheckProtocol: 'HTTP',
            healthCheckPort: String(health.port),
            healthCheckPath: health.path,
            matcher: { httpCode: '200' },
          }),
      healthCheckIntervalSeconds: HEALTH_CHECK_INTERVAL_SECONDS,
      healthyThresholdCount: HEALTHY_THRESHOLD,
      unhealthyThresholdCount: UNHEALTHY_THRESHOLD,
      targetGroupAttributes: keyValues({
        'deregistration_delay.timeout_seconds': String(DRAIN_SECONDS),
        'deregistration_delay.connection_termination.enabled': 'true',
        // Targets see the load balancer's address, so responses return through it even if the client is in another
        // region or on the target itself.
        'preserve_client_ip.enabled': 'false',
      }),
    });
    new CfnListener(scope, 'Listener', {
      loadBalancerArn,
      protocol: 'TCP',
      port,
      defaultActions: [{ type: 'forward', targetGroupArn: targetGroup.attrTargetGroupArn }],
    });
    this.targetGroups.push(targetGroup);
  }
}
