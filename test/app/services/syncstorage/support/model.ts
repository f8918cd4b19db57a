/** An in-memory reference model of one user's storage, written directly from the protocol, for model-based tests. */

/** Two hours, in hundredths of a second. */
const BATCH_LIFETIME = 720_000;

export interface Fields {
  readonly payload?: string | undefined;
  readonly sortindex?: number | undefined;
  readonly ttl?: number | undefined;
}
export type Change = Fields & { readonly id: string };

export const CHANGES = ['put', 'post', 'begin', 'add', 'commit'] as const;
export const DELETIONS = ['deleteRecord', 'deleteRecords', 'deleteCollection', 'deleteAll'] as const;

/** A write request. Times are in hundredths of a second since the epoch. */
export interface Request {
  readonly kind: (typeof CHANGES)[number] | (typeof DELETIONS)[number];
  readonly collection: string;
  readonly unmodifiedSince: number | undefined;
  /** Deletions use only the ids. Single-record requests have one entry. */
  readonly changes: readonly Change[];
  /** For `add` and `commit`: the batch's index in creation order. */
  readonly batch: number;
}

export interface Reply {
  readonly status: number;
  /** The expected X-Last-Modified, or undefined if clients do not read it. */
  readonly lastModified: number | undefined;
}

const BAD_REQUEST: Reply = { status: 400, lastModified: undefined };
const NOT_FOUND: Reply = { status: 404, lastModified: undefined };

interface StoredRecord {
  readonly payload: string;
  readonly sortindex: number | undefined;
  readonly expires: number | undefined;
  readonly modified: number;
}
interface Collection {
  modified: number;
  readonly records: Map<string, StoredRecord>;
}
interface Batch {
  readonly collection: string;
  readonly startedAt: number;
  readonly changes: Map<string, Fields>;
}

/** @param now hundredths of a second since the epoch */
export function createModel(now: () => number) {
  const store = { modified: 0, collections: new Map<string, Collection>() };
  const batches: (Batch | undefined)[] = [];
  const isLive = ({ expires }: StoredRecord) => expires === undefined || expires > now();
  const find = (collection: string, id: string) => {
    const record = store.collections.get(collection)?.records.get(id);
    return record !== undefined && isLive(record) ? record : undefined;
  };
  const modifiedOf = (collection: string) => store.collections.get(collection)?.modified ?? 0;
  const nextTime = () => {
    store.modified = Math.max(now(), store.modified + 1);
    return store.modified;
  };

  const write = (name: string, changes: Iterable<readonly [string, Fields]>): Reply => {
    const modified = nextTime();
    const collection = store.collections.get(name) ?? { modified, records: new Map() };
    store.collections.set(name, collection);
    for (const [id, { payload, sortindex, ttl }] of changes) {
      const old = find(name, id);
      const isOnlyTtl = payload === undefined && sortindex === undefined;
      collection.records.set(id, {
        payload: payload ?? old?.payload ?? '',
        sortindex: sortindex ?? old?.sortindex,
        expires: ttl === undefined ? old?.expires : now() + ttl * 100,
        modified: old !== undefined && isOnlyTtl ? old.modified : modified,
      });
    }
    collection.modified = modified;
    return { status: 200, lastModified: modified };
  };
  const byId = (changes: readonly Change[]) => changes.map(({ id, ...fields }) => [id, fields] as const);
  const openBatch = (number: number, collection: string) => {
    const batch = batches[number];
    const isOpen = batch?.collection === collection && batch.startedAt > now() - BATCH_LIFETIME;
    return isOpen ? batch : undefined;
  };
  const fill = (batch: Batch, changes: readonly Change[]) => {
    for (const [id, fields] of byId(changes)) {
      const sent = Object.entries(fields).filter(([, value]) => value !== undefined);
      batch.changes.set(id, { ...batch.changes.get(id), ...Object.fromEntries(sent) });
    }
  };

  /** Returns the last-modified time against which the request's precondition is checked. */
  const conditionTime = ({ kind, collection, changes }: Request): number => {
    if (kind === 'put' || kind === 'deleteRecord') return find(collection, changes[0]?.id ?? '')?.modified ?? 0;
    return kind === 'deleteAll' ? store.modified : modifiedOf(collection);
  };

  const answer = (request: Request): Reply => {
    const lastModified = conditionTime(request);
    const isChanged = request.unmodifiedSince !== undefined && lastModified > request.unmodifiedSince;
    return isChanged ? { status: 412, lastModified } : HANDLERS[request.kind](request);
  };
  const HANDLERS: Readonly<Record<Request['kind'], (request: Request) => Reply>> = {
    put: ({ collection, changes }) => write(collection, byId(changes)),
    post: ({ collection, changes }) => write(collection, byId(changes)),
    begin: ({ collection, changes }) => {
      batches.push({ collection, startedAt: now(), changes: new Map() });
      return HANDLERS.add({ kind: 'add', collection, changes, batch: batches.length - 1, unmodifiedSince: undefined });
    },
    add: ({ collection, changes, batch: number }) => {
      const batch = openBatch(number, collection);
      if (batch === undefined) return BAD_REQUEST;
      fill(batch, changes);
      return { status: 202, lastModified: modifiedOf(collection) };
    },
    commit: ({ collection, changes, batch: number }) => {
      const batch = openBatch(number, collection);
      if (batch === undefined) return BAD_REQUEST;
      fill(batch, changes);
      batches[number] = undefined;
      return write(collection, batch.changes);
    },
    deleteRecord: ({ collection, changes }) =>
      find(collection, changes[0]?.id ?? '') === undefined ? NOT_FOUND : deleteRecords(collection, changes),
    deleteRecords: ({ collection, changes }) => deleteRecords(collection, changes),
    deleteCollection: ({ collection }) => {
      store.collections.delete(collection);
      return { status: 200, lastModified: nextTime() };
    },
    deleteAll: () => {
      store.collections.clear();
      batches.fill(undefined);
      return { status: 200, lastModified: nextTime() };
    },
  };

  const deleteRecords = (name: string, changes: readonly Change[]): Reply => {
    const modified = nextTime();
    const collection = store.collections.get(name);
    for (const { id } of changes) collection?.records.delete(id);
    if (collection !== undefined) collection.modified = modified;
    return { status: 200, lastModified: modified };
  };

  return {
    answer,
    /** The time of the user's most recent change. */
    modified: () => store.modified,
    collections: () => [...store.collections].map(([name, { modified }]) => ({ name, modified })),
    /** Returns a collection's unexpired records by id. */
    records: (collection: string) =>
      new Map([...(store.collections.get(collection)?.records ?? [])].filter(([, record]) => isLive(record))),
    /** Removes expired records and batches like the cleaner, so they do not reappear when the clock is set back. */
    clean: () => {
      for (const { records } of store.collections.values())
        for (const [id, record] of records) if (!isLive(record)) records.delete(id);
      for (const [number, batch] of batches.entries())
        if (batch !== undefined && batch.startedAt <= now() - BATCH_LIFETIME) batches[number] = undefined;
    },
  };
}

export type Model = ReturnType<typeof createModel>;
