/**
 * A workload for fault-injection tests, in which every region concurrently tries to sign up (claim) the same email
 * address.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { Operation } from '../history/history.ts';
import { createAccount, deleteAccount, readAccount, type SimulatedUser, verifyAccount } from './operations.ts';
import { createRecorder } from './recorder.ts';
import type { Testbed, TestbedRegion } from './testbed.ts';

/** Competing sign-ups start within this window. An LWT takes longer, so they overlap. */
const START_SPREAD_MS = 20;
const RACERS_PER_REGION_MAX = 2;
/**
 * The kinds of race, used in rotation.
 * `free`: all clients sign up for an unused address.
 * `replaced`: each client replaces any unverified account that it finds.
 * `verified`, `deleted`: like `replaced`, but each client then verifies or deletes its account.
 */
const RACE_KINDS = ['free', 'replaced', 'verified', 'deleted'] as const;

interface ClaimRaces {
  readonly operations: readonly Operation[];
  readonly emails: number;
  readonly creates: number;
}

/**
 * Runs one race per email address.
 * @param options `shouldContinue` is called before each race, with the number of sign-ups so far.
 */
export async function raceForClaims(
  testbed: Testbed,
  { atOnce, name, shouldContinue }: { atOnce: number; name: string; shouldContinue: (creates: number) => boolean },
): Promise<ClaimRaces> {
  const recorder = createRecorder(testbed.clock, name);
  let emails = 0;
  let creates = 0;
  function* generateRaces() {
    while (shouldContinue(creates)) {
      const kind = RACE_KINDS[emails % RACE_KINDS.length] ?? 'free';
      const racersPerRegion = 1 + (emails % RACERS_PER_REGION_MAX);
      emails += 1;
      creates += racersPerRegion * testbed.regions.length;
      yield { email: `${name}-${emails}@race.example`, kind, racersPerRegion };
    }
  }
  await forEachConcurrent(generateRaces(), { atOnce }, async ({ email, kind, racersPerRegion }) => {
    const racers = testbed.regions.flatMap((region) => Array.from({ length: racersPerRegion }, () => region));
    const createUser = (region: TestbedRegion, index: number): SimulatedUser => ({
      region,
      recorder,
      testbed,
      requester: { clientAddress: `${email} ${index}` },
    });
    await Promise.all(racers.map((region, index) => race(createUser(region, index), { email, kind })));
  });
  return { operations: recorder.operations, emails, creates };
}

async function race(
  user: SimulatedUser,
  { email, kind }: { email: string; kind: (typeof RACE_KINDS)[number] },
): Promise<void> {
  const { clock, random } = user.testbed;
  await clock.sleep(random.below(START_SPREAD_MS));
  if (kind === 'free') {
    await createAccount(user, { email, replacesUid: undefined });
    return;
  }
  const existingAccount = await readAccount(user, email);
  if (existingAccount?.verified === true) return;
  const { account, outcome } = await createAccount(user, { email, replacesUid: existingAccount?.uid });
  // Continue after an unknown outcome too, because the account may exist.
  if (outcome !== 'ok' && outcome !== 'unknown') return;
  if (kind === 'verified') await verifyAccount(user, account);
  if (kind === 'deleted') await deleteAccount(user, account);
}
