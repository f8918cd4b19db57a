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

export function createSample<Item>(capacity: number): Sample<Item> {
  const items: Item[] = [];
  let addedCount = 0;
  return {
    items,
    add: (item) => {
      addedCount += 1;
      const index = addedCount <= capacity ? addedCount - 1 : randomInt(addedCount);
      if (index < capacity) items[index] = item;
    },
    draw: () => items[randomInt(items.length)] as Item,
  };
}
