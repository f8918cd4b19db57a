/** A uniform random sample of everything that was added, in bounded memory (reservoir sampling). */

import { randomInt } from 'node:crypto';

export interface Sample<Item> {
  readonly items: readonly Item[];
  add(item: Item): void;
  /**
   * Returns a random item without removing it.
   * @throws RangeError if the sample is empty.
   */
  draw(): Item;
}

export function createSample<Item>(itemsMax: number): Sample<Item> {
  const items: Item[] = [];
  let added = 0;
  return {
    items,
    add: (item) => {
      added += 1;
      const index = added <= itemsMax ? added - 1 : randomInt(added);
      if (index < itemsMax) items[index] = item;
    },
    draw: () => items[randomInt(items.length)] as Item,
  };
}
