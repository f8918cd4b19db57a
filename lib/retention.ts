/** Deletion policies for stateful resources. */

import { CfnDeletionPolicy, type CfnResource } from 'aws-cdk-lib';
import type { Environment } from '../regions/schema.ts';

/** Retains a stateful resource on stack deletion if the environment has `keepsData`. */
export function retainWith({ keepsData }: Environment, resource: CfnResource): void {
  resource.cfnOptions.deletionPolicy = keepsData ? CfnDeletionPolicy.RETAIN : CfnDeletionPolicy.DELETE;
  // Always retain on replacement, so that an update never destroys data.
  resource.cfnOptions.updateReplacePolicy = CfnDeletionPolicy.RETAIN;
}

/** The waiting period for deleting a KMS key: AWS's maximum with `keepsData`, otherwise its minimum. */
export function keyDeletionDays({ keepsData }: Environment): number {
  return keepsData ? 30 : 7;
}
