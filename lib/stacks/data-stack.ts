/**
 * The stack with a region's Cassandra ("ring") nodes, volumes and backups. It also has the journal, a log of account
 * changes that a restore must not undo, and the vault for Aurora's snapshots. Both must outlive the `mysql` stack.
 */

import { Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { hasStore, isWitness, primaryRegion } from '../../regions/derived.ts';
import { balancerAddress, subnetCidr } from '../../regions/network-plan.ts';
import type { Environment } from '../../regions/schema.ts';
import { AuroraBackup, isAuroraCopied } from '../backup/aurora-backup.ts';
import { Ring } from '../cassandra/ring.ts';
import { Journal } from '../events/journal.ts';
import { type ImageSources, ringImage } from '../model/image/start-image.ts';
import { internalName } from '../model/names.ts';
import { addRecord } from '../network/records.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { kindCidr } from '../network/subnets.ts';
import { IdpKeyReplicas, type IdpKeys } from '../secrets/idp-keys.ts';
import type { LogsStack } from './logs-stack.ts';
import type { NetworkStack } from './network-stack.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export interface DataStackProps extends RegionStackProps {
  readonly networkStack: NetworkStack;
  /** Undefined in the witness region, whose single tie-breaking Cassandra node sends its logs to the primary region. */
  readonly logsStack: LogsStack | undefined;
  readonly images: ImageSources;
  /** The primary region's certificate signing keys, to replicate to this region. @default - none */
  readonly idpKeys?: IdpKeys;
}

export class DataStack extends RegionStack {
  readonly #ring: Ring | undefined;

  constructor(scope: Construct, props: DataStackProps) {
    const { environment, region, networkStack, logsStack, images, idpKeys } = props;
    const hasCassandra = hasStore(environment, 'cassandra');
    const contents = hasCassandra ? 'Cassandra nodes' : 'account journal';
    super(scope, 'data', props, `The ${contents} of ${environment.name} in ${region.name}.`);
    if (logsStack === undefined) addRemoteRouters(this, { environment, network: networkStack.network });
    if (idpKeys !== undefined) new IdpKeyReplicas(this, 'IdpKeys', { environment, keys: idpKeys });
    if (!isWitness(environment, region)) new Journal(this, 'Journal', { environment });
    if (isAuroraCopied(environment, region)) new AuroraBackup(this, 'AuroraBackup', { environment, region });
    if (!hasCassandra) return;
    this.#ring = new Ring(this, 'Ring', {
      environment,
      region,
      network: networkStack.network,
      endpoints: networkStack.endpoints.securityGroup,
      logs: logsStack?.routers.balancerSecurityGroup ?? { cidr: kindCidr(primaryRegion(environment), 'logRouter') },
      imageOf: (ringNode) => ringImage(images, { environment, ringNode }),
    });
  }

  /** @throws RangeError if the environment has only MySQL. */
  get ring(): Ring {
    if (this.#ring === undefined) throw new RangeError(`${this.stackName} has no Cassandra nodes`);
    return this.#ring;
  }
}

/**
 * Points this region's private `logs` record at the fixed addresses of the primary region's log router load balancer.
 */
function addRemoteRouters(
  scope: Construct,
  { environment, network }: { readonly environment: Environment; readonly network: RegionNetwork },
): void {
  const { cidr, zones } = primaryRegion(environment);
  addRecord(scope, 'RemoteRouters', {
    zoneId: network.privateZoneId,
    name: internalName(environment, 'logs'),
    to: { addresses: zones.map(({ slot }) => balancerAddress(subnetCidr(cidr, { kind: 'logRouter', slot }))) },
    // A deploy may change these IP addresses, so the TTL is short.
    ttl: Duration.minutes(1),
  });
}
