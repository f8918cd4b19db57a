/** The environment of `npm run prove -- --store mysql`: a primary and a replica, 70 ms apart, and their services. */

import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { pino } from 'pino';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { openReader, openStore, type Store } from '../../../app/storage/open.ts';
import { createLink, type Link } from '../../mysql/link.ts';
import { type MysqlPair, REGIONS, startMysqlPair } from '../../mysql/pair.ts';
import { ACCOUNTS_HOST } from '../../rigs/cassandra/plan.ts';
import { SESSION_IDLE_MS, type StoreEnvironment } from '../environment/environment.ts';
import type { NodeKiller } from '../environment/node-killer.ts';
import type { Random } from '../workload/random.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock } from '../workload/testbed.ts';
import { type MysqlServices, STORAGE_NODE, startMysqlServices } from './services.ts';

export const ROUND_TRIP_MS = 70;
const FIRST_KILL_MS = 300;
const MAX_UPTIME_MS = 20_000;
const CHECKSUMS = 'checksum table accounts, sessions, oneTimeTokens, devices, users';
const CHECKSUM_ATTEMPTS = 3;
const log = pino({ level: 'silent' });

export interface MysqlEnvironment extends StoreEnvironment {
  readonly pair: MysqlPair;
  /** Carries both replication and the commands between the regions. */
  readonly link: Link;
  /** A store on the region's own server, even if that is the replica. */
  localStore(region: string): Promise<Store>;
  services(): Promise<MysqlServices>;
}

export async function openMysqlEnvironment(): Promise<MysqlEnvironment> {
  const link = createLink(ROUND_TRIP_MS / 2);
  const pair = await startMysqlPair(link);
  const stores = new Map<string, Store>();
  let services: Promise<MysqlServices> | undefined;

  const storeOn = async (serverRegion: string, region: string, aheadMs = 0) => {
    const key = `${serverRegion} ${region} ${aheadMs}`;
    const cached = stores.get(key);
    if (cached !== undefined) return cached;
    const opened = openStore({
      settings: pair.server(serverRegion).settings('dbwriter'),
      region,
      accountsHost: ACCOUNTS_HOST,
      migrate: false,
      sessionIdleMs: SESSION_IDLE_MS,
      log,
      now: () => Date.now() + aheadMs,
    });
    stores.set(key, opened);
    // Not `ping`, which fails on a replica, because it also writes.
    await retryStoreCall(() => opened.nodesOf(SYNC_SERVICE));
    return opened;
  };
  // The commands of both regions run in the writer's region, here as on two dbwriters.
  const store: StoreEnvironment['store'] = async (region, options) =>
    withBackoff(await storeOn(pair.roles().writer, region, options?.aheadMs));
  const waitForReplication = async () => {
    // A dbwriter's background work may change a row between the two checksums.
    for (let attempt = 0; attempt < CHECKSUM_ATTEMPTS; attempt += 1) {
      await pair.catchUp();
      const [first, second] = await Promise.all(REGIONS.map((region) => pair.query(region, CHECKSUMS)));
      if (isDeepStrictEqual(first, second)) return;
    }
    throw new Error('the replica has caught up, but its rows differ from those of the writer');
  };
  return {
    pair,
    link,
    regions: REGIONS,
    store,
    waitForReplication,
    localStore: (region) => storeOn(region, region),
    testbed: async (random) => {
      const regions = await Promise.all(REGIONS.map(async (name) => ({ name, store: await store(name) })));
      return { regions, clock: realClock, random };
    },
    hasSession: async (region, storedId) =>
      (await pair.query(region, `select 1 from sessions where storedId = '${storedId}'`)).length > 0,
    startStore: async (region) => {
      const reader = openReader({ settings: pair.server(region).settings('webhead'), now: Date.now, log });
      await reader.ping().finally(reader.close);
    },
    startKilling: (random) => startKillingWriter(pair, random),
    services: () => {
      services ??= startMysqlServices(pair, link);
      return services;
    },
    recover: async () => {
      link.heal();
      await waitForReplication();
      await (await services)?.startMissing();
      // `assignments.race` closes the storage node.
      const writer = await store(REGIONS[0]);
      await retryStoreCall(() => writer.updateNode(SYNC_SERVICE, { node: STORAGE_NODE, closed: false }));
    },
    close: async () => {
      await (await services?.catch(() => undefined))?.stop();
      for (const opened of stores.values()) await opened.close();
      await pair.stop();
      link.close();
    },
  };
}

/** Delays each error until the writer is back. A workload would otherwise spend all its operations on the outage. */
function withBackoff(store: Store): Store {
  const backOff = async (error: unknown) => {
    await retryStoreCall(() => store.ping()).catch(() => undefined);
    throw error;
  };
  return new Proxy(store, {
    get: (_, name) => {
      const method = Reflect.get(store, name) as ((...input: unknown[]) => Promise<unknown>) | undefined;
      return method && ((...input: unknown[]) => method(...input).catch(backOff));
    },
  });
}

function startKillingWriter(pair: MysqlPair, random: Random): NodeKiller {
  const server = pair.server(pair.roles().writer);
  const stopping = new AbortController();
  const stayUp = (ms: number) => sleep(ms, true, { signal: stopping.signal }).catch(() => false);
  let kills = 0;
  let failure: unknown;
  const killing = (async () => {
    while (await stayUp(kills === 0 ? FIRST_KILL_MS : random.below(MAX_UPTIME_MS))) {
      await server.kill();
      await server.start();
      kills += 1;
    }
  })();
  killing.catch((error: unknown) => {
    failure = error;
  });
  return {
    kills: () => {
      if (failure !== undefined) throw failure;
      return kills;
    },
    stop: () => {
      stopping.abort();
      return killing;
    },
  };
}
