/**
 * Tracks the capacity of storage nodes as one slot per user. A shared counter in Cassandra holds each node's load:
 * its used slots plus its reserved slots. Updating the counter takes a global LWT, so each dbwriter process reserves
 * slots in batches and hands them out from memory.
 * A process that crashes never releases its reserved slots. A recount corrects this: it resets the counter to the
 * actual number of users, which invalidates the reservations of all processes.
 */

import { catchUnavailable } from '../lwt.ts';
import type { StoreContext } from '../operation.ts';
import { type CounterState, readLocalCounter, updateCounter } from './counters.ts';

/**
 * Slots reserved per batch, unless more callers are waiting. If a dbwriter crashes, the node's load is too high by up
 * to this many until the next recount.
 */
const BATCH_SIZE = 50;
/** Maximum share of the free slots per batch, so that idle dbwriters do not hold a node's last slots. */
const MAX_BATCH_SHARE = 0.05;
const LOAD_CACHE_TTL_MS = 5000;

interface ServiceNode {
  readonly service: string;
  readonly node: string;
}

export interface NodeSlots {
  /**
   * Takes a slot for one user. If `allowOverCapacity` is true, takes the slot even if the node is full.
   * @returns a function to call if the slot goes unused; undefined if no slot was taken.
   */
  take(
    serviceNode: ServiceNode,
    options: { capacity: number; allowOverCapacity: boolean },
  ): Promise<ReturnSlot | undefined>;
  /** Frees the slot of a user who has left the node. If the write fails, the next recount corrects the load. */
  release(serviceNode: ServiceNode): Promise<void>;
  /** Sets the number of used slots. This invalidates all reservations, which each dbwriter detects within seconds. */
  recount(serviceNode: ServiceNode, users: number): Promise<void>;
  /** Returns the number of used and reserved slots, from a local read that is cached for a few seconds. */
  taken(serviceNode: ServiceNode): Promise<number>;
  /** Returns the number of used and reserved slots, bypassing the cache. */
  readLoad(serviceNode: ServiceNode): Promise<number>;
  /** Releases all reserved slots. */
  close(): Promise<void>;
}

export type ReturnSlot = () => void;

/** The slots that this dbwriter has reserved on one node. */
interface SlotPool {
  readonly serviceNode: ServiceNode;
  // Reserved slots that are still available.
  left: number;
  /** Returned slots that exceed the node's capacity. They are not available to new users. */
  leftBeyond: number;
  /** How many times the node had been recounted when the slots were reserved. */
  recounts: number;
  /** Number of waiting callers, so that one refill can serve them all. */
  waiting: number;
  /** The reservation in progress. Resolves to false if the node had no free slots. */
  refill: Promise<boolean> | undefined;
  /** Users who have left since the last counter update. Concurrent releases are batched into one write. */
  pendingReleases: number;
  // The write of `pendingReleases` that is in progress.
  release: Promise<void> | undefined;
  // The cached load.
  taken: Promise<number>;
  /** Expiry of the cached load, on the monotonic clock. */
  takenFreshUntil: number;
}

export function createNodeSlots(context: StoreContext): NodeSlots {
  const pools = new Map<string, SlotPool>();
  const counterName = ({ service, node }: ServiceNode) => `room ${service} ${node}`;
  const getOrCreatePool = (serviceNode: ServiceNode): SlotPool => {
    const id = counterName(serviceNode);
    const emptyPool = {
      left: 0,
      leftBeyond: 0,
      recounts: 0,
      waiting: 0,
      refill: undefined,
      pendingReleases: 0,
      release: undefined,
      taken: Promise.resolve(0),
      takenFreshUntil: 0,
    };
    return pools.getOrInsert(id, { serviceNode, ...emptyPool });
  };
  /**
   * Returns the counter's value, and empties the pool if the node has been recounted. The recounted value no longer
   * includes the pool's slots, so releasing them later would make the load too low.
   */
  const observeCounter = (pool: SlotPool, { number, recounts }: CounterState): number => {
    if (recounts > pool.recounts) Object.assign(pool, { left: 0, leftBeyond: 0, recounts });
    return number;
  };
  const updateLoad = (pool: SlotPool, next: (load: number) => number | undefined) =>
    updateCounter(context, counterName(pool.serviceNode), (counter) => next(observeCounter(pool, counter)));
  /** @returns a function that puts one slot back in the pool, unless a recount has invalidated the reservation. */
  const createReturnSlot = (pool: SlotPool, field: 'left' | 'leftBeyond'): ReturnSlot => {
    const { recounts } = pool;
    return () => {
      if (pool.recounts === recounts) pool[field] += 1;
    };
  };
  const readLoad = async (pool: SlotPool) =>
    observeCounter(pool, await readLocalCounter(context, counterName(pool.serviceNode)));

  const reserve = async (pool: SlotPool, capacity: number): Promise<boolean> => {
    let granted = 0;
    let { recounts } = pool;
    await updateLoad(pool, (load) => {
      recounts = pool.recounts;
      const free = capacity - load;
      const batchSize = Math.max(pool.waiting, Math.min(BATCH_SIZE, Math.ceil(free * MAX_BATCH_SHARE)));
      granted = Math.max(0, Math.min(free, batchSize));
      return granted === 0 ? undefined : load + granted;
    });
    // The reservation is invalid if the node was recounted before the response arrived.
    if (pool.recounts === recounts) pool.left += granted;
    return granted > 0;
  };
  const takeFrom = async (
    pool: SlotPool,
    { capacity, allowOverCapacity }: { capacity: number; allowOverCapacity: boolean },
  ): Promise<ReturnSlot | undefined> => {
    while (pool.left === 0) {
      pool.refill ??= reserve(pool, capacity).finally(() => {
        pool.refill = undefined;
      });
      if (await pool.refill) continue;
      return allowOverCapacity ? takeOverCapacity(pool) : undefined;
    }
    pool.left -= 1;
    return createReturnSlot(pool, 'left');
  };

  const takeOverCapacity = async (pool: SlotPool): Promise<ReturnSlot> => {
    if (pool.leftBeyond > 0) pool.leftBeyond -= 1;
    else await updateLoad(pool, (load) => load + 1);
    return createReturnSlot(pool, 'leftBeyond');
  };

  const flushReleases = async (pool: SlotPool): Promise<void> => {
    try {
      while (pool.pendingReleases > 0) {
        const { pendingReleases } = pool;
        pool.pendingReleases = 0;
        await catchUnavailable(updateLoad(pool, (load) => Math.max(0, load - pendingReleases)));
      }
    } finally {
      // Reset synchronously, so that the next release starts a new write.
      pool.release = undefined;
    }
  };

  return {
    take: async (serviceNode, options) => {
      const pool = getOrCreatePool(serviceNode);
      pool.waiting += 1;
      try {
        return await takeFrom(pool, options);
      } finally {
        pool.waiting -= 1;
      }
    },
    release: (serviceNode) => {
      const pool = getOrCreatePool(serviceNode);
      pool.pendingReleases += 1;
      pool.release ??= flushReleases(pool);
      return pool.release;
    },
    recount: async (serviceNode, users) => {
      const pool = getOrCreatePool(serviceNode);
      const before = await updateCounter(context, counterName(serviceNode), () => users, { isRecount: true });
      observeCounter(pool, { number: users, recounts: before.recounts + 1 });
      pool.takenFreshUntil = 0;
    },
    taken: (serviceNode) => {
      const pool = getOrCreatePool(serviceNode);
      if (performance.now() >= pool.takenFreshUntil) {
        pool.takenFreshUntil = performance.now() + LOAD_CACHE_TTL_MS;
        pool.taken = readLoad(pool);
        // Do not cache failures: current callers get the error, and the next caller reads again.
        pool.taken.catch(() => {
          pool.takenFreshUntil = 0;
        });
      }
      return pool.taken;
    },
    readLoad: (serviceNode) => readLoad(getOrCreatePool(serviceNode)),
    close: async () => {
      const releases = [...pools.values()].map(async (pool) => {
        const unused = () => pool.left + pool.leftBeyond;
        if (unused() > 0) await updateLoad(pool, (load) => (unused() > 0 ? Math.max(0, load - unused()) : undefined));
        Object.assign(pool, { left: 0, leftBeyond: 0 });
      });
      await Promise.allSettled(releases);
    },
  };
}
