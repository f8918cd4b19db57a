/** The private DNS name of the OpenSearch domain, which is the same in every region. */

import { Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { internalName } from '../model/names.ts';
import { addRecord } from '../network/records.ts';
import type { RegionNetwork } from '../network/region-network.ts';

interface SearchNameOptions {
  readonly environment: Environment;
  readonly network: RegionNetwork;
  /** The endpoint that AWS assigned to the domain. */
  readonly endpoint: string;
}

/** Adds a CNAME for the domain to a region's private hosted zone. */
export function addSearchName(scope: Construct, { environment, network, endpoint }: SearchNameOptions): void {
  addRecord(scope, 'Name', {
    zoneId: network.privateZoneId,
    name: internalName(environment, 'search'),
    to: { name: endpoint },
    // A deploy may change the endpoint, so the TTL is short.
    ttl: Duration.minutes(1),
  });
}
