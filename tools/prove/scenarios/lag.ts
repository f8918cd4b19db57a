/** Measures replication lag: the time from a write's acknowledgement until the other region can read it. */

import type { StoreEnvironment } from '../environment/environment.ts';
import { newSession } from '../workload/operations.ts';
import type { Random } from '../workload/random.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock, type TestbedClock } from '../workload/testbed.ts';

/** A write that is not readable after this time counts as lost. */
const LAG_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 1;

/** Writes a session and polls for it in the other region. @returns the lag in ms; 0 if the first read finds it. */
export async function measureSessionLag(
  environment: StoreEnvironment,
  { from, to, random }: { from: string; to: string; random: Random },
): Promise<number> {
  const store = await environment.store(from);
  const owner = { uid: random.hex(16), normalizedEmail: 'lag@example.org', generation: 1 };
  const session = newSession(owner, { clock: realClock, random });
  await retryStoreCall(() => store.createSession(session, { normalizedEmail: owner.normalizedEmail, events: [] }));
  return msUntil(() => environment.hasSession(to, session.storedId), realClock);
}

/**
 * Polls until the condition is true, and returns the ms until the successful poll began.
 * @throws Error on timeout.
 */
export async function msUntil(condition: () => Promise<boolean>, { now, sleep }: TestbedClock): Promise<number> {
  const startedAt = now();
  for (;;) {
    const polledAt = now();
    if (await condition()) return polledAt - startedAt;
    if (polledAt - startedAt > LAG_TIMEOUT_MS)
      throw new Error(`a write was not read in another region after ${LAG_TIMEOUT_MS} ms`);
    await sleep(POLL_INTERVAL_MS);
  }
}
