/**
 * The stack with a region's VPC peering connections and cross-region routes. In each pair of regions, one requests the
 * connection and both add routes.
 */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { pascal } from '../model/names.ts';
import { connectRegions, type PeeringSide, PeerRoutes } from '../network/peering.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export interface PeeringStackProps extends RegionStackProps {
  readonly local: PeeringSide;
  /** The stacks of the regions that request peering with this region. They are deployed first. */
  readonly requesterStacks: readonly PeeringStack[];
  /** The regions to which this region sends peering requests. */
  readonly accepters: readonly PeeringSide[];
}

export class PeeringStack extends RegionStack {
  readonly local: PeeringSide;
  private readonly connectionIds = new Map<string, string>();

  constructor(scope: Construct, props: PeeringStackProps) {
    const { environment, region, local, requesterStacks, accepters } = props;
    super(scope, 'peering', props, `VPC peering from ${region.name} to the other regions of ${environment.name}.`);
    this.local = local;
    for (const peer of accepters) {
      const connectionId = connectRegions(this, `To${pascal(peer.region.name)}`, { local, peer });
      this.connectionIds.set(peer.region.name, connectionId);
      new PeerRoutes(this, `RoutesTo${pascal(peer.region.name)}`, { local, peer, connectionId });
    }
    for (const requester of requesterStacks) {
      this.addStackDependency(requester);
      const connectionId = Stack.consumeReference(requester.connectionTo(region.name), ReferenceStrength.WEAK);
      new PeerRoutes(this, `RoutesTo${pascal(requester.local.region.name)}`, {
        local,
        peer: requester.local,
        connectionId,
      });
    }
  }

  /** Returns the ID of the peering connection that this stack requested with `region`. */
  connectionTo(region: string): string {
    const id = this.connectionIds.get(region);
    if (id === undefined) throw new RangeError(`${this.stackName} did not request peering with ${region}`);
    return id;
  }
}
