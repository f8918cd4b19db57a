/** A seeded pseudorandom generator, for reproducible workloads. */

export interface Random {
  /** Returns a number in [0, 1). */
  fraction(): number;
  /** Returns an integer in [0, limit). */
  below(limit: number): number;
  /** This many random bytes, as hex. */
  hex(bytes: number): string;
  /** @throws RangeError when there is nothing to pick from */
  pick<Item>(items: readonly Item[]): Item;
}

/** @param seed only the low 32 bits are used. @see mulberry32, public domain */
export function createRandom(seed: number): Random {
  let state = seed | 0;
  const nextUint32 = () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return (mixed ^ (mixed >>> 14)) >>> 0;
  };
  const fraction = () => nextUint32() / 2 ** 32;
  const below = (limit: number) => Math.floor(fraction() * limit);
  return {
    fraction,
    below,
    hex: (bytes) => Array.from({ length: bytes }, () => (nextUint32() & 0xff).toString(16).padStart(2, '0')).join(''),
    pick: (items) => {
      const item = items[below(items.length)];
      if (item === undefined) throw new RangeError('there is nothing to pick from');
      return item;
    },
  };
}
