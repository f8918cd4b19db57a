/** Sends Web Push messages to devices in the background, with concurrency limits and through the SSRF-guarded agent. */

import { type Dispatcher, request } from 'undici';
import { createRateLimit } from '../../platform/concurrency/rate-limit.ts';
import { createWorkQueue, QueueFull, type WorkQueue } from '../../platform/concurrency/work-queue.ts';
import type { Log } from '../../platform/log/log.ts';
import { metricsOf } from '../../platform/metrics/metrics.ts';
import type { DeviceRecord } from '../../storage/records.ts';

/** Active and queued messages across all accounts. */
const IN_FLIGHT_MAX = 512;
/** A per-account limit, so that devices with unresponsive push endpoints cannot block other accounts. */
const ACCOUNT_IN_FLIGHT_MAX = 64;
/**
 * The per-account limit once the total reaches half of `IN_FLIGHT_MAX`. It keeps a few busy accounts from using all
 * remaining capacity.
 */
const ACCOUNT_IN_FLIGHT_WHEN_BUSY_MAX = 4;
/** Concurrent requests per account, because all accounts share a small connection pool. Further messages are queued. */
const ACCOUNT_SENDING_MAX = 2;
const QUEUE_TIMEOUT_MS = 30_000;
/**
 * The overall log limit. Each account also logs at most once a minute per kind of failure. Metrics count every failure.
 */
const LOG_LINES_PER_MINUTE_MAX = 60;
/**
 * A deadline for the whole request. The agent has only idle timeouts, which a push service could evade by trickling
 * bytes.
 */
const DELIVERY_TIMEOUT_MS = 10_000;
const TTL_SECONDS_DEFAULT = 0;
const ACCOUNT_QUEUE = {
  runningMax: ACCOUNT_SENDING_MAX,
  waitingMax: ACCOUNT_IN_FLIGHT_MAX,
  maxWaitMs: QUEUE_TIMEOUT_MS,
};

interface PushOptions {
  readonly agent: Dispatcher;
  readonly log: Log;
  /** @default Date.now */
  readonly now?: () => number;
}

export interface Push {
  /** Wakes devices with an empty push. */
  ping(devices: readonly DeviceRecord[]): void;
  /** Sends an encrypted message to each device that has registered push keys. */
  send(devices: readonly DeviceRecord[], message: { payload: string; ttlSeconds: number }): void;
}

/** Delivery is best effort. Failures are logged without the push URL, which identifies a user's browser. */
export function createPush({ agent, log, now = Date.now }: PushOptions): Push {
  /** Accounts without messages in flight are removed. */
  const accounts = new Map<string, { readonly queue: WorkQueue; inFlight: number }>();
  let totalInFlight = 0;
  metricsOf(log).gauge('pushes.inFlight', () => totalInFlight);
  const countAndMayLog = createFailureCounter(log, now);

  const drop = ({ uid, id }: DeviceRecord, pushesOfAccount: number) => {
    if (countAndMayLog('dropped', uid))
      log.warn({ uid, deviceId: id, pushes: totalInFlight, pushesOfAccount }, 'a push was dropped');
  };

  const deliver = (device: DeviceRecord, attempt: () => Promise<{ statusCode: number }>) => {
    const { uid, id } = device;
    const account = accounts.get(uid) ?? { queue: createWorkQueue(ACCOUNT_QUEUE), inFlight: 0 };
    const accountMax = totalInFlight < IN_FLIGHT_MAX / 2 ? ACCOUNT_IN_FLIGHT_MAX : ACCOUNT_IN_FLIGHT_WHEN_BUSY_MAX;
    if (totalInFlight >= IN_FLIGHT_MAX || account.inFlight >= accountMax) return drop(device, account.inFlight);
    totalInFlight += 1;
    account.inFlight += 1;
    accounts.set(uid, account);
    account.queue
      .run(attempt)
      .then(({ statusCode }) => {
        if (statusCode >= 400 && countAndMayLog('refused', uid))
          log.info({ uid, deviceId: id, statusCode }, 'a push service refused a message');
      })
      .catch((error: unknown) => {
        if (error instanceof QueueFull) drop(device, account.inFlight);
        else if (countAndMayLog('failed', uid))
          log.info({ uid, deviceId: id, reason: safeErrorSummary(error) }, 'a push was not delivered');
      })
      .finally(() => {
        totalInFlight -= 1;
        account.inFlight -= 1;
        if (account.inFlight === 0) accounts.delete(uid);
      });
  };

  const post = async (url: string, headers: Record<string, string>, body: Buffer | null) => {
    const signal = AbortSignal.timeout(DELIVERY_TIMEOUT_MS);
    const response = await request(url, { method: 'POST', headers, body, dispatcher: agent, signal });
    await response.body.dump();
    return response;
  };

  return {
    ping: (devices) => {
      for (const device of devices) {
        const { pushCallback } = device;
        if (pushCallback === null) continue;
        deliver(device, () => post(pushCallback, { ttl: String(TTL_SECONDS_DEFAULT) }, null));
      }
    },
    send: (devices, { payload, ttlSeconds }) => {
      for (const device of devices) {
        const { pushCallback, pushPublicKey, pushAuthKey } = device;
        if (pushCallback === null || pushPublicKey === null || pushAuthKey === null) continue;
        deliver(device, async () => {
          // Imported lazily, because few processes ever send a message.
          const { generateRequestDetails } = await import('web-push');
          const subscription = { endpoint: pushCallback, keys: { p256dh: pushPublicKey, auth: pushAuthKey } };
          const details = generateRequestDetails(subscription, payload, {
            TTL: ttlSeconds,
            contentEncoding: 'aes128gcm',
          });
          const headers = Object.entries(details.headers).map(([name, value]) => [name, String(value)]);
          return post(pushCallback, Object.fromEntries(headers), details.body ?? null);
        });
      }
    },
  };
}

/** @returns a function that counts a failure in the metrics and returns whether it may also be logged */
function createFailureCounter(
  log: Log,
  now: () => number,
): (kind: 'dropped' | 'refused' | 'failed', uid: string) => boolean {
  const perAccount = createRateLimit({ burst: 1, perMinute: 1, keysMax: 1000, now });
  const overall = createRateLimit({
    burst: LOG_LINES_PER_MINUTE_MAX,
    perMinute: LOG_LINES_PER_MINUTE_MAX,
    keysMax: 1,
    now,
  });
  return (kind, uid) => {
    metricsOf(log).count(`pushes.${kind}`);
    return perAccount.take(`${kind} ${uid}`) === 0 && overall.take('all') === 0;
  };
}

/** Returns only the error's name and code, because its message may contain the URL. */
function safeErrorSummary(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown';
  return 'code' in error && typeof error.code === 'string' ? `${error.name} ${error.code}` : error.name;
}
