/**
 * Serializes changes to the network of a rehearsal (the local emulation of AWS). Hosts that are added while another
 * change runs are batched, so adding all hosts of a region takes about a second.
 */

import type { Link } from '../world.ts';

export interface NewHost {
  readonly name: string;
  readonly links: readonly Link[];
}

type Enqueue = <Result>(change: () => Promise<Result>) => Promise<Result>;

/** Returns a queue that starts each change after the previous one has settled. */
export function createSerialQueue(): Enqueue {
  let last: Promise<unknown> = Promise.resolve();
  return (change) => {
    const next = last.then(change);
    last = next.catch(() => undefined);
    return next;
  };
}

/**
 * Batches host additions.
 * @param addHosts returns an error for each rejected host, by name.
 */
export function createHostBatcher(
  inTurn: Enqueue,
  addHosts: (hosts: readonly NewHost[]) => Promise<ReadonlyMap<string, Error>>,
): {
  add(name: string, links: readonly Link[]): Promise<void>;
  /** Closes the current batch, so that later hosts queue behind the changes requested before them. */
  end(): void;
} {
  let batch: { readonly hosts: NewHost[]; readonly added: ReturnType<typeof addHosts> } | undefined;
  const begin = () => {
    const hosts: NewHost[] = [];
    const added = inTurn(() => {
      if (batch?.hosts === hosts) batch = undefined;
      return addHosts(hosts);
    });
    return { hosts, added };
  };
  return {
    add: async (name, links) => {
      batch ??= begin();
      batch.hosts.push({ name, links });
      const refused = (await batch.added).get(name);
      if (refused !== undefined) throw refused;
    },
    end: () => {
      batch = undefined;
    },
  };
}
