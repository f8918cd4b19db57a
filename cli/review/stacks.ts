/** Builds the "Changed stacks" section of `picl-idp review`, which names the stacks that `cdk diff` shows. */

import { isDeepStrictEqual } from 'node:util';
import { IMAGE_KINDS } from '../../regions/derived.ts';
import { type BeforeAfter, environmentOf, filterByEnvironment, isSameStack } from '../guard/before-after.ts';
import { maskHashes } from '../guard/snapshot.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { rehashedKinds } from './images.ts';
import type { SourceChanges } from './sources.ts';

export interface StackChange {
  readonly stack: string;
  /**
   * These values appear in `--json` output.
   * - `hashes`: the template differs only in the hashes of the release and its images.
   * - `settings`: the template is the same, but the stack's tags, role or termination protection differ.
   */
  readonly change: 'new' | 'removed' | 'template' | 'hashes' | 'settings';
}

export function listStackChanges(stackSets: BeforeAfter, sources: SourceChanges): readonly StackChange[] {
  const environments = new Set([...stackSets.after, ...stackSets.before].map(environmentOf));
  return [...environments].flatMap((name) => changesIn(filterByEnvironment(stackSets, name), sources));
}

function changesIn({ before, after }: BeforeAfter, sources: SourceChanges): readonly StackChange[] {
  const hasNewHash = ({ template }: AssembledStack) => {
    const text = maskHashes(JSON.stringify(template));
    // An image's hash is in the name of its recipe, and in that of the parameter with its AMI id.
    const kinds = IMAGE_KINDS.filter((kind) => text.includes(`-${kind}-<hash>`) || text.includes(`/${kind}/<hash>`));
    return kinds.some((kind) => rehashedKinds({ before, after }, sources).includes(kind));
  };
  const changeOf = (stack: AssembledStack): StackChange['change'] | undefined => {
    const old = before.find(({ name }) => name === stack.name);
    if (old === undefined) return 'new';
    if (!isDeepStrictEqual(old.template, stack.template)) return 'template';
    if (hasNewHash(stack)) return 'hashes';
    return isSameStack(old, stack) ? undefined : 'settings';
  };
  const remaining = after.flatMap((stack) => {
    const change = changeOf(stack);
    return change === undefined ? [] : [{ stack: stack.name, change }];
  });
  const removed = before.filter((old) => !after.some(({ name }) => name === old.name));
  return [...remaining, ...removed.map(({ name }): StackChange => ({ stack: name, change: 'removed' }))];
}
