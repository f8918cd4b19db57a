/** Connects a region's log routers to the OpenSearch domain in the primary region. */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { HTTPS_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { allow, type SecurityGroup } from '../network/security-group.ts';
import { kindCidr } from '../network/subnets.ts';
import { addSearchName } from './search-name.ts';

export interface RemoteSearchProps {
  readonly environment: Environment;
  readonly network: RegionNetwork;
  readonly routers: SecurityGroup;
  /** The domain's AWS endpoint, as a CDK token from the primary region's stack. */
  readonly endpoint: string;
}

/**
 * Gives a secondary region access to OpenSearch. The endpoint is read from the primary region's stack at deploy time.
 * Resources: a private DNS record and an egress rule for the log routers.
 * Failure behavior: while the primary region is down or unreachable, logs stay in the routers' queues.
 */
export class RemoteSearch extends Construct {
  constructor(scope: Construct, id: string, props: RemoteSearchProps) {
    super(scope, id);
    const { environment, network, routers } = props;
    const primary = primaryRegion(environment);
    const endpoint = Stack.consumeReference(props.endpoint, ReferenceStrength.WEAK);
    addSearchName(this, { environment, network, endpoint });
    allow(this, 'FromRouters', {
      from: routers,
      to: { cidr: kindCidr(primary, 'search') },
      port: HTTPS_PORT,
      reason: `cross-region log indexing in the OpenSearch domain of ${primary.name}`,
    });
  }
}
