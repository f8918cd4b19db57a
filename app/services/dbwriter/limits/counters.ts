/**
 * Rate limit counters in the store. Keys are hashed, so that a stolen database reveals neither IP addresses nor email
 * addresses.
 */

import { createHmac, createSecretKey } from 'node:crypto';
import type { AccountStore } from '../../../storage/ports.ts';
import type { LimitRecord } from '../../../storage/records.ts';
import { createSerialRunner } from '../serial-runner.ts';
import { countHit, type LimitRule } from './rules.ts';

type RecordUpdater = (record: LimitRecord | undefined) => LimitRecord | undefined;

export interface Counters {
  keyOf(kind: string, ...parts: readonly string[]): string;
  read(key: string): Promise<LimitRecord | undefined>;
  change(key: string, change: RecordUpdater): Promise<LimitRecord | undefined>;
  /** Counts one hit and returns the updated record. */
  hit(key: string, rule: LimitRule): Promise<LimitRecord | undefined>;
}

export interface CountersOptions {
  readonly store: Pick<AccountStore, 'changeLimit'>;
  readonly now: () => number;
  /** The HMAC key for counter keys, 32 bytes. */
  readonly hashKey: Uint8Array;
}

export function createCounters({ store, now, hashKey }: CountersOptions): Counters {
  const runSerially = createSerialRunner();
  const change = (key: string, change: RecordUpdater) => store.changeLimit(key, { now: now(), change });
  return {
    keyOf: (...parts) => createHmac('sha256', createSecretKey(hashKey)).update(JSON.stringify(parts)).digest('hex'),
    read: (key) => change(key, (record) => record),
    change,
    // Serialize hits per key. On Cassandra, concurrent conditional writes to one row time out, so a flood of requests
    // would otherwise go uncounted.
    hit: (key, rule) => runSerially(key, () => change(key, (record) => countHit(record, { rule, now: now() }))),
  };
}
