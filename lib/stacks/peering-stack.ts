/**
 * The stack with a region's VPC peering connections and cross-region routes. In each pair of regions, one requests the
 * connection and both add routes. `here` is this stack's region and VPC, and `there` is the peer.
 */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { pascal } from '../model/names.ts';
import { connectRegions, PeerRoutes, type Side } from '../network/peering.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export interface PeeringStackProps extends RegionStackProps {
  readonly here: Side;
  /** The stacks of the regions that request peering with this region. They are deployed first. */
  readonly asking: readonly PeeringStack[];
  /** The regions to which this region sends peering requests. */
  readonly asked: readonly Side[];
}

export class PeeringStack extends RegionStack {
  readonly here: Side;
  private readonly connectionIds = new Map<string, string>();

  constructor(scope: Construct, props: PeeringStackProps) {
    const { environment, region, here, asking: requesterStacks, asked: accepters } = props;
    super(scope, 'peering', props, `VPC peering from ${region.name} to the other regions of ${environment.name}.`);
    this.here = here;
    for (const there of accepters) {
      const connectionId = connectRegions(this, `To${pascal(there.region.name)}`, { here, there });
      this.connectionIds.set(there.region.name, connectionId);
      new PeerRoutes(this, `RoutesTo${pascal(there.region.name)}`, { here, there, connectionId });
    }
    for (const requester of requesterStacks) {
      this.addStackDependency(requester);
      const connectionId = Stack.consumeReference(requester.connectionTo(region.name), ReferenceStrength.WEAK);
      new PeerRoutes(this, `RoutesTo${pascal(requester.here.region.name)}`, {
        here,
        there: requester.here,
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
