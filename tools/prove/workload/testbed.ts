/**
 * The dependencies of a workload: a store per region, a clock and a random generator. The stores can be real or
 * simulated.
 */

import { setTimeout as wait } from 'node:timers/promises';
import type { Clock } from '../../../app/platform/concurrency/waiting.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { Random } from './random.ts';

/** The store operations that workloads use. */
export type TestbedStore = Pick<
  AccountStore,
  | 'sealedAccountByEmail'
  | 'sealedAccountByUid'
  | 'createAccount'
  | 'markVerified'
  | 'setPassword'
  | 'deleteAccount'
  | 'createSession'
  | 'killSession'
  | 'sessionWithAccount'
  | 'createOneTimeToken'
  | 'takeOneTimeToken'
  | 'oneTimeTokenWithAccount'
>;

export interface TestbedRegion {
  readonly name: string;
  readonly store: TestbedStore;
}

/** `now` is monotonic and shared by all processes on the host, so it orders operations. */
export interface TestbedClock extends Clock {
  /** Epoch ms, for stored records. */
  time(): number;
  readonly sleep: (milliseconds: number) => Promise<void>;
}

export interface Testbed {
  readonly regions: readonly TestbedRegion[];
  readonly clock: TestbedClock;
  readonly random: Random;
}

export const realClock: TestbedClock = {
  now: () => Number(process.hrtime.bigint()) / 1e6,
  time: Date.now,
  sleep: (ms) => wait(ms),
};
