/** `picl-idp guard` rules for an environment whose services change their store. */

import type { StoreKind } from '../../regions/schema.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { hasMysqlStore, storeInUse } from '../topology/stores.ts';
import type { BeforeAfter } from './before-after.ts';
import { listCassandraNodes } from './cassandra-nodes.ts';
import type { Refusal } from './refusal.ts';

/** @param stackSets the stacks of one environment. @returns undefined if its services keep their store. */
export function storeChange({ before, after }: BeforeAfter): { from: StoreKind; to: StoreKind } | undefined {
  const from = storeInUse(before);
  const to = storeInUse(after);
  return from === undefined || to === undefined || from === to ? undefined : { from, to };
}

/** The accounts can move only if both stores exist before and after the deploy. */
export function refusedStoreChanges(stackSets: BeforeAfter): readonly Refusal[] {
  const change = storeChange(stackSets);
  if (change === undefined || [stackSets.before, stackSets.after].every(hasBothStores)) return [];
  return stackSets.after
    .filter(({ layer }) => layer === 'services')
    .map(({ name }) => ({
      resource: name,
      what: `changes its store from ${change.from} to ${change.to} while a store is added or removed`,
      why: 'The accounts cannot be moved in the same deploy, so the services would use an empty store.',
      way: [
        'Declare both `ringNodes` and `mysql`, and deploy.',
        'Change `store` in a second change. `npx picl-idp review` then prints the steps of the move.',
        'Remove the old store in a third change.',
      ],
      isBreaking: true,
    }));
}

function hasBothStores(stacks: readonly AssembledStack[]): boolean {
  return hasMysqlStore(stacks) && listCassandraNodes(stacks).length > 0;
}
