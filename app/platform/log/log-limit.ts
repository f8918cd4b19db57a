/** Limits the log lines that clients can cause, so that a flood of requests cannot fill the log. */

import { LRUCache } from 'lru-cache';
import { createRateLimit, type RateLimit } from '../concurrency/rate-limit.ts';
import { HOUR_MS, MINUTE_MS } from '../durations.ts';
import { outsideRequests } from '../http/request-id.ts';
import type { LogFields } from '../log-fields.ts';
import type { Log } from './log.ts';

/** Beyond this many keys of one kind, the oldest is forgotten. The total limit still applies. */
const KEYS_MAX = 1000;
/** Bounds the memory of a key, which may be an error message. */
const KEY_CHARACTERS_MAX = 200;
const KEY_LIMIT = { burst: 10, perMinute: 1, keysMax: KEYS_MAX };
/**
 * The limit for all keys of one kind. It applies separately to the lines of new keys and to all others, so that clients
 * who repeat a request cannot hide another client's first attempt.
 */
const TOTAL_LIMIT = { burst: 100, perMinute: 10, keysMax: 2 };
/** The lines of one kind that an account may cause before the other limits apply. */
const ACCOUNT_ALLOWANCE = { burst: 50, perMinute: 5, keysMax: KEYS_MAX };
/** A key is new again after this time without a line. */
const KEY_MEMORY_MS = HOUR_MS;
const SUMMARY_AFTER_MS = MINUTE_MS;

type Level = keyof Log;

interface KindLimit {
  /** Returns whether a line may be written. Otherwise it counts the line for the summary. */
  take(key: string): boolean;
  summarize(): void;
}

/** The limits belong to the logger, so that all modules of a service share them. */
const limitsByLog = new WeakMap<Log, Map<string, KindLimit>>();
const allowancesByLog = new WeakMap<Log, RateLimit>();

/**
 * Returns a logger that drops lines beyond the limits, and logs their number within a minute. Each level and kind of
 * line has its own limits, so that a flood of one kind hides no other.
 *
 * @example limitedLog(log, `${route} ${statusCode}`).info({ route, statusCode }, 'refused a request');
 * @param key what distinguishes lines of one kind, such as a uid or an error code. It may come from a client.
 * @param kind one of a fixed set of names, never client input. @default the message, which must then be a constant
 */
export function limitedLog(log: Log, key = '', kind?: string): Log {
  const writer = (level: Level) => (fieldsOrMessage: LogFields | string, message?: string) => {
    const text = message ?? String(fieldsOrMessage);
    if (!limitOf(log, level, kind ?? text).take(key.slice(0, KEY_CHARACTERS_MAX))) return;
    if (typeof fieldsOrMessage === 'string') log[level](text);
    else log[level](fieldsOrMessage, text);
  };
  return { info: writer('info'), warn: writer('warn'), error: writer('error'), fatal: writer('fatal') };
}

/**
 * Returns the logger for one line that a signed-in user causes. Within the account's allowance, the line is written
 * however busy other accounts are. Beyond it, {@link limitedLog} applies.
 * @param kind one of a fixed set of names, never client input
 */
export function accountLog(log: Log, account: string, kind: string): Log {
  const allowance = allowancesByLog.getOrInsertComputed(log, () =>
    createRateLimit({ ...ACCOUNT_ALLOWANCE, now: () => performance.now() }),
  );
  return allowance.take(`${account} ${kind}`) === 0 ? log : limitedLog(log, account, kind);
}

/** Logs the pending summaries immediately. Call this before a service exits. */
export function summarizeSuppressedLines(log: Log): void {
  for (const limit of limitsByLog.get(log)?.values() ?? []) limit.summarize();
}

function limitOf(log: Log, level: Level, kind: string): KindLimit {
  const limits = limitsByLog.getOrInsertComputed(log, () => new Map());
  return limits.getOrInsertComputed(`${level} ${kind}`, () => createKindLimit(log, level, kind));
}

function createKindLimit(log: Log, level: Level, kind: string): KindLimit {
  // A monotonic clock, so that setting the system clock neither silences the log nor lifts the limits.
  const now = () => performance.now();
  const perKey = createRateLimit({ ...KEY_LIMIT, now });
  const total = createRateLimit({ ...TOTAL_LIMIT, now });
  const loggedAt = new LRUCache<string, number>({ max: KEYS_MAX });
  let suppressedLines = 0;
  let timer: NodeJS.Timeout | undefined;

  const summarize = () => {
    clearTimeout(timer);
    timer = undefined;
    // The field is not `lostLines`, because that one fires an alarm.
    if (suppressedLines > 0) log[level]({ suppressedLines, reason: kind }, 'suppressed repeated log lines');
    suppressedLines = 0;
  };
  const take = (key: string) => {
    const isNew = now() - (loggedAt.get(key) ?? Number.NEGATIVE_INFINITY) >= KEY_MEMORY_MS;
    // Check the key first, so that one client cannot exhaust the total.
    if (perKey.take(key) === 0 && total.take(isNew ? 'new' : 'repeated') === 0) {
      loggedAt.set(key, now());
      return true;
    }
    suppressedLines += 1;
    timer ??= outsideRequests(() => setTimeout(summarize, SUMMARY_AFTER_MS).unref());
    return false;
  };
  return { take, summarize };
}
