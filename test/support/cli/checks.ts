/** Runs individual `picl-idp doctor` checks against test stacks. */

import type { Check, CheckContext, Finding } from '../../../cli/doctor/finding.ts';
import { type AssembledStack, readAssembly } from '../../../cli/topology/assembly.ts';
import { PROD } from '../../support/construct-stack.ts';
import { type Build, writeAssembly } from './assembly.ts';

export const ACCOUNT = '333333333333';
export const REGION = 'us-east-1';

export function examination(stacks: readonly AssembledStack[]): CheckContext {
  return { environment: PROD, stacks, fix: false, resolveNs: async () => [], contact: undefined };
}

export async function found(check: Check, stacks: readonly AssembledStack[]): Promise<readonly Finding[]> {
  return check.run(examination(stacks));
}

export function stacksWith(builds: Readonly<Record<string, Build>>): readonly AssembledStack[] {
  const assembly = writeAssembly(ACCOUNT, builds);
  const stacks = readAssembly(assembly.folder);
  assembly.remove();
  return stacks;
}
