/** `commit.lost`: a claim that was decided, and written only in the region that asked, holds in the other, and the daily repair writes it there. */

import { eachOf } from '../../../app/platform/each-of.ts';
import { brokenOf, none, type ProofContext, type ProofRow, scaled } from '../proof-row.ts';
import { dailyRepairBy } from '../ring/daily-repair.ts';
import { accountsOn, forgetHints, keepHints, setOwnPaxosRepairs } from '../ring/management.ts';
import type { Ring } from '../ring/ring.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { createAccount } from '../workload/steps.ts';
import { machineClock } from '../workload/testbed.ts';

/** Claims without a majority that are looked for. */
const WANTED = 40;
const CUTS_MAX = 30;
/** A cut meets some of them between the decision and its commit. */
const AT_ONCE = 48;
const BEFORE_CUT_MS = 1000;
/** Longer than a message between nodes is good for: what TCP delivers after the heal is dropped unread. */
const CUT_MS = 4000;
/** Until TCP has tried again. */
const HEALED_MS = 5000;
const CLAIMED_AGAIN_AT_ONCE = 4;
const TRIES_MAX = 20;

type SignUp = (region: string, email: string) => Promise<string>;

export const commitLost: ProofRow = {
  name: 'commit.lost',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { environment, scale, progress } = context;
    const { ring, regions } = environment;
    const signUp = await signUpOf(context);
    const wanted = scaled(WANTED, scale, { atLeast: 4 });
    const half: string[] = [];
    let cuts = 0;
    try {
      // Hints, and Cassandra's own look at open decisions, would do it first; neither lasts through all that a ring meets.
      for (const node of ring.nodes) await Promise.all([forgetHints(node), setOwnPaxosRepairs(node, false)]);
      for (; half.length < wanted && cuts < CUTS_MAX; cuts += 1) {
        half.push(...(await withoutMajority(ring, await signUpsIntoCut(context, { signUp, cut: cuts }))));
        progress(`${half.length} of ${wanted} claims have lost their commit`);
      }
      // A second claim finishes the first one, so that these two halves are tried apart.
      const [claimedAgain, untouched] = [half.filter((_, at) => at % 2 === 0), half.filter((_, at) => at % 2 === 1)];
      const givenTwice = await countGiven(claimedAgain, (email) => signUp(regions[1], email));
      const before = await withoutMajority(ring, untouched);
      for (const node of ring.nodes) await dailyRepairBy(node);
      const after = await withoutMajority(ring, before);
      return {
        tried: `${cuts} cuts into sign-ups in ${regions[0]}, without hints: ${half.length} that were acknowledged were not in the files of a majority`,
        ...brokenOf([
          none(`of ${claimedAgain.length} such addresses, not refused in ${regions[1]}`, givenTwice),
          {
            what: 'others without a majority before the daily repair, and after it',
            found: `${before.length} and ${after.length}`,
            holds: before.length > 0 && after.length === 0,
          },
        ]),
        details: { cuts, left: after },
      };
    } finally {
      await Promise.allSettled(ring.nodes.flatMap((node) => [keepHints(node), setOwnPaxosRepairs(node, true)]));
    }
  },
};

async function signUpOf({ environment, seed, runName }: ProofContext): Promise<SignUp> {
  const testbed = await environment.testbed(createRandom(seed));
  const recorder = createRecorder(testbed.clock, runName);
  return async (name, email) => {
    const region = { name, store: await environment.store(name) };
    const person = { region, recorder, testbed, requester: { clientAddress: email } };
    return (await createAccount(person, { email, replacesUid: undefined })).outcome;
  };
}

/** @returns the addresses whose sign-ups were acknowledged about the moment of the cut. */
async function signUpsIntoCut(
  { environment: { ring, regions }, runName }: ProofContext,
  { signUp, cut }: { readonly signUp: SignUp; readonly cut: number },
): Promise<readonly string[]> {
  let goesOn = true;
  const clients = Array.from({ length: AT_ONCE }, async (_, client) => {
    const acknowledged: string[] = [];
    for (let number = 0; goesOn; number += 1) {
      const email = `${runName}-${cut}-${client}-${number}@example.org`;
      if ((await signUp(regions[0], email)) === 'ok') acknowledged.push(email);
    }
    return acknowledged.slice(-1);
  });
  const cutting = async () => {
    await machineClock.pause(BEFORE_CUT_MS);
    await ring.cut(...regions).finally(() => {
      goesOn = false;
    });
    await machineClock.pause(CUT_MS);
  };
  const [last] = await Promise.all([Promise.all(clients), cutting()]);
  await ring.heal(...regions);
  await machineClock.pause(HEALED_MS);
  await ring.together();
  return last.flat();
}

/** By the nodes' files: a read would repair them. */
async function withoutMajority({ nodes }: Ring, emails: readonly string[]): Promise<readonly string[]> {
  const held = await Promise.all(nodes.map((node) => accountsOn(node, emails)));
  return emails.filter((email) => held.filter((own) => own.includes(email)).length <= nodes.length / 2);
}

/** How many of some addresses are given out, or never answered for. */
async function countGiven(emails: readonly string[], signUp: (email: string) => Promise<string>): Promise<number> {
  let given = 0;
  await eachOf(emails, { atOnce: CLAIMED_AGAIN_AT_ONCE }, async (email) => {
    let outcome = 'unknown';
    for (let tries = 0; tries < TRIES_MAX && outcome !== 'ok' && outcome !== 'refused'; tries += 1)
      outcome = await signUp(email);
    if (outcome !== 'refused') given += 1;
  });
  return given;
}
