/** DNS failover between two storage nodes, which lets running browsers follow an evacuation. */

import { CfnRecordSet } from 'aws-cdk-lib/aws-route53';
import { Construct } from 'constructs';
import { syncNodeNames } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { addBalancerRecord } from '../network/records.ts';
import { addHealthCheck } from './public-names.ts';

export interface SyncFailoverProps {
  readonly environment: Environment;
  readonly region: Region;
  /** The region of the other node. */
  readonly otherRegion: Region;
  /** This region's storage instances and load balancer. */
  readonly cluster: Cluster;
}

/**
 * One node's half of the failover. Every record here points to this node's load balancer, so neither region's stack
 * refers to the other's, and they can be deployed in any order.
 * Resources: a record that never fails over, a health check of it, this node's PRIMARY record, and a certificate and
 * the SECONDARY record for the other node.
 * Failure behavior: an unhealthy node's name resolves to the other node, which responds with 503 to users who have not
 * been moved. If both are unhealthy, each name resolves to its own node.
 */
export class SyncFailover extends Construct {
  /** The ARN of the certificate for the other node's name. */
  readonly certificateArn: string;
  readonly otherRegion: Region;
  private readonly primary: CfnRecordSet;
  private readonly zoneId: string;

  constructor(scope: Construct, id: string, { environment, region, otherRegion, cluster }: SyncFailoverProps) {
    super(scope, id);
    const { balancer } = cluster;
    const zoneId = environment.publicZone.id;
    const names = syncNodeNames(environment, region.name);
    const otherNames = syncNodeNames(environment, otherRegion.name);
    this.zoneId = zoneId;
    this.otherRegion = otherRegion;

    // Health checkers do not validate certificates, so this name needs none.
    const direct = addBalancerRecord(this, 'Direct', { zoneId, name: names.direct, balancer });
    const check = addHealthCheck(this, 'Check', { environment, name: names.direct, hasCertificate: false });
    // A checker that asked too early would cache the missing name, and make a healthy node fail over.
    check.addResourceDependency(direct);

    const record = {
      hostedZoneId: zoneId,
      type: 'A',
      setIdentifier: region.name,
      healthCheckId: check.attrHealthCheckId,
      aliasTarget: { dnsName: balancer.dnsName, hostedZoneId: balancer.hostedZoneId, evaluateTargetHealth: true },
    };
    this.primary = new CfnRecordSet(this, 'Primary', { ...record, name: names.failover, failover: 'PRIMARY' });
    const secondary = new CfnRecordSet(this, 'Secondary', {
      ...record,
      name: otherNames.failover,
      failover: 'SECONDARY',
    });
    const { certificateArn, attachment } = balancer.addDomainName('OtherNode', otherNames.node, zoneId);
    this.certificateArn = certificateArn;
    secondary.addResourceDependency(attachment);
    // An instance that does not know the other node's name responds to that node's tokens with 401.
    //
    // Not verified on AWS: that the group is complete only after its instance refresh. If not, the record comes early,
    // but only for a new node's name, which has no users yet.
    secondary.addResourceDependency(cluster.autoScalingGroup);
  }

  /**
   * Points the node's simple alias record at its failover records. They have a name of their own, because Route 53
   * rejects them beside a simple record, whereas it changes a record's target atomically.
   */
  retarget(record: CfnRecordSet): void {
    record.aliasTarget = { dnsName: this.primary.name, hostedZoneId: this.zoneId, evaluateTargetHealth: false };
    // The other region's SECONDARY record may exist already, and would get all traffic without the PRIMARY.
    record.addResourceDependency(this.primary);
  }
}
