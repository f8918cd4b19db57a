/** Finds the Sync storage nodes that a change removes, moves or renames. Users are assigned to a node by its URL. */

import type { AssembledStack } from '../topology/assembly.ts';
import { syncNodeIn } from '../topology/stores.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Loss } from './changes.ts';

interface RetiredNode {
  readonly stack: AssembledStack;
  readonly url: string;
  /** The URL of the environment's new node, if it has one. */
  readonly successor: string | undefined;
}

export function retiredSyncNodes({ before, after }: BeforeAfter): readonly RetiredNode[] {
  return before.flatMap((stack) => {
    const url = syncNodeIn([stack]);
    if (url === undefined) return [];
    const successor = syncNodeIn(after.filter(({ environment }) => environment === stack.environment));
    return url === successor ? [] : [{ stack, url, successor }];
  });
}

/** Even a retained database is of no use to devices, because users get new ids on another node. */
export function findSyncLosses(stackSets: BeforeAfter): readonly Loss[] {
  return retiredSyncNodes(stackSets).map(({ stack, url, successor }) => ({
    resource: stack.name,
    type: 'storage node',
    fate: successor === undefined ? 'is deleted' : 'is replaced',
    because: successor === undefined ? [] : [`the new URL ${successor}`],
    lost: `access to the Sync data at ${url}; users keep only what their devices hold`,
  }));
}
