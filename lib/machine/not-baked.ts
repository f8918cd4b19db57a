/** Fails synthesis if recorded images are too old for this checkout, and fails a deploy if they are not baked yet. */

import { Aws, CfnRule, Fn, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { BAKE_COMMAND, NOT_BAKED_RULE } from '../../regions/baked-images.ts';

/**
 * Makes CloudFormation reject the stack. It evaluates rules when a change set is created, before it touches any resource.
 * An error annotation would also stop `cdk synth` and `cdk diff`, which must work before the first bake.
 */
export function rejectDeployUntilBaked(scope: Construct): void {
  const stack = Stack.of(scope);
  if (stack.node.tryFindChild(NOT_BAKED_RULE) !== undefined) return;
  // Always false. The region is there because a rule compares inputs of the stack, not two literals.
  const assert = Fn.conditionEquals(Aws.REGION, 'image-not-baked');
  const assertDescription = `An image for ${stack.stackName} is not baked yet. Run: ${BAKE_COMMAND}`;
  new CfnRule(stack, NOT_BAKED_RULE, { assertions: [{ assert, assertDescription }] });
}

/**
 * Thrown if recorded images do not support the settings in the templates. The message lists each setting and the fix.
 */
export class NotBaked extends Error {
  override readonly name = 'NotBaked';
  constructor(refusals: readonly string[]) {
    super(
      [
        'the recorded images do not support the settings in these templates:',
        ...refusals.map((refusal) => `  ${refusal}`),
        `bake new images first: ${BAKE_COMMAND}`,
      ].join('\n'),
    );
  }
}
