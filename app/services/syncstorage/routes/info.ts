/** The `/info/*` routes: collection timestamps, record counts, usage, quota and server limits. */

import { LRUCache } from 'lru-cache';
import { withLease } from '../lease/operations.ts';
import { LIMITS } from '../limits.ts';
import { checkConditions } from '../requests/conditions.ts';
import { jsonObject, sendJson } from '../responses.ts';
import { formatSyncTime } from '../times.ts';
import type { RouteOptions, UserRoutes } from './routes.ts';

const KIB = 1024;
/** Size of the `/info/collections` cache. An entry takes about 500 bytes unless the user has many collections. */
const CACHE_LIMITS = { max: 5000, maxSize: 2_500_000 };
/** The last-modified time that `/info/configuration` reports. It is constant, because clients compare it as text. */
const NEVER_MODIFIED = 0;

export function infoRoutes({ store }: RouteOptions): UserRoutes {
  const { users, quotaBytes } = store;
  const leased = withLease(store);
  const limits = JSON.stringify(LIMITS);
  const cache = new LRUCache<number, { readonly modified: number; readonly text: string }>({
    ...CACHE_LIMITS,
    sizeCalculation: ({ text }) => text.length,
  });
  return {
    // Cached, because every sync starts with this request and usually nothing has changed.
    *'GET /info/collections'(request, reply, user) {
      let cached = cache.get(user.uid);
      // The password history's page is no syncing device, and a user is watching it, so it never waits.
      const source = request.user?.isPasswordHistorySignIn ? users : leased;
      const { modified, value } = yield* source.collections(user, cached?.modified);
      if (cached?.modified !== modified) {
        cached = { modified, text: jsonObject(value.map((entry) => [entry.name, formatSyncTime(entry.modified)])) };
        cache.set(user.uid, cached);
      }
      checkConditions(request, modified);
      sendJson(reply, modified, cached.text);
    },
    *'GET /info/collection_counts'(request, reply, user) {
      const { modified, value } = yield* users.counts(user, (time) => checkConditions(request, time));
      sendJson(reply, modified, jsonObject(value));
    },
    *'GET /info/collection_usage'(request, reply, user) {
      const { modified, value } = yield* users.usage(user);
      checkConditions(request, modified);
      sendJson(reply, modified, jsonObject([...value.collections].map(([name, bytes]) => [name, bytes / KIB])));
    },
    *'GET /info/quota'(request, reply, user) {
      const { modified, value } = yield* users.usage(user);
      checkConditions(request, modified);
      const quota = quotaBytes === undefined ? null : quotaBytes / KIB;
      sendJson(reply, modified, JSON.stringify([value.storedBytes / KIB, quota]));
    },
    // biome-ignore lint/correctness/useYield: the only route that does not use the store
    *'GET /info/configuration'(_request, reply) {
      sendJson(reply, NEVER_MODIFIED, limits);
    },
  };
}
