/**
 * One region's data center of the Cassandra cluster (the "ring"). A region either serves clients or is the witness,
 * which has a single node that breaks quorum ties.
 */

import { Construct } from 'constructs';
import { isWitness } from '../../regions/derived.ts';
import type { Environment, Region, RingNode } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { TcpBalancer } from '../cluster/tcp-balancer.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { pascal } from '../model/names.ts';
import { CQL_PORT, HEALTH_PORT, HTTPS_PORT, LOG_PORT, STORAGE_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { allow, type Peer, SecurityGroup } from '../network/security-group.ts';
import { kindCidr } from '../network/subnets.ts';
import { backupTags, isBackedUp, RingBackup } from './ring-backup.ts';
import { configurationFindings, configurationStatements, RingConfiguration } from './ring-configuration.ts';
import { RingKey } from './ring-key.ts';
import { RingMember } from './ring-member.ts';

export interface RingProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly network: RegionNetwork;
  /** The security group of the VPC interface endpoints. */
  readonly endpoints: SecurityGroup;
  /** The log routers that receive the nodes' logs. */
  readonly logs: Peer;
  /** Returns the image for a node's instance. */
  readonly imageOf: (node: RingNode) => StartImage;
}

/**
 * A region's Cassandra nodes and their network rules. Each instance has two IP addresses: the node's fixed address for
 * internode and client traffic, and a dynamic, outbound-only address for AWS APIs and the log routers.
 * Resources: a KMS key; a `RingMember` per node; a security group for each of the two addresses; an SSM association
 * that reverts configuration drift; a load balancer in serving regions; backups if `keepsData` is set.
 * Failure behavior: after a zone outage, two of three replicas remain, which is a local quorum. A node never moves to
 * another zone, so it stays down until its zone recovers. Other regions keep working if this region fails.
 */
export class Ring extends Construct {
  /**
   * The security group of the nodes' fixed addresses. Allow a client into this group to give it access to Cassandra.
   */
  readonly nodes: SecurityGroup;
  /** In the order of `region.ringNodes`. */
  readonly members: readonly RingMember[];
  /**
   * The load balancer for operator sessions and health checks. Services bypass it, because the driver connects to each
   * node directly and would mistake it for a node. Undefined for the witness, which only other nodes connect to.
   */
  readonly balancer: TcpBalancer | undefined;
  /** The name of the backup vault, or undefined if the region has no backups. */
  readonly vaultName: string | undefined;
  // The security group of the instances' dynamic, outbound-only IP addresses.
  private readonly instanceSecurityGroup: SecurityGroup;

  constructor(scope: Construct, id: string, props: RingProps) {
    super(scope, id);
    const { environment, region, network, imageOf } = props;
    const { vpcId } = network;
    this.nodes = new SecurityGroup(this, 'NodesGroup', { vpcId, name: 'ring nodes' });
    this.instanceSecurityGroup = new SecurityGroup(this, 'MachinesGroup', { vpcId, name: 'ring-node machines' });
    const { keyArn } = new RingKey(this, 'Key', { environment, region });
    this.members = region.ringNodes.map(
      (node) =>
        new RingMember(this, pascal(node.name), {
          environment,
          region,
          network,
          node,
          image: imageOf(node),
          keyArn,
          nodes: this.nodes,
          instanceSecurityGroup: this.instanceSecurityGroup,
          statements: configurationStatements({ environment, region }),
          volumeTags: backupTags(environment, region),
        }),
    );
    new RingConfiguration(this, 'Configuration', { environment, region });
    acknowledge(this, configurationFindings({ environment, region }));
    this.vaultName = isBackedUp(environment, region)
      ? new RingBackup(this, 'Backup', { environment, region, keyArn }).vaultName
      : undefined;
    this.allowReplication(props);
    this.allowInstances(props);
    if (isWitness(environment, region)) return;
    this.balancer = new TcpBalancer(this, 'Balancer', {
      environment,
      region,
      network,
      subnets: 'ring',
      host: 'ring',
      ports: [{ id: 'Cql', port: CQL_PORT }],
      // Use IP targets, because an instance target would receive traffic on its primary interface.
      targets: region.ringNodes.map(({ address }) => address),
      health: { port: HEALTH_PORT, path: '/health' },
    });
    this.allowBalancer(this.balancer.group);
  }

  /** The load balancer's security group. @throws RangeError in the witness region. */
  get balancerSecurityGroup(): SecurityGroup {
    if (this.balancer === undefined) throw new RangeError(`${this.node.path} is a witness and has no load balancer`);
    return this.balancer.group;
  }

  private allowReplication({ environment, region }: RingProps): void {
    const { nodes } = this;
    allow(this, 'NodesToNodes', {
      from: nodes,
      to: nodes,
      port: STORAGE_PORT,
      reason: 'replication within the region',
    });
    for (const otherRegion of environment.regions.filter(({ name }) => name !== region.name)) {
      const peers = { cidr: kindCidr(otherRegion, 'ring') };
      const name = pascal(otherRegion.name);
      const reason = `cross-region replication with ${otherRegion.name}`;
      allow(this, `NodesTo${name}`, { from: nodes, to: peers, port: STORAGE_PORT, reason });
      allow(this, `${name}ToNodes`, { from: peers, to: nodes, port: STORAGE_PORT, reason });
    }
  }

  private allowInstances({ endpoints, logs }: RingProps): void {
    const from = this.instanceSecurityGroup;
    allow(this, 'MachinesToEndpoints', { from, to: endpoints, port: HTTPS_PORT, reason: 'AWS API calls' });
    allow(this, 'MachinesToLogs', { from, to: logs, port: LOG_PORT, reason: 'log shipping' });
  }

  private allowBalancer(from: SecurityGroup): void {
    const to = this.nodes;
    allow(this, 'BalancerToNodes', {
      from,
      to,
      port: CQL_PORT,
      reason: 'port-forwarded CQL connections from operators',
    });
    allow(this, 'BalancerAsksNodes', {
      from,
      to,
      port: HEALTH_PORT,
      reason: 'health checks',
    });
  }
}
