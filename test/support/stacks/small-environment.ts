/** A fixture environment of four small stacks with dependencies, for deletion tests. */

import { CfnOutput, Fn, type Stack } from 'aws-cdk-lib';
import { CfnVPC } from 'aws-cdk-lib/aws-ec2';
import { CfnTopic } from 'aws-cdk-lib/aws-sns';
import { deleteStacks } from '../../../cli/aws/delete-stacks.ts';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import type { Build } from '../cli/assembly.ts';

export const SMALL: Readonly<Record<string, Build>> = {
  'small-us-east-1-network': exporting,
  'small-us-east-1-data': importing('small-us-east-1-network'),
  'small-us-east-1-services': importing('small-us-east-1-network', 'small-us-east-1-data'),
  'small-us-west-2-network': exporting,
};

/** Deletes stacks in-process with a fake clock. */
export async function runDeletion(stacks: readonly AssembledStack[], assertLockHeld?: () => Promise<void>) {
  const told: string[] = [];
  const slept: number[] = [];
  const log = (line: string) => void told.push(line);
  const now = () => slept.reduce((sum, ms) => sum + ms, 0);
  const left = await deleteStacks({ stacks, log, sleep: async (ms) => void slept.push(ms), now, assertLockHeld });
  return { left, told, slept };
}

export function exporting(stack: Stack): void {
  new CfnTopic(stack, 'Topic');
  new CfnOutput(stack, 'Name', { value: 'x', exportName: stack.stackName });
}

function importing(...needed: readonly string[]) {
  return (stack: Stack) => {
    new CfnVPC(stack, 'Network', { cidrBlock: '10.0.0.0/16' });
    new CfnTopic(stack, 'Topic', { displayName: needed.map((name) => Fn.importValue(name)).join('') });
    new CfnOutput(stack, 'Name', { value: 'x', exportName: stack.stackName });
    for (const name of needed) stack.addStackDependency(stack.node.root.node.findChild(name) as Stack);
  };
}
