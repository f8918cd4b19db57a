/**
 * The stack that deletes a region's stacks every night. It is deployed first and deleted last, so it also cleans up
 * partial deploys.
 */

import { CfnOutput, Fn, type Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { NightlyDeletion } from '../lifetime/nightly-deletion.ts';
import { deletionPasses } from '../model/deletion-passes.ts';
import { RegionStack, type StackPlacement } from './region-stack.ts';

/**
 * Other stacks import this value only to block this stack's deletion. CloudFormation cannot change an export that is in
 * use, so the text must stay the same even if the scheduled hour differs.
 */
const EXPORT_VALUE = 'every night from 3:00 UTC on';

export interface LifetimeStackProps extends StackPlacement {
  readonly deletedAtHour: number;
}

export class LifetimeStack extends RegionStack {
  private readonly deletedAtHour: number;

  constructor(scope: Construct, props: LifetimeStackProps) {
    const { environment, region, deletedAtHour } = props;
    super(
      scope,
      'lifetime',
      props,
      `Deletes ${environment.name} in ${region.name} every night from ${deletedAtHour}:00 UTC on, itself last.`,
    );
    this.deletedAtHour = deletedAtHour;
    new CfnOutput(this, 'DeletedAt', { value: EXPORT_VALUE, exportName: this.exportName() });
  }

  /** Makes `stack` import an output of this stack, so that this stack cannot be deleted before `stack`. */
  outlive(stack: Stack): void {
    new CfnOutput(stack, 'DeletedAt', { value: Fn.importValue(this.exportName()) });
    stack.addStackDependency(this);
  }

  /**
   * Schedules the deletion of this region's stacks.
   * @param allStacks every stack of the environment, in all regions.
   */
  schedule(allStacks: readonly RegionStack[]): void {
    const { account, region } = this;
    // Each pass is a scheduled attempt to delete one stack. A stack is deleted before the stacks that it `needs`.
    // Dependencies order the stacks of one layer, of which one may read another's output.
    const needs = (stack: RegionStack, other: RegionStack) =>
      stack.isAbove(other) || stack.dependencies.includes(other);
    const passes = deletionPasses(
      allStacks.map((stack) => ({
        name: stack.stackName,
        needs: allStacks.filter((other) => needs(stack, other)).map(({ stackName }) => stackName),
      })),
      this.deletedAtHour,
    );
    const localStackNames = new Set(
      allStacks.filter((stack) => stack.region === region).map(({ stackName }) => stackName),
    );
    new NightlyDeletion(this, 'Nightly', {
      environmentName: this.environmentName,
      account,
      regionName: region,
      passes: passes.filter(({ stack }) => localStackNames.has(stack)),
    });
  }

  private exportName(): string {
    return `${this.stackName}-deleted-at`;
  }
}
