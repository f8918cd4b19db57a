/** The Application Load Balancer in front of a service cluster. */

import type { CfnResource } from 'aws-cdk-lib';
import { CfnCertificate } from 'aws-cdk-lib/aws-certificatemanager';
import {
  CfnListener,
  CfnListenerCertificate,
  CfnListenerRule,
  CfnLoadBalancer,
  CfnTargetGroup,
} from 'aws-cdk-lib/aws-elasticloadbalancingv2';
import { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';
import { keyValues } from '../key-values.ts';
import { HTTP_PORT, HTTPS_PORT } from '../model/ports.ts';
import { allow, INTERNET, type SecurityGroup } from '../network/security-group.ts';

/** TLS 1.2 and 1.3 with forward secrecy, and post-quantum key agreement, so that a future quantum computer cannot read traffic recorded today. */
const TLS_POLICY = 'ELBSecurityPolicy-TLS13-1-2-Res-PQ-2025-09';

/** The default idle timeout. It is longer than the slowest response, and shorter than any release's keep-alive timeout. */
const IDLE_TIMEOUT_SECONDS = 60;
/**
 * The path for Route 53 health checks. The response is computed at most once a second and is exempt from rate limits.
 */
export const HEARTBEAT_PATH = '/__heartbeat__';
/**
 * The health check interval. After a zone fails, its targets still get requests for up to two intervals plus one
 * timeout (13 s). The interval and the unhealthy threshold are the lowest that AWS allows.
 */
const HEALTH_CHECK_INTERVAL_SECONDS = 5;
const HEALTH_CHECK_TIMEOUT_SECONDS = 3;
const HEALTHY_THRESHOLD = 2;
const UNHEALTHY_THRESHOLD = 2;

export interface BalancerProps {
  /** A `public` load balancer is internet-facing. */
  readonly exposure: 'public' | 'internal';
  readonly subnetIds: readonly string[];
  readonly securityGroup: SecurityGroup;
  readonly vpcId: string;
  /** The domain names for the certificate, with the primary name first. */
  readonly domainNames: readonly [string, ...string[]];
  /** The public hosted zone for ACM's DNS validation. */
  readonly publicZoneId: string;
  /** The port on which the target instances listen. */
  readonly instancePort: number;
  readonly deletionProtection: boolean;
  /** How long a deregistered instance may take to finish its requests. */
  readonly drainSeconds: number;
  /** @default 60 */
  readonly idleTimeoutSeconds?: number | undefined;
  /** Adds an ECDSA certificate for clients that send a server name. @default false */
  readonly ecdsaCertificates?: boolean | undefined;
}

type CertificateNames = Pick<BalancerProps, 'publicZoneId' | 'domainNames'>;

/**
 * An Application Load Balancer that uses TLS to both clients and targets.
 * Resources: a load balancer, an ACM certificate, a target group and a listener. A public load balancer also redirects
 * HTTP to HTTPS and has a separate target group for `/__heartbeat__`.
 * Failure behavior: it spans all zones and stops routing to a failed one. Its health check, `/__lbheartbeat__`, ignores
 * dependencies, so a database outage never takes all instances out of service.
 */
export class Balancer extends Construct {
  readonly arn: string;
  readonly dnsName: string;
  readonly hostedZoneId: string;
  /** The value of the `LoadBalancer` metric dimension. */
  readonly fullName: string;
  /** The target groups that every instance must join. */
  readonly targetGroupArns: readonly string[];
  /** The value of the `TargetGroup` metric dimension for client traffic. */
  readonly targetGroupFullName: string;
  readonly certificateArn: string;
  readonly ecdsaCertificateArn: string | undefined;
  /** The `TargetGroup` metric dimension for Route 53's health checks. Undefined for an internal load balancer. */
  readonly heartbeatTargetGroupFullName: string | undefined;
  private readonly listenerArn: string;

  constructor(scope: Construct, id: string, props: BalancerProps) {
    super(scope, id);
    const { exposure, subnetIds, securityGroup, deletionProtection } = props;
    const loadBalancer = new CfnLoadBalancer(this, 'Balancer', {
      type: 'application',
      scheme: exposure === 'public' ? 'internet-facing' : 'internal',
      ipAddressType: 'ipv4',
      subnets: [...subnetIds],
      securityGroups: [securityGroup.groupId],
      loadBalancerAttributes: keyValues({
        'deletion_protection.enabled': String(deletionProtection),
        'idle_timeout.timeout_seconds': String(props.idleTimeoutSeconds ?? IDLE_TIMEOUT_SECONDS),
        'routing.http.drop_invalid_header_fields.enabled': 'true',
        // Append the peer's IP address to X-Forwarded-For, so that clients cannot spoof their IP address.
        'routing.http.xff_header_processing.mode': 'append',
        // Otherwise a WAF outage fails every request with 500. The services have their own rate limits.
        ...(exposure === 'public' ? { 'waf.fail_open.enabled': 'true' } : {}),
      }),
    });
    acknowledge(loadBalancer, {
      'AwsSolutions-ELB2':
        'Access logs contain full URLs, including the codes in email links. Services log requests without those codes.',
    });
    const targetGroup = this.addTargets('Targets', props);
    this.certificateArn = this.addCertificate('Certificate', props);
    const listenerArn = this.addListeners(loadBalancer.attrLoadBalancerArn, targetGroup.attrTargetGroupArn, exposure);
    const heartbeats = exposure === 'public' ? this.addHeartbeats(listenerArn, props) : undefined;
    this.listenerArn = listenerArn;
    this.ecdsaCertificateArn = props.ecdsaCertificates ? this.addEcdsaCertificate(listenerArn, props) : undefined;
    this.arn = loadBalancer.attrLoadBalancerArn;
    this.dnsName = loadBalancer.attrDnsName;
    this.hostedZoneId = loadBalancer.attrCanonicalHostedZoneId;
    this.fullName = loadBalancer.attrLoadBalancerFullName;
    this.targetGroupArns = [targetGroup.attrTargetGroupArn, ...(heartbeats ? [heartbeats.attrTargetGroupArn] : [])];
    this.heartbeatTargetGroupFullName = heartbeats?.attrTargetGroupFullName;
    this.targetGroupFullName = targetGroup.attrTargetGroupFullName;
  }

  /** Serves another name with an RSA certificate of its own. Adding the name to the default one would replace that. */
  addDomainName(id: string, name: string, publicZoneId: string): { certificateArn: string; attachment: CfnResource } {
    const certificateArn = this.addCertificate(`${id}Certificate`, { publicZoneId, domainNames: [name] });
    // CloudFormation loses certificates when it updates a resource that lists several.
    const attachment = new CfnListenerCertificate(this, `Https${id}`, {
      listenerArn: this.listenerArn,
      certificates: [{ certificateArn }],
    });
    return { certificateArn, attachment };
  }

  private addTargets(id: string, { vpcId, instancePort, drainSeconds }: BalancerProps): CfnTargetGroup {
    return new CfnTargetGroup(this, id, {
      vpcId,
      targetType: 'instance',
      protocol: 'HTTPS',
      port: instancePort,
      healthCheckProtocol: 'HTTPS',
      healthCheckPath: '/__lbheartbeat__',
      healthCheckIntervalSeconds: HEALTH_CHECK_INTERVAL_SECONDS,
      healthCheckTimeoutSeconds: HEALTH_CHECK_TIMEOUT_SECONDS,
      healthyThresholdCount: HEALTHY_THRESHOLD,
      unhealthyThresholdCount: UNHEALTHY_THRESHOLD,
      matcher: { httpCode: '200' },
      targetGroupAttributes: keyValues({
        'deregistration_delay.timeout_seconds': String(drainSeconds),
        'load_balancing.algorithm.type': 'least_outstanding_requests',
      }),
    });
  }

  /** The RSA certificate stays the default. CloudFormation could not replace it, because another stack imports its ARN. */
  private addEcdsaCertificate(listenerArn: string, props: BalancerProps): string {
    const certificateArn = this.addCertificate('EcdsaCertificate', props, 'EC_prime256v1');
    new CfnListenerCertificate(this, 'HttpsEcdsa', { listenerArn, certificates: [{ certificateArn }] });
    return certificateArn;
  }

  private addCertificate(id: string, { publicZoneId, domainNames }: CertificateNames, keyAlgorithm?: string): string {
    const [domainName, ...otherNames] = domainNames;
    return new CfnCertificate(this, id, {
      domainName,
      ...(keyAlgorithm === undefined ? {} : { keyAlgorithm }),
      ...(otherNames.length === 0 ? {} : { subjectAlternativeNames: otherNames }),
      validationMethod: 'DNS',
      domainValidationOptions: [domainName, ...otherNames].map((name) => ({
        domainName: name,
        hostedZoneId: publicZoneId,
      })),
    }).ref;
  }

  /** Returns the ARN of the HTTPS listener. */
  private addListeners(loadBalancerArn: string, targetGroupArn: string, exposure: BalancerProps['exposure']): string {
    const https = new CfnListener(this, 'Https', {
      loadBalancerArn,
      protocol: 'HTTPS',
      port: HTTPS_PORT,
      sslPolicy: TLS_POLICY,
      certificates: [{ certificateArn: this.certificateArn }],
      defaultActions: [{ type: 'forward', targetGroupArn }],
    });
    if (exposure === 'public') {
      new CfnListener(this, 'Http', {
        loadBalancerArn,
        protocol: 'HTTP',
        port: HTTP_PORT,
        defaultActions: [
          { type: 'redirect', redirectConfig: { protocol: 'HTTPS', port: String(HTTPS_PORT), statusCode: 'HTTP_301' } },
        ],
      });
    }
    return https.attrListenerArn;
  }

  /**
   * Routes Route 53 health checks to a second target group with the same instances. During a database outage these
   * checks fail many times a minute, which would distort the error rate of client requests.
   */
  private addHeartbeats(listenerArn: string, props: BalancerProps): CfnTargetGroup {
    const targetGroup = this.addTargets('HeartbeatTargets', props);
    new CfnListenerRule(this, 'Heartbeats', {
      listenerArn,
      priority: 1,
      conditions: [{ field: 'path-pattern', pathPatternConfig: { values: [HEARTBEAT_PATH] } }],
      actions: [{ type: 'forward', targetGroupArn: targetGroup.attrTargetGroupArn }],
    });
    return targetGroup;
  }
}

/** Opens a public load balancer's HTTP and HTTPS ports to the internet. */
export function allowInternet(
  scope: Construct,
  { securityGroup, name }: { securityGroup: SecurityGroup; name: string },
) {
  allow(scope, 'HttpsFromInternet', {
    from: INTERNET,
    to: securityGroup,
    port: HTTPS_PORT,
    reason: `client requests to ${name}`,
  });
  allow(scope, 'HttpFromInternet', {
    from: INTERNET,
    to: securityGroup,
    port: HTTP_PORT,
    reason: 'redirect from HTTP to HTTPS',
  });
}
