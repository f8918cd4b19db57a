/** The stack with a region's Aurora MySQL cluster. */

import type { Construct } from 'constructs';
import { Aurora, type AuroraProps } from '../mysql/aurora.ts';
import { RegionStack } from './region-stack.ts';

export class MysqlStack extends RegionStack {
  readonly aurora: Aurora;

  constructor(scope: Construct, props: AuroraProps) {
    const { environment, region } = props;
    super(scope, 'mysql', props, `The Aurora MySQL cluster of ${environment.name} in ${region.name}.`);
    this.aurora = new Aurora(this, 'Aurora', props);
    // Export the endpoints even while Cassandra serves, so that a change of store does not update this stack.
    const { writer, reader, instances } = this.aurora.endpoints;
    for (const endpoint of [writer, reader, ...instances]) this.exportValue(endpoint);
  }
}
