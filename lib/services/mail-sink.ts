/**
 * The mail sink, a single instance that captures all email during a load test. The senders are the dbwriters (the
 * service that writes accounts) of every region.
 */

import { Construct } from 'constructs';
import { readMailSinkConfig } from '../../app/mail/sink/config.ts';
import { primaryRegion, servingRegions } from '../../regions/derived.ts';
import { balancerAddress, subnetCidr } from '../../regions/network-plan.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { TcpBalancer } from '../cluster/tcp-balancer.ts';
import { createInstanceGroup, terminateOldFirst } from '../instance/instance-group.ts';
import { checkedSettings } from '../instance/user-data.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { HTTPS_PORT, INBOX_PORT, SMTP_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { allow, SecurityGroup } from '../network/security-group.ts';
import { kindCidr } from '../network/subnets.ts';

const INSTANCE_TYPE = 't4g.small';
const SETTINGS = {
  MAIL_SINK_LISTEN_HOST: '0.0.0.0',
  MAIL_SINK_HTTP_PORT: INBOX_PORT,
  MAIL_SINK_SMTP_PORT: SMTP_PORT,
};

/**
 * The IP address of the sink's load balancer in the primary region's first zone. Dbwriters in all regions can reach it.
 */
export function mailSinkAddress(environment: Environment): string {
  const {
    name,
    cidr,
    zones: [zone],
  } = primaryRegion(environment);
  if (zone === undefined) throw new RangeError(`${name} has no zone`);
  return balancerAddress(subnetCidr(cidr, { kind: 'generator', slot: zone.slot }));
}

export interface MailSinkProps {
  readonly environment: Environment;
  /** The primary region. */
  readonly region: Region;
  readonly network: RegionNetwork;
  /** The security group of the VPC interface endpoints. */
  readonly endpoints: SecurityGroup;
  readonly image: StartImage;
}

/**
 * Accepts all email, keeps it in memory and serves it to the load generators. It forwards nothing.
 * Resources: a `TcpBalancer`, a single-instance Auto Scaling group with a launch template, an IAM role, a security
 * group, and rules for the dbwriters of all regions.
 * Failure behavior: an unhealthy sink is replaced in any zone and starts empty. No email arrives in the meantime.
 * Dbwriters use the load balancer's address in the first zone, so an outage of that zone also stops delivery.
 */
export class MailSink extends Construct {
  /** The instance's security group. */
  readonly instanceSecurityGroup: SecurityGroup;
  readonly balancerSecurityGroup: SecurityGroup;

  constructor(scope: Construct, id: string, props: MailSinkProps) {
    super(scope, id);
    const { environment, region, network } = props;
    this.instanceSecurityGroup = new SecurityGroup(this, 'SecurityGroup', {
      vpcId: network.vpcId,
      name: 'mail sink machines',
    });
    const balancer = new TcpBalancer(this, 'Balancer', {
      environment,
      region,
      network,
      subnets: 'generator',
      host: 'mail',
      ports: [
        { id: 'Smtp', port: SMTP_PORT },
        { id: 'Inbox', port: INBOX_PORT },
      ],
      targets: 'instances',
    });
    this.balancerSecurityGroup = balancer.group;
    this.addInstance(props, balancer.targetGroupArns);
    this.addRules(props);
  }

  private addRules({ environment, endpoints }: MailSinkProps): void {
    const { instanceSecurityGroup, balancerSecurityGroup } = this;
    const reason = 'forwarded traffic and health checks';
    allow(this, 'SmtpToSink', { from: balancerSecurityGroup, to: instanceSecurityGroup, port: SMTP_PORT, reason });
    allow(this, 'InboxToSink', { from: balancerSecurityGroup, to: instanceSecurityGroup, port: INBOX_PORT, reason });
    allow(this, 'SinkToEndpoints', {
      from: instanceSecurityGroup,
      to: endpoints,
      port: HTTPS_PORT,
      reason: 'SSM sessions',
    });
    for (const region of servingRegions(environment)) {
      allow(this, `DbwritersOf${region.name}`, {
        from: { cidr: kindCidr(region, 'dbwriter') },
        to: balancerSecurityGroup,
        port: SMTP_PORT,
        reason: `test emails from the dbwriters in ${region.name}`,
      });
    }
  }

  private addInstance(
    { environment, region, network, image }: MailSinkProps,
    targetGroupArns: readonly string[],
  ): void {
    const group = createInstanceGroup(this, 'Machine', {
      environment,
      role: 'mail-sink',
      name: `mail sink of ${environment.name} in ${region.name}`,
      statements: [],
      sessions: true,
      image,
      instanceType: INSTANCE_TYPE,
      securityGroup: this.instanceSecurityGroup,
      subnetIds: network.subnetIds('generator'),
      files: [{ name: 'mail-sink', settings: checkedSettings(readMailSinkConfig, SETTINGS) }],
      machinesMin: 1,
      machinesMax: 1,
      targetGroupArns,
      // Terminate the old instance first, because two sinks would each receive only half of the email.
      updatePolicy: terminateOldFirst(),
    });
    acknowledge(group, { 'AwsSolutions-AS3': 'The load test report shows any missing email.' });
  }
}
