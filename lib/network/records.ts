/** Route 53 records for instances and load balancers. */

import { CfnRecordSet } from 'aws-cdk-lib/aws-route53';
import type { Construct } from 'constructs';

/** Record TTLs. */
const TTL_SECONDS = {
  /** For names whose target may change with a deploy. */
  aWhile: '60',
  /** For names whose target never changes. */
  life: '300',
  /** For a box's retained Elastic IP. Each query of its clients is billed. */
  anHour: '3600',
} as const;

interface RecordOptions {
  /** The hosted zone ID. */
  readonly zoneId: string;
  readonly name: string;
}

interface AddressRecordOptions extends RecordOptions {
  /** IP addresses for an A record, or a domain name for a CNAME. */
  readonly to: { readonly addresses: readonly string[] } | { readonly name: string };
  /** How long the target stays the same, which determines the TTL. */
  readonly holdsFor: keyof typeof TTL_SECONDS;
}

/** Adds an A or CNAME record. */
export function addRecord(
  scope: Construct,
  id: string,
  { zoneId: hostedZoneId, name, to, holdsFor }: AddressRecordOptions,
): void {
  new CfnRecordSet(scope, id, {
    hostedZoneId,
    name,
    ttl: TTL_SECONDS[holdsFor],
    ...('addresses' in to
      ? { type: 'A', resourceRecords: [...to.addresses] }
      : { type: 'CNAME', resourceRecords: [to.name] }),
  });
}

interface BalancerRecordOptions extends RecordOptions {
  /** The load balancer's DNS name and canonical hosted zone ID. */
  readonly balancer: { readonly dnsName: string; readonly hostedZoneId: string };
}

/** Adds an alias record for a load balancer. It resolves even if no target is healthy. */
export function addBalancerRecord(
  scope: Construct,
  id: string,
  { zoneId, name, balancer: { dnsName, hostedZoneId } }: BalancerRecordOptions,
): void {
  new CfnRecordSet(scope, id, {
    hostedZoneId: zoneId,
    name,
    type: 'A',
    aliasTarget: { dnsName, hostedZoneId, evaluateTargetHealth: false },
  });
}
