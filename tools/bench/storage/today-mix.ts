/** Today's storage requests, in the proportions of regions/traffic.ts. */

import { randomBytes } from 'node:crypto';
import { MIXES } from '../../../regions/traffic.ts';
import type { PresignedRequest } from '../generator.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { sendRequest, uploadAll } from './first-sync.ts';
import { recordsOf, USERS, userIds } from './workloads.ts';

/** The sizes of the recording in tools/bench/traffic. */
const TABS_BYTES = 3000;
const HISTORY_RECORDS = 6;
const UPLOAD_QUERY = '?batch=true&commit=true';
/** Divides the daily counts into a short cycle, in which the rarest request occurs twice. */
const REQUESTS_PER_ENTRY = 13;

export const STORAGE_KINDS = Object.entries(MIXES.today.requests).filter(([, { service }]) => service === 'storage');

const tabs = () =>
  JSON.stringify([{ id: 'device', payload: randomBytes(TABS_BYTES).toString('base64'), ttl: 1_814_400 }]);
const history = (uid: number) => JSON.stringify(recordsOf(uid, HISTORY_RECORDS));

const REQUESTS: Readonly<Record<string, (uid: number, newer: number) => readonly [path: string, body?: string]>> = {
  collections: () => ['/info/collections'],
  configuration: () => ['/info/configuration'],
  'clients-read': () => ['/storage/clients?full=1&limit=1000'],
  'tabs-write': () => [`/storage/tabs${UPLOAD_QUERY}`, tabs()],
  'tabs-read': (_, newer) => [`/storage/tabs?full=1&newer=${newer}`],
  'history-write': (uid) => [`/storage/history${UPLOAD_QUERY}`, history(uid)],
  'history-read': (_, newer) => [`/storage/history?full=1&newer=${newer}`],
};

/**
 * Uploads what the mix replaces and downloads, so that every round does the same work.
 * @returns a function that signs one request for each of the given users, with the kinds in random order
 */
export async function prepareMix(storage: StorageEndpoint, uids: readonly number[]) {
  // Downloads return the following uploads, and no earlier record.
  const newer = Math.floor(Date.now() / 10) / 100;
  for (const uid of uids) {
    await uploadAll(storage, uid, [tabs()], 'tabs');
    await uploadAll(storage, uid, [history(uid)], 'history');
  }
  return (callers: readonly number[], kinds = STORAGE_KINDS): readonly PresignedRequest[] => {
    const cycle = kinds.flatMap(([name, { perDeviceDay }]) =>
      Array<string>(Math.round(perDeviceDay / REQUESTS_PER_ENTRY)).fill(name),
    );
    const names = shuffle(callers.map((_, index) => cycle[index % cycle.length]));
    return callers.map((uid, index) => {
      const [path = '', body] = REQUESTS[names[index] ?? '']?.(uid, newer) ?? [];
      const method = body === undefined ? 'GET' : 'POST';
      return { ...storage.request(method, uid, path, body), method };
    });
  };
}

/** Requests of one kind that arrive together share statements, which a real server's requests do far less often. */
function shuffle<Item>(items: readonly Item[]): Item[] {
  const ranked = items.map((item) => ({ item, rank: Math.random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}

/** @throws unless the server returns tabs and history that the mix has uploaded after `seconds` */
export async function assertUploadedSince(storage: StorageEndpoint, seconds: number): Promise<void> {
  for (const [collection, expected] of Object.entries({ tabs: 1, history: HISTORY_RECORDS })) {
    const path = `/storage/${collection}?full=1&newer=${seconds.toFixed(2)}`;
    const counts = new Set<number>();
    for (const uid of userIds(USERS))
      counts.add(JSON.parse((await sendRequest(storage, 'GET', { uid, path })).text).length);
    // The mix may not have reached every user.
    counts.delete(0);
    if (counts.size !== 1 || !counts.has(expected))
      throw new Error(`${storage.url} returned [${[...counts]}] new records of ${collection}, expected ${expected}`);
  }
}
