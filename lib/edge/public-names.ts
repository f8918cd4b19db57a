/** Public DNS records with latency-based routing and health-check failover. */

import { CfnHealthCheck, CfnRecordSet } from 'aws-cdk-lib/aws-route53';
import { Construct } from 'constructs';
import { twoRegionsOf } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { type Balancer, HEARTBEAT_PATH } from '../cluster/balancer.ts';
import { regionalName } from '../model/names.ts';
import { HTTPS_PORT } from '../model/ports.ts';
import { addBalancerRecord } from '../network/records.ts';

const HEALTH_CHECK_INTERVAL_SECONDS = 10;
/** A region is marked unhealthy 30 seconds after it stops responding. */
const FAILURE_THRESHOLD = 3;

export interface PublicNamesProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly balancer: Balancer;
  /** The service's public domain name, shared by all regions. */
  readonly name: string;
}

/**
 * Routes clients to the nearest healthy region.
 * Resources: a record for the regional domain name, an HTTPS health check of `/__heartbeat__` on that name, and a
 * latency record for the shared name.
 * Failure behavior: if a region loses its database, signing service or network, it stops receiving new clients after
 * about a minute. If all regions are unhealthy, Route 53 routes to the nearest region anyway.
 */
export class PublicNames extends Construct {
  readonly healthCheckId: string;

  constructor(scope: Construct, id: string, { environment, region, balancer, name }: PublicNamesProps) {
    super(scope, id);
    const zoneId = environment.publicZone.id;
    addBalancerRecord(this, 'Regional', { zoneId, name: regionalName(name, region), balancer });
    this.healthCheckId = checkRegion(this, 'Check', {
      environment,
      name,
      region,
      everySeconds: HEALTH_CHECK_INTERVAL_SECONDS,
    });
    new CfnRecordSet(this, 'Nearest', {
      hostedZoneId: zoneId,
      name,
      type: 'A',
      region: region.name,
      setIdentifier: region.name,
      healthCheckId: this.healthCheckId,
      aliasTarget: { dnsName: balancer.dnsName, hostedZoneId: balancer.hostedZoneId, evaluateTargetHealth: true },
    });
  }
}

interface RegionCheck {
  readonly environment: Environment;
  /** The service's public domain name, shared by all regions. */
  readonly name: string;
  readonly region: Region;
  /** The health check interval. Route 53 allows 10 or 30. */
  readonly everySeconds: number;
}

/** Adds a Route 53 health check for the service's regional domain name. @returns the health check ID. */
export function checkRegion(
  scope: Construct,
  id: string,
  { environment, name: sharedName, region, everySeconds }: RegionCheck,
): string {
  return addHealthCheck(scope, id, { environment, name: regionalName(sharedName, region), everySeconds })
    .attrHealthCheckId;
}

interface HealthCheckOptions {
  readonly environment: Environment;
  /** A domain name that always resolves to the same load balancer. */
  readonly name: string;
  /** @default 10 */
  readonly everySeconds?: number;
  /** Whether the load balancer has a certificate for the name. @default true */
  readonly hasCertificate?: boolean;
}

/** Adds a Route 53 health check of `/__heartbeat__`. */
export function addHealthCheck(scope: Construct, id: string, options: HealthCheckOptions): CfnHealthCheck {
  const { environment, name, everySeconds = HEALTH_CHECK_INTERVAL_SECONDS, hasCertificate = true } = options;
  return new CfnHealthCheck(scope, id, {
    healthCheckConfig: {
      type: 'HTTPS',
      fullyQualifiedDomainName: name,
      port: HTTPS_PORT,
      // AWS does not document that its checkers support ECDSA. Without SNI, they get the RSA certificate.
      // A checker that gets a certificate without the name it sent repeats the handshake, which delays the response.
      enableSni: hasCertificate && twoRegionsOf(environment).ecdsaCertificates !== true,
      resourcePath: HEARTBEAT_PATH,
      requestInterval: everySeconds,
      failureThreshold: FAILURE_THRESHOLD,
    },
    healthCheckTags: [{ key: 'Name', value: name }],
  });
}
