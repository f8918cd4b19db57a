/** Rate limit counters in the store. Keys are hashed, so that a stolen store reveals neither client addresses nor emails. */

import { createHmac } from 'node:crypto';
import type { AccountStore } from '../../../storage/ports.ts';
import type { LimitRecord } from '../../../storage/records.ts';
import { createSerialRunner } from '../serial-runner.ts';
import { countHit, type LimitRule } from './rules.ts';

type Change = (record: LimitRecord | undefined) => LimitRecord | undefined;

export interface Counters {
  keyOf(kind: string, ...parts: readonly string[]): string;
  read(key: string): Promise<LimitRecord | undefined>;
  change(key: string, change: Change): Promise<LimitRecord | undefined>;
  /** Counts one hit. @returns the record after it */
  hit(key: string, rule: LimitRule): Promise<LimitRecord | undefined>;
}

export interface CountersOptions {
  readonly store: Pick<AccountStore, 'changeLimit'>;
  readonly now: () => number;
  /** 32 bytes. */
  readonly hashKey: Uint8Array;
}

export function createCounters({ store, now, hashKey }: CountersOptions): Counters {
  const runSerially = createSerialRunner();
  const change = (key: string, change: Change) => store.changeLimit(key, { now: now(), change });
  return {
    keyOf: (...parts) => createHmac('sha256', hashKey).update(JSON.stringify(parts)).digest('hex'),
    read: (key) => change(key, (record) => record),
    change,
    // On Cassandra, concurrent conditional writes to one row time out. A flood would then disable its own limit.
    hit: (key, rule) => runSerially(key, () => change(key, (record) => countHit(record, { rule, now: now() }))),
  };
}
