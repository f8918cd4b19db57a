/**
 * The stack with a region's service clusters and the security group rules between them. Webheads serve the public API,
 * and token servers issue Sync tokens. Both read Cassandra (the "ring") directly, and write by sending commands to
 * dbwriters. Keysigners sign certificates and access tokens.
 */

import type { Construct } from 'constructs';
import { primaryRegion, twoRegionsOf } from '../../regions/derived.ts';
import { acknowledge } from '../acknowledge.ts';
import { Cluster, type ClusterPlan } from '../cluster/cluster.ts';
import { AccountEvents } from '../events/account-events.ts';
import type { StartImage } from '../image/start-image.ts';
import { allow, INTERNET } from '../network/security-group.ts';
import { kindCidr } from '../network/subnets.ts';
import { CQL_PORT, HTTPS_PORT, LOG_PORT, SMTP_PORT } from '../ports.ts';
import { dbwriterPlan } from '../services/dbwriter.ts';
import { keysignerPlan } from '../services/keysigner.ts';
import { findingsOfSigning } from '../services/signs-in-kms.ts';
import { tokenserverPlan } from '../services/tokenserver.ts';
import { webheadPlan } from '../services/webhead.ts';
import type { DataStack } from './data-stack.ts';
import type { LogsStack } from './logs-stack.ts';
import type { NetworkStack } from './network-stack.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export interface ServicesStackProps extends RegionStackProps {
  readonly networkStack: NetworkStack;
  readonly dataStack: DataStack;
  readonly logsStack: LogsStack;
  readonly image: StartImage;
  /** Public addresses of the load generators. @default - none */
  readonly generatorAddresses?: readonly string[];
}

export class ServicesStack extends RegionStack {
  readonly webhead: Cluster;
  readonly keysigner: Cluster;
  readonly dbwriter: Cluster;
  readonly tokenserver: Cluster;

  constructor(scope: Construct, props: ServicesStackProps) {
    const { environment, region, networkStack, dataStack, logsStack, image, generatorAddresses } = props;
    super(scope, 'services', props, `The accounts service of ${environment.name} in ${region.name}.`);
    const { clusters } = twoRegionsOf(environment);
    new AccountEvents(this, 'AccountEvents', { environment, region });
    const commonProps = {
      environment,
      region,
      network: networkStack.network,
      endpoints: networkStack.endpoints.securityGroup,
      image,
    };
    const addCluster = (id: string, plan: ClusterPlan, role: keyof typeof clusters) => {
      const newCluster = new Cluster(this, id, { ...commonProps, plan, size: clusters[role] });
      this.allowFrom(newCluster, 'Logs', {
        to: logsStack.routers.balancerGroup,
        port: LOG_PORT,
        why: 'log shipping',
      });
      return newCluster;
    };
    this.keysigner = addCluster('Keysigner', keysignerPlan(environment, region), 'keysigner');
    acknowledge(this.keysigner, findingsOfSigning(environment, region));
    this.dbwriter = addCluster('Dbwriter', dbwriterPlan(environment, region, generatorAddresses), 'dbwriter');
    this.webhead = addCluster('Webhead', webheadPlan(environment, region, generatorAddresses), 'webhead');
    this.tokenserver = addCluster('Tokenserver', tokenserverPlan(environment, region), 'tokenserver');

    const { webhead, keysigner, dbwriter, tokenserver } = this;
    this.allowFrom(webhead, 'Keysigners', {
      to: keysigner.balancerGroup,
      port: HTTPS_PORT,
      why: 'signing requests',
    });
    this.allowFrom(webhead, 'Dbwriters', {
      to: dbwriter.balancerGroup,
      port: HTTPS_PORT,
      why: 'database write commands',
    });
    this.allowFrom(webhead, 'Ring', {
      to: dataStack.ring.nodes,
      port: CQL_PORT,
      why: 'read-only CQL queries',
    });
    // For push notifications.
    this.allowFrom(webhead, 'Internet', {
      to: INTERNET,
      port: HTTPS_PORT,
      why: 'push notifications',
    });
    this.allowFrom(tokenserver, 'Dbwriters', {
      to: dbwriter.balancerGroup,
      port: HTTPS_PORT,
      why: 'database write commands',
    });
    this.allowFrom(tokenserver, 'Ring', {
      to: dataStack.ring.nodes,
      port: CQL_PORT,
      why: 'read-only CQL queries',
    });
    this.allowFrom(tokenserver, 'Internet', {
      to: INTERNET,
      port: HTTPS_PORT,
      why: 'fetching public keys of token issuers and reading account events',
    });
    this.allowFrom(dbwriter, 'Ring', { to: dataStack.ring.nodes, port: CQL_PORT, why: 'CQL reads and writes' });
    // Operators reach Cassandra by forwarding a port through a dbwriter instance.
    this.allowFrom(dbwriter, 'RingBalancer', {
      to: dataStack.ring.balancerGroup,
      port: CQL_PORT,
      why: 'port-forwarded CQL connections from operators',
    });
    // For publishing account events (SNS), sending email (SES) and reading bounces (SQS).
    this.allowFrom(dbwriter, 'Internet', {
      to: INTERNET,
      port: HTTPS_PORT,
      why: 'publishing account events, sending email and reading bounces',
    });
    if (environment.mail.via === 'sink') {
      const sink = { cidr: kindCidr(primaryRegion(environment), 'generator') };
      this.allowFrom(dbwriter, 'MailSink', { to: sink, port: SMTP_PORT, why: 'delivering test emails by SMTP' });
    }
  }

  private allowFrom(cluster: Cluster, destinationId: string, flow: Omit<Parameters<typeof allow>[2], 'from'>): void {
    allow(cluster, `MachinesTo${destinationId}`, { from: cluster.machines, ...flow });
  }
}
