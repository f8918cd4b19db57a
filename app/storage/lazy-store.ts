/** Opens a store on first use and retries after failures, so that services can start while their store is down. */

import { withTimeout } from '../platform/concurrency/bounded-calls.ts';
import { outsideRequests } from '../platform/http/request-id.ts';
import { createLogThrottle, type Log } from '../platform/log/log.ts';
import { StoreUnavailable } from './errors.ts';

interface Closable {
  close(): Promise<void>;
}

interface Pingable {
  ping(): Promise<unknown>;
}

/** Initial backoff after a failed attempt. */
const RETRY_MS = 250;
/** Minimum interval between log entries for failed attempts. */
const LOG_INTERVAL_MS = 60_000;
/** How long a call waits for a store that is being opened. */
const OPEN_TIMEOUT_MS = 2000;
/**
 * Startup waits for the store for at most MAX_STARTUP_WAITS × OPEN_TIMEOUT_MS (24 s). Opening is slow while Cassandra
 * nodes are down, because the driver waits for each of them. The total must stay below 30 s, the time limit for a new
 * worker process to start listening.
 */
const MAX_STARTUP_WAITS = 12;
/** Interval of the background retries after a failed start. */
const BACKGROUND_RETRY_MS = 5000;

type StoreState = 'opening' | 'open' | 'failed' | 'closed';

class StoreNotOpen extends StoreUnavailable {
  readonly state: StoreState;

  constructor(state: 'opening' | 'closed') {
    super(state === 'opening' ? 'the store is being opened' : 'the store is closed');
    this.state = state;
  }
}

interface LazyStoreOptions {
  readonly now: () => number;
  readonly log: Log;
  /** Cap on the exponential backoff. Raise it for stores that are expensive to open. @default 250 */
  readonly maxBackoffMs?: number;
}

/**
 * Creates a proxy whose methods open the store on demand. While opening fails, they throw StoreUnavailable and the
 * cause is logged.
 */
export function createLazyStore<Store extends Closable>(
  open: () => Promise<Store>,
  { now, log, maxBackoffMs = RETRY_MS }: LazyStoreOptions,
): Store {
  let opened: Store | undefined;
  let opening: Promise<Store> | undefined;
  let lastFailure = { at: Number.NEGATIVE_INFINITY, retryMs: RETRY_MS, refusal: toOpenError(undefined) };
  const mayLog = createLogThrottle({ intervalMs: LOG_INTERVAL_MS, now });
  let closed = false;

  const openOnce = async (): Promise<Store> => {
    try {
      opened = await outsideRequests(open);
      return opened;
    } catch (error) {
      const hasFailedBefore = lastFailure.at !== Number.NEGATIVE_INFINITY;
      const retryMs = hasFailedBefore ? Math.min(maxBackoffMs, 2 * lastFailure.retryMs) : lastFailure.retryMs;
      lastFailure = { at: now(), retryMs, refusal: toOpenError(error) };
      if (mayLog()) log.error({ err: error }, 'the store cannot be opened');
      throw lastFailure.refusal;
    } finally {
      opening = undefined;
    }
  };
  const getStore = async (): Promise<Store> => {
    if (closed) throw new StoreNotOpen('closed');
    if (opened !== undefined) return opened;
    // A clock that was set back must not extend the backoff.
    if (opening === undefined && Math.abs(now() - lastFailure.at) < lastFailure.retryMs) throw lastFailure.refusal;
    opening ??= openOnce();
    return withTimeout(opening, OPEN_TIMEOUT_MS).catch((error: unknown) => {
      throw error instanceof StoreUnavailable ? error : new StoreNotOpen('opening');
    });
  };

  const methods = new Map<string, (...parameters: unknown[]) => Promise<unknown>>();
  const close = async () => {
    closed = true;
    const storeToClose = opened ?? (await opening?.catch(() => undefined));
    opened = undefined;
    await storeToClose?.close().catch(() => undefined);
  };
  methods.set('close', close);
  return new Proxy({} as Store, {
    get: (_target, name) => {
      // With a `then` method, `await` would treat the proxy as a promise.
      if (typeof name !== 'string' || name === 'then') return undefined;
      const cached = methods.get(name);
      if (cached !== undefined) return cached;
      const method = async (...parameters: unknown[]) => {
        const target = (opened ?? (await getStore())) as Record<string, unknown>;
        return (target[name] as (...args: unknown[]) => unknown)(...parameters);
      };
      methods.set(name, method);
      return method;
    },
  });
}

/**
 * Opens a lazy store immediately. Resolves when opening has succeeded or failed, or after 24 s.
 * Call this before the server listens. The load balancer's health check does not use the store, so requests would
 * otherwise arrive while the store is still connecting.
 * After a failure, opening is retried in the background, so that the first request after an outage does not wait for
 * the connection.
 */
export async function openAtStart(store: Pingable, retryIntervalMs = BACKGROUND_RETRY_MS): Promise<void> {
  let state: StoreState = 'opening';
  for (let wait = 0; wait < MAX_STARTUP_WAITS && state === 'opening'; wait += 1) state = await readState(store);
  const scheduleRetry = (last: StoreState): void => {
    if (last === 'open' || last === 'closed') return;
    setTimeout(() => void readState(store).then(scheduleRetry), retryIntervalMs).unref();
  };
  scheduleRetry(state);
}

function readState(store: Pingable): Promise<StoreState> {
  return store.ping().then(
    () => 'open',
    (error: unknown) => (error instanceof StoreNotOpen ? error.state : 'failed'),
  );
}

/** Creates the error for callers, with only the public reason. The full cause is logged separately. */
function toOpenError(error: unknown): StoreUnavailable {
  const publicReason = error instanceof StoreUnavailable ? error.publicReason : undefined;
  return new StoreUnavailable('the store cannot be opened', { publicReason });
}
