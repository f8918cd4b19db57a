/** `picl-idp guard` rules for changes that add, remove, move or rename a storage node. Users know a node by its URL. */

import { isPlaceholderImage } from '../../regions/baked-images.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { imageOf, LAUNCH_TEMPLATE } from '../topology/instance-groups.ts';
import { hasSyncNode, isConfiguredForTwoNodes, syncNodesIn } from '../topology/stores.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Loss } from './changes.ts';
import type { Refusal } from './refusal.ts';

export interface RetiredNode {
  readonly stack: AssembledStack;
  readonly url: string;
  /** The URL of the node that gets its users, if the environment still has one. */
  readonly successor: string | undefined;
  /** Whether the same change creates the successor. */
  readonly isReplaced: boolean;
}

/** Whether the release in an image is known to support two storage nodes. */
export type ImageTest = (image: string) => boolean;
export type TwoNodeSupport = Readonly<Record<keyof BeforeAfter, ImageTest>>;

export function retiredSyncNodes({ before, after }: BeforeAfter): readonly RetiredNode[] {
  return before.flatMap((stack) => {
    const [node] = syncNodesIn([stack]);
    if (node === undefined) return [];
    const remaining = syncNodesIn(after.filter(({ environment }) => environment === stack.environment));
    if (remaining.some(({ url }) => url === node.url)) return [];
    const successor = (remaining.find(({ region }) => region === node.region) ?? remaining[0])?.url;
    const isReplaced = successor !== undefined && !hasSyncNode(before, successor);
    return [{ stack, url: node.url, successor, isReplaced }];
  });
}

/** Whether all dbwriters and storage instances support two nodes. Those that have the settings for two do. */
export function supportsTwoNodes(stacks: readonly AssembledStack[], isSupportedBy: ImageTest): boolean {
  const unproven = stacks.filter(
    (stack) => (stack.layer === 'services' || stack.layer === 'sync') && !isConfiguredForTwoNodes(stack),
  );
  return resourcesOf(unproven, LAUNCH_TEMPLATE)
    .map(imageOf)
    .every((image) => isPlaceholderImage(image) || isSupportedBy(image));
}

/** A release that knows only one node must never run beside two. @param stackSets the stacks of one environment. */
export function refusedSyncChanges({ before, after }: BeforeAfter, support: TwoNodeSupport): readonly Refusal[] {
  const refuse = (what: string, way: readonly string[]): readonly Refusal[] => {
    const resource = after.find(({ layer }) => layer === 'services')?.name;
    const why = 'Such a release would skip deletions and token revocations on one node, also after a rollback to it.';
    return resource === undefined ? [] : [{ resource, what, why, way, isBreaking: true }];
  };
  if (syncNodesIn(after).length > 1 && !supportsTwoNodes(before, support.before))
    return refuse('gets two storage nodes while the deployed release is not known to support two', [
      'Deploy this release without `sync.nodePerRegion`.',
      'Set `sync.nodePerRegion` in a second change, and deploy again.',
    ]);
  if (syncNodesIn(before).length > 1 && !supportsTwoNodes(after, support.after))
    return refuse('gets a release that knows only one storage node while there are two', [
      'Remove `sync.nodePerRegion` with the deployed release, and follow the printed steps.',
      'Deploy the older release in a second change.',
    ]);
  return [];
}

/** Even a retained database is of no use to devices, because users get new ids on another node. */
export function findSyncLosses(stackSets: BeforeAfter): readonly Loss[] {
  return retiredSyncNodes(stackSets).map(({ stack, url, successor, isReplaced }) => ({
    resource: stack.name,
    type: 'storage node',
    fate: isReplaced ? 'is replaced' : 'is deleted',
    because: isReplaced ? [`the new URL ${successor}`] : [],
    lost: `access to the Sync data at ${url}; users keep only what their devices hold`,
  }));
}
