/** Replays a deploy plan on a set of stacks, and checks what must hold for every plan. */

import { expect } from '@jest/globals';
import { isSameStack } from '../../../../cli/guard/before-after.ts';
import { compareStacks } from '../../../../cli/guard/compare.ts';
import { type References, readReferences } from '../../../../cli/guard/stack-references.ts';
import { deploySteps } from '../../../../cli/review/deploy-steps.ts';
import type { AssembledStack } from '../../../../cli/topology/assembly.ts';
import { BASE, NO_SOURCES } from './review-text.ts';

type Stacks = readonly AssembledStack[];
type Account = Map<string, References>;

const DEPLOY = 'npx cdk deploy --exclusively ';

/**
 * @param after the stacks of one environment.
 * @returns the names of the deleted stacks, in order.
 */
export function expectSoundPlan(before: Stacks, after: Stacks): readonly string[] {
  const context = {
    comparison: compareStacks({ before, after }),
    sources: NO_SOURCES,
    buildsImages: false,
    base: BASE,
  };
  const account = new Map(readReferences(before));
  const deleted: string[] = [];
  for (const { commands, action } of deploySteps(after[0]?.environment ?? '', context)) {
    const selected = commands.flatMap((command) => selectedBy(command, after));
    if (action.kind === 'deploy') expect(namesOf(selected)).toEqual(namesOf(action.stacks));
    deploy(selected, account);
    for (const name of commands.flatMap((command) => / delete-stack .* (\S+)$/.exec(command)?.[1] ?? [])) {
      expect(account.delete(name)).toBe(true);
      expect(brokenImports(account)).toEqual([]);
      deleted.push(name);
    }
  }
  expect([...account.keys()].sort()).toEqual(namesOf(after));
  expect(namesOf(after.filter((stack) => !isSameStack(account.get(stack.name)?.stack, stack)))).toEqual([]);
  return deleted;
}

/** Deploys dependencies first, like the CDK CLI. */
function deploy(stacks: Stacks, account: Account): void {
  const ready = stacks.filter(({ dependencies }) => !stacks.some(({ name }) => dependencies.includes(name)));
  for (const [name, references] of readReferences(ready)) {
    const { stack, reads } = references;
    const isRepeated = isSameStack(account.get(name)?.stack, stack);
    account.set(name, references);
    const missingOutputs = [...reads].filter((read) => {
      const [producer = '', output = ''] = read.split('/');
      return account.get(producer)?.stack.template.Outputs?.[output] === undefined;
    });
    const missingStacks = stack.dependencies.filter((dependency) => !account.has(dependency));
    const missing = [...missingStacks, ...missingOutputs, ...brokenImports(account)];
    expect({ name, isRepeated, missing }).toEqual({ name, isRepeated: false, missing: [] });
  }
  const rest = stacks.filter((stack) => !ready.includes(stack));
  if (rest.length > 0) deploy(rest, account);
}

function brokenImports(account: Account): readonly string[] {
  const stacks = [...account.values()];
  return stacks
    .flatMap(({ imports }) => [...imports])
    .filter((name) => !stacks.some(({ exports }) => exports.has(name)));
}

function selectedBy(command: string, stacks: Stacks): Stacks {
  if (!command.startsWith(DEPLOY)) return [];
  const pattern = command.slice(DEPLOY.length).replaceAll("'", '').replaceAll('*', '.*').replaceAll(' ', '|');
  return stacks.filter(({ name }) => new RegExp(`^(${pattern})$`).test(name));
}

function namesOf(stacks: Stacks): readonly string[] {
  return stacks.map(({ name }) => name).sort();
}
