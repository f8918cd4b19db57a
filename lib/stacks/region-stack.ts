/** The base class for stacks, which are named after their environment, region and layer. */

import type { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { applyAccessControls } from '../access-control.ts';
import { LAYERS, stackName } from '../model/names.ts';
import { applyTags } from '../tags.ts';
import { BaseStack } from './base-stack.ts';

type Layer = (typeof LAYERS)[number];

export interface RegionStackProps {
  readonly environment: Environment;
  readonly region: Region;
}

/** The props of a stack without a VPC, whose region need not be one of `environment.regions`. */
export interface StackPlacement {
  readonly environment: Environment;
  readonly region: Pick<Region, 'name'>;
}

/** A stack of one layer of one environment in one region. It only composes constructs. */
export abstract class RegionStack extends BaseStack {
  readonly environmentName: string;
  private readonly layer: Layer;

  constructor(scope: Construct, layer: Layer, { environment, region }: StackPlacement, description: string) {
    super(scope, stackName(environment, region, layer), {
      description,
      env: { account: environment.account, region: region.name },
      terminationProtection: environment.keepsData,
      tags: { 'picl-idp:environment': environment.name, 'picl-idp:layer': layer },
    });
    applyTags(this, environment.tags);
    applyAccessControls(this, environment);
    this.environmentName = environment.name;
    this.layer = layer;
  }

  /**
   * Whether this stack is in a later layer than `other`. If so, it may import from `other` and must be deleted first.
   */
  isAbove(other: RegionStack): boolean {
    return LAYERS.indexOf(this.layer) > LAYERS.indexOf(other.layer);
  }
}
