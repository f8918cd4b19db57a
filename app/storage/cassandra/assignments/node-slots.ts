/**
 * Tracks storage node capacity as one slot per user. A dbwriter reserves slots in batches and hands them out from
 * memory.
 */

import { catchUnavailable } from '../decision.ts';
import type { StoreContext } from '../step.ts';
import { type CountedNumber, changeNumber, numberHere } from './numbers.ts';

/**
 * Slots reserved per batch, unless more callers are waiting. If a dbwriter crashes, the node's load is too high by up
 * to this many until the next recount.
 */
const BORROWED = 50;
/** Maximum share of the free slots per batch, so that idle dbwriters do not hold a node's last slots. */
const BORROWED_PART = 0.05;
const TAKEN_FRESH_MS = 5000;

interface ServiceNode {
  readonly service: string;
  readonly node: string;
}

export interface NodeSlots {
  /**
   * Takes a slot for one user. With `beyond`, it may exceed the node's capacity.
   * @returns a function that returns the slot if it goes unused; undefined if the node is full.
   */
  take(room: ServiceNode, options: { capacity: number; beyond: boolean }): Promise<ReturnSlot | undefined>;
  /** Frees the slot of a user who has left the node. If the write fails, the next recount corrects the load. */
  release(room: ServiceNode): Promise<void>;
  /** Sets the number of used slots. This invalidates all reservations, which each dbwriter detects within seconds. */
  recount(room: ServiceNode, users: number): Promise<void>;
  /** Returns the number of used and reserved slots, from a local read that is cached for a few seconds. */
  taken(room: ServiceNode): Promise<number>;
  /** Like `taken`, but bypasses the cache. */
  takenNow(room: ServiceNode): Promise<number>;
  /** Releases all reserved slots. */
  close(): Promise<void>;
}

export type ReturnSlot = () => void;

/** The slots that this dbwriter has reserved on one node. */
interface BorrowedSlots {
  readonly room: ServiceNode;
  left: number;
  /** Returned slots that exceed the node's capacity. They are not available to new users. */
  leftBeyond: number;
  /** The node's recount number when the slots were reserved. */
  recounts: number;
  /** Number of waiting callers, so that one refill can serve them all. */
  waiting: number;
  /** Resolves to false when the node had no free slots. */
  refill: Promise<boolean> | undefined;
  /** Users who have left since the last counter update. Concurrent releases are batched into one write. */
  gone: number;
  release: Promise<void> | undefined;
  taken: Promise<number>;
  /** Expiry of `taken`, on the monotonic clock. */
  takenFreshUntil: number;
}

export function createNodeSlots(context: StoreContext): NodeSlots {
  const purses = new Map<string, BorrowedSlots>();
  const nameOf = ({ service, node }: ServiceNode) => `room ${service} ${node}`;
  const purseOf = (room: ServiceNode): BorrowedSlots => {
    const id = nameOf(room);
    const none = {
      left: 0,
      leftBeyond: 0,
      recounts: 0,
      waiting: 0,
      refill: undefined,
      gone: 0,
      release: undefined,
      taken: Promise.resolve(0),
      takenFreshUntil: 0,
    };
    const purse = purses.get(id) ?? { room, ...none };
    purses.set(id, purse);
    return purse;
  };
  /**
   * Discards the reservation after a recount. A recount includes only users, so releasing an older reservation would
   * free slots that are in use.
   */
  const learn = (purse: BorrowedSlots, { number, recounts }: CountedNumber): number => {
    if (recounts > purse.recounts) Object.assign(purse, { left: 0, leftBeyond: 0, recounts });
    return number;
  };
  const change = (purse: BorrowedSlots, next: (taken: number) => number | undefined) =>
    changeNumber(context, nameOf(purse.room), (counted) => next(learn(purse, counted)));
  /** @returns a function that puts one slot back in the pool, unless a recount has invalidated the reservation. */
  const giveBackTo = (purse: BorrowedSlots, part: 'left' | 'leftBeyond'): ReturnSlot => {
    const { recounts } = purse;
    return () => {
      if (purse.recounts === recounts) purse[part] += 1;
    };
  };
  const takenNow = async (purse: BorrowedSlots) => learn(purse, await numberHere(context, nameOf(purse.room)));

  const borrow = async (purse: BorrowedSlots, capacity: number): Promise<boolean> => {
    let more = 0;
    let { recounts } = purse;
    await change(purse, (taken) => {
      recounts = purse.recounts;
      const free = capacity - taken;
      const wanted = Math.max(purse.waiting, Math.min(BORROWED, Math.ceil(free * BORROWED_PART)));
      more = Math.max(0, Math.min(free, wanted));
      return more === 0 ? undefined : taken + more;
    });
    // The reservation is invalid if the node was recounted before the response arrived.
    if (purse.recounts === recounts) purse.left += more;
    return more > 0;
  };
  const takeFrom = async (
    purse: BorrowedSlots,
    { capacity, beyond }: { capacity: number; beyond: boolean },
  ): Promise<ReturnSlot | undefined> => {
    while (purse.left === 0) {
      purse.refill ??= borrow(purse, capacity).finally(() => {
        purse.refill = undefined;
      });
      if (await purse.refill) continue;
      return beyond ? takeBeyond(purse) : undefined;
    }
    purse.left -= 1;
    return giveBackTo(purse, 'left');
  };

  const takeBeyond = async (purse: BorrowedSlots): Promise<ReturnSlot> => {
    if (purse.leftBeyond > 0) purse.leftBeyond -= 1;
    else await change(purse, (taken) => taken + 1);
    return giveBackTo(purse, 'leftBeyond');
  };

  const releaseGone = async (purse: BorrowedSlots): Promise<void> => {
    try {
      while (purse.gone > 0) {
        const { gone } = purse;
        purse.gone = 0;
        await catchUnavailable(change(purse, (taken) => Math.max(0, taken - gone)));
      }
    } finally {
      // Reset synchronously, so that the next release starts a new write.
      purse.release = undefined;
    }
  };

  return {
    take: async (room, options) => {
      const purse = purseOf(room);
      purse.waiting += 1;
      try {
        return await takeFrom(purse, options);
      } finally {
        purse.waiting -= 1;
      }
    },
    release: (room) => {
      const purse = purseOf(room);
      purse.gone += 1;
      purse.release ??= releaseGone(purse);
      return purse.release;
    },
    recount: async (room, users) => {
      const purse = purseOf(room);
      const before = await changeNumber(context, nameOf(room), () => users, { isRecount: true });
      learn(purse, { number: users, recounts: before.recounts + 1 });
      purse.takenFreshUntil = 0;
    },
    taken: (room) => {
      const purse = purseOf(room);
      if (performance.now() >= purse.takenFreshUntil) {
        purse.takenFreshUntil = performance.now() + TAKEN_FRESH_MS;
        purse.taken = takenNow(purse);
        // Do not cache failures: current callers get the error, and the next caller reads again.
        purse.taken.catch(() => {
          purse.takenFreshUntil = 0;
        });
      }
      return purse.taken;
    },
    takenNow: (room) => takenNow(purseOf(room)),
    close: async () => {
      const returned = [...purses.values()].map(async (purse) => {
        const unused = () => purse.left + purse.leftBeyond;
        if (unused() > 0) await change(purse, (taken) => (unused() > 0 ? Math.max(0, taken - unused()) : undefined));
        Object.assign(purse, { left: 0, leftBeyond: 0 });
      });
      await Promise.allSettled(returned);
    },
  };
}
