/**
 * Guards against missing or outdated AMIs. Synthesis fails if the AMIs recorded in `regions/` are too old for this
 * checkout. A deploy fails if the AMIs have not been built (baked) yet.
 */

import { Aws, CfnRule, Fn, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { BAKE_COMMAND, NOT_BAKED_RULE } from '../../regions/baked-images.ts';

/**
 * Adds a rule that makes CloudFormation reject the stack when a change set is created, before any resource changes. A
 * CDK error annotation is not used, because `cdk synth` and `cdk diff` must work before the first bake.
 */
export function rejectDeployUntilBaked(scope: Construct): void {
  const stack = Stack.of(scope);
  if (stack.node.tryFindChild(NOT_BAKED_RULE) !== undefined) return;
  // No region has this name, so the assertion always fails. It refers to the region only because a rule must test a
  // stack input and cannot compare two literals.
  const assert = Fn.conditionEquals(Aws.REGION, 'image-not-baked');
  const assertDescription = `An image for ${stack.stackName} is not baked yet. Run: ${BAKE_COMMAND}`;
  new CfnRule(stack, NOT_BAKED_RULE, { assertions: [{ assert, assertDescription }] });
}

/**
 * Thrown if recorded images do not support the settings in the templates. The message lists each setting and the fix.
 */
export class NotBaked extends Error {
  override readonly name = 'NotBaked';
  constructor(incompatibilities: readonly string[]) {
    super(
      [
        'the recorded images do not support the settings in these templates:',
        ...incompatibilities.map((message) => `  ${message}`),
        `bake new images first: ${BAKE_COMMAND}`,
      ].join('\n'),
    );
  }
}
