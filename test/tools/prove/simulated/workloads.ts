/** Runs the real workloads on the simulated store, to produce histories quickly. */

import type { History } from '../../../../tools/prove/history/history.ts';
import { raceForClaims } from '../../../../tools/prove/workload/claims.ts';
import { readFinalState } from '../../../../tools/prove/workload/final-state.ts';
import { runMixedWorkload } from '../../../../tools/prove/workload/mixed.ts';
import { createRandom } from '../../../../tools/prove/workload/random.ts';
import { simulateRegions } from './regions.ts';
import { createVirtualClock } from './virtual-clock.ts';
import { type Fault, SIMULATED_LAG_MS_MAX } from './wire.ts';

const REGIONS = ['us-east-1', 'us-west-2'];
const CREATES = 60;
const LIVES_MS = 3000;
const ACCOUNTS_AT_ONCE = 3;
/** Longer than the maximum delay of any write. */
const SETTLE_MS = 1000;

/** Runs the race and mixed workloads, and reads the final state after replication. */
export function runOnSimulatedStore({ seed, fault }: { seed: number; fault?: Fault }): Promise<History> {
  const clock = createVirtualClock();
  const random = createRandom(seed);
  const testbed = { regions: simulateRegions({ regions: REGIONS, clock, random, fault }), clock, random };
  const run = async (): Promise<History> => {
    const deadline = clock.now() + LIVES_MS;
    const [races, lives] = await Promise.all([
      raceForClaims(testbed, { atOnce: 8, name: 'race', shouldContinue: (creates) => creates < CREATES }),
      runMixedWorkload(testbed, {
        accountsAtOnce: ACCOUNTS_AT_ONCE,
        name: 'life',
        shouldContinue: () => clock.now() < deadline,
      }),
    ]);
    await clock.sleep(SETTLE_MS);
    const operations = [...races.operations, ...lives];
    const final = await readFinalState(testbed, { operations, atOnce: 8 });
    return { operations, final, maxLagMs: SIMULATED_LAG_MS_MAX };
  };
  return clock.drive(run());
}
