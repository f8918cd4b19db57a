/**
 * Serializes changes to the network of a rehearsal (the local emulation of AWS). Hosts that are added while another
 * change runs are batched, so adding all hosts of a region takes about a second.
 */

import type { NetworkInterface } from '../types.ts';

export interface NewHost {
  readonly name: string;
  readonly links: readonly NetworkInterface[];
}

type Enqueue = <Result>(change: () => Promise<Result>) => Promise<Result>;

/** Returns a queue that starts each change after the previous one has settled. */
export function createSerialQueue(): Enqueue {
  let previous: Promise<unknown> = Promise.resolve();
  return (change) => {
    const next = previous.then(change);
    previous = next.catch(() => undefined);
    return next;
  };
}

/**
 * Batches host additions.
 * @param addHosts returns an error for each rejected host, by name.
 */
export function createHostBatcher(
  enqueue: Enqueue,
  addHosts: (hosts: readonly NewHost[]) => Promise<ReadonlyMap<string, Error>>,
): {
  add(name: string, links: readonly NetworkInterface[]): Promise<void>;
  /** Closes the current batch, so that later hosts queue behind the changes requested before them. */
  end(): void;
} {
  let batch: { readonly hosts: NewHost[]; readonly added: ReturnType<typeof addHosts> } | undefined;
  const startBatch = () => {
    const hosts: NewHost[] = [];
    const added = enqueue(() => {
      if (batch?.hosts === hosts) batch = undefined;
      return addHosts(hosts);
    });
    return { hosts, added };
  };
  return {
    add: async (name, links) => {
      batch ??= startBatch();
      batch.hosts.push({ name, links });
      const error = (await batch.added).get(name);
      if (error !== undefined) throw error;
    },
    end: () => {
      batch = undefined;
    },
  };
}
