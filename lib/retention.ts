/** Deletion policies for stateful resources. */

import { CfnDeletionPolicy, type CfnResource } from 'aws-cdk-lib';
import type { Environment } from '../regions/schema.ts';

/**
 * Retains a stateful resource on stack deletion if the environment has `keepsData`. A rollback of the deploy that
 * creates the resource still deletes it, because its name or lookup tag would conflict with the next attempt.
 */
export function retainWith({ keepsData }: Environment, resource: CfnResource): void {
  resource.cfnOptions.deletionPolicy = keepsData ? CfnDeletionPolicy.RETAIN_EXCEPT_ON_CREATE : CfnDeletionPolicy.DELETE;
  // Always retain on replacement, so that an update never destroys data.
  resource.cfnOptions.updateReplacePolicy = CfnDeletionPolicy.RETAIN;
}

/** The waiting period for deleting a KMS key: AWS's maximum with `keepsData`, otherwise its minimum. */
export function keyDeletionDays({ keepsData }: Environment): number {
  return keepsData ? 30 : 7;
}
