/** The `/info/*` routes: collection timestamps, record counts, usage, quota and server limits. */

import type { FastifyReply, FastifyRequest } from 'fastify';
import { LRUCache } from 'lru-cache';
import { LIMITS } from '../limits.ts';
import { checkConditions } from '../requests/conditions.ts';
import { jsonObject, sendJson } from '../responses.ts';
import { formatSyncTime } from '../times.ts';
import type { StorageServerOptions, UserRequest, UserRoutes } from './routes.ts';

const KIB = 1024;
/** Size of the `/info/collections` cache. An entry takes about 500 bytes unless the user has many collections. */
const CACHE_LIMITS = { max: 5000, maxSize: 2_500_000 };
/** The last-modified time that `/info/configuration` reports. It is constant, because clients compare it as text. */
const NEVER_MODIFIED = 0;

export function infoRoutes({ reader, quotaBytes }: StorageServerOptions): UserRoutes {
  /** Builds a route handler that is conditional on the user's last-modified time. */
  const infoRoute =
    (buildBody: (uid: number, modified: number) => string) =>
    (request: FastifyRequest, reply: FastifyReply, { uid }: UserRequest) => {
      const modified = reader.userModified(uid);
      checkConditions(request, modified);
      return sendJson(reply, modified, buildBody(uid, modified));
    };
  const limits = JSON.stringify(LIMITS);
  const cache = new LRUCache<number, { readonly modified: number; readonly text: string }>({
    ...CACHE_LIMITS,
    sizeCalculation: ({ text }) => text.length,
  });
  return {
    // Cached, because every sync starts with this request and usually nothing has changed.
    'GET /info/collections': infoRoute((uid, modified) => {
      const cached = cache.get(uid);
      if (cached?.modified === modified) return cached.text;
      const text = jsonObject(reader.collections(uid).map(({ name, modified: time }) => [name, formatSyncTime(time)]));
      cache.set(uid, { modified, text });
      return text;
    }),
    *'GET /info/collection_counts'(request, reply, { uid }) {
      const modified = reader.userModified(uid);
      checkConditions(request, modified);
      const counts = new Map<string, number>();
      for (const [name, count] of reader.counts(uid)) {
        counts.set(name, (counts.get(name) ?? 0) + count);
        yield;
      }
      sendJson(reply, modified, jsonObject(counts));
    },
    'GET /info/collection_usage': infoRoute((uid) =>
      jsonObject([...reader.usage(uid)].map(([name, bytes]) => [name, bytes / KIB])),
    ),
    'GET /info/quota': infoRoute((uid) =>
      JSON.stringify([reader.storedBytes(uid) / KIB, quotaBytes === undefined ? null : quotaBytes / KIB]),
    ),
    'GET /info/configuration': (_request, reply) => sendJson(reply, NEVER_MODIFIED, limits),
  };
}
