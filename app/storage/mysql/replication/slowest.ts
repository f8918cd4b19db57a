/** Finds the position that all replicas behind a load-balanced reader endpoint have reached. */

import type { Position } from './position.ts';

type ReadPosition = () => Promise<Position>;

/**
 * A replica that fails is left out, because it serves no reads either. It is retried in the background, so that its
 * timeouts delay no write, and counts again once it has responded.
 * @returns a function that rejects if no replica responds.
 */
export function slowestPosition(readers: readonly ReadPosition[]): ReadPosition {
  const replicas = readers.map((read) => ({ read, isUp: true, reading: 0 }));
  const poll = async (replica: (typeof replicas)[number]): Promise<Position[]> => {
    replica.reading += 1;
    const position = await replica.read().catch(() => undefined);
    replica.reading -= 1;
    replica.isUp = position !== undefined;
    return position === undefined ? [] : [position];
  };
  return async () => {
    const up = replicas.filter(({ isUp }) => isUp);
    const polls = (up.length > 0 ? up : replicas).map(poll);
    for (const replica of replicas) if (replica.reading === 0) void poll(replica);
    const [slowest] = (await Promise.all(polls)).flat().sort((a, b) => a.epoch - b.epoch || a.micros - b.micros);
    if (slowest === undefined) throw new Error('no MySQL replica responds');
    return slowest;
  };
}
