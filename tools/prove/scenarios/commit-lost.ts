/**
 * Fault-injection scenario `commit.lost`: a network partition stops the Paxos commit of a sign-up from reaching the
 * other region. That region must still treat the email address as taken, and the daily Paxos repair must replicate the
 * row.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { runDailyPaxosRepair } from '../../rigs/cassandra/daily-repair.ts';
import {
  disableHints,
  enableHints,
  findAccountsInSstables,
  setPaxosAutoRepair,
} from '../../rigs/cassandra/management.ts';
import type { TestNode } from '../../rigs/cassandra/plan.ts';
import type { Outcome } from '../history/history.ts';
import { resultFromFindings, type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { createAccount } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock } from '../workload/testbed.ts';

/** The number of lost commits to provoke at full scale. */
const TARGET_LOST_COMMITS = 20;
const MAX_PARTITIONS = 30;
/** Enough concurrent sign-ups that a partition catches some between accept and commit. */
const CONCURRENCY = 48;
const BEFORE_PARTITION_MS = 1000;
/**
 * The duration of each partition. It exceeds the internode message timeout, so Cassandra drops the messages that TCP
 * retransmits afterwards.
 */
const PARTITION_MS = 4000;
/** The wait after a partition, which gives TCP time to retransmit. */
const AFTER_PARTITION_MS = 5000;
const RECLAIM_CONCURRENCY = 4;
const MAX_ATTEMPTS = 20;

/** An account's ownership of an email address, which a sign-up writes with an LWT. */
interface Claim {
  readonly email: string;
  readonly uid: string;
}

type SignUp = (region: string, email: string) => Promise<Claim & { readonly outcome: Outcome }>;

export const commitLost: Scenario = {
  name: 'commit.lost',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { environment, scale, progress } = context;
    const { cluster, regions } = environment;
    const signUp = await createSignUp(context);
    const targetCount = scaled(TARGET_LOST_COMMITS, scale, { atLeast: 4 });
    const uncommitted: Claim[] = [];
    let partitions = 0;
    try {
      // Disable hints and automatic Paxos repair, which would deliver the commits before the daily repair does.
      // Production cannot rely on either in every outage.
      for (const node of cluster.nodes) await Promise.all([disableHints(node), setPaxosAutoRepair(node, false)]);
      const findMissingInSecondRegion = (claims: readonly Claim[]) =>
        findUnderReplicated(claims, {
          minReplicas: 1,
          nodes: cluster.nodes.filter(({ dataCentre }) => dataCentre === regions[1]),
        });
      for (; uncommitted.length < targetCount && partitions < MAX_PARTITIONS; partitions += 1) {
        uncommitted.push(
          ...(await findMissingInSecondRegion(await signUpDuringPartition(context, { signUp, cut: partitions }))),
        );
        progress(`${uncommitted.length} of ${targetCount} claims have lost their commit`);
      }
      // Half of the claims test a second sign-up, and the other half test the repair. One claim cannot test both,
      // because the second sign-up's LWT completes the lost commit and leaves nothing to repair.
      const claimedAgain = await findMissingInSecondRegion(uncommitted.filter((_, index) => index % 2 === 0));
      const duplicateCount = await countDuplicateClaims(claimedAgain, { signUp, environment });
      const missingBeforeRepair = await findMissingInSecondRegion(uncommitted.filter((_, index) => index % 2 === 1));
      for (const node of cluster.nodes) await runDailyPaxosRepair(node);
      const missingAfterRepair = await findUnderReplicated(missingBeforeRepair, {
        minReplicas: cluster.nodes.length / 2 + 1,
        nodes: cluster.nodes,
      });
      return {
        tried: `${partitions} partitions during sign-ups in ${regions[0]}, without hints: ${uncommitted.length} acknowledged accounts were in no SSTable of ${regions[1]}`,
        ...resultFromFindings([
          {
            kind: 'safety',
            what: `emails claimed again in ${regions[1]}, and first accounts lost as a result`,
            found: `${claimedAgain.length} and ${duplicateCount}`,
            holds: claimedAgain.length > 0 && duplicateCount === 0,
          },
          {
            kind: 'safety',
            what: 'other accounts on fewer than a quorum of nodes, before and after the daily repair',
            found: `${missingBeforeRepair.length} and ${missingAfterRepair.length}`,
            holds: missingBeforeRepair.length > 0 && missingAfterRepair.length === 0,
          },
        ]),
        details: { cuts: partitions, left: missingAfterRepair },
      };
    } finally {
      await Promise.all(cluster.nodes.flatMap((node) => [enableHints(node), setPaxosAutoRepair(node, true)]));
    }
  },
};

async function createSignUp({ environment, seed, runName }: ScenarioContext): Promise<SignUp> {
  const testbed = await environment.testbed(createRandom(seed));
  const recorder = createRecorder(testbed.clock, runName);
  return async (name, email) => {
    const region = { name, store: await environment.store(name) };
    const user = { region, recorder, testbed, requester: { clientAddress: email } };
    const { account, outcome } = await createAccount(user, { email, replacesUid: undefined });
    return { email, uid: account.uid, outcome };
  };
}

/**
 * Starts a partition while clients are signing up, and then heals it. `cut` is the partition's sequence number.
 * @returns each client's last acknowledged claim, whose commit the partition may have blocked.
 */
async function signUpDuringPartition(
  { environment: { cluster, regions }, runName }: ScenarioContext,
  { signUp, cut }: { readonly signUp: SignUp; readonly cut: number },
): Promise<readonly Claim[]> {
  let isRunning = true;
  const clients = Promise.all(
    Array.from({ length: CONCURRENCY }, async (_, client) => {
      let lastAcknowledged: readonly Claim[] = [];
      for (let sequence = 0; isRunning; sequence += 1) {
        const { outcome, ...claim } = await signUp(regions[0], `${runName}-${cut}-${client}-${sequence}@example.org`);
        if (outcome === 'ok') lastAcknowledged = [claim];
      }
      return lastAcknowledged;
    }),
  );
  // Defer client errors until the partition has healed.
  const clientsSettled = clients.catch(() => undefined);
  await realClock.sleep(BEFORE_PARTITION_MS);
  await cluster.cut(...regions).finally(() => {
    isRunning = false;
  });
  await Promise.all([clientsSettled, realClock.sleep(PARTITION_MS)]);
  await cluster.heal(...regions);
  await realClock.sleep(AFTER_PARTITION_MS);
  await cluster.waitUntilAllUp();
  return (await clients).flat();
}

/**
 * Returns the claims that fewer than `minReplicas` of the nodes store. It inspects SSTables, because a CQL read would
 * trigger read repair.
 */
async function findUnderReplicated(
  claims: readonly Claim[],
  { minReplicas, nodes }: { readonly minReplicas: number; readonly nodes: readonly TestNode[] },
): Promise<readonly Claim[]> {
  const emails = claims.map(({ email }) => email);
  const emailsByNode = await Promise.all(nodes.map((node) => findAccountsInSstables(node, emails)));
  return claims.filter(
    ({ email }) => emailsByNode.filter((nodeEmails) => nodeEmails.includes(email)).length < minReplicas,
  );
}

/** Claims each email again in the second region. @returns how many were not rejected, or now have another account. */
async function countDuplicateClaims(
  claims: readonly Claim[],
  { signUp, environment }: { readonly signUp: SignUp } & Pick<ScenarioContext, 'environment'>,
): Promise<number> {
  const [, region] = environment.regions;
  const store = await environment.store(region);
  let duplicates = 0;
  await forEachConcurrent(claims, { atOnce: RECLAIM_CONCURRENCY }, async ({ email, uid }) => {
    let outcome: Outcome = 'unknown';
    for (let tries = 0; tries < MAX_ATTEMPTS && outcome !== 'ok' && outcome !== 'refused'; tries += 1)
      ({ outcome } = await signUp(region, email));
    // A rejection alone proves nothing: an earlier attempt in this loop may have timed out but still taken the email
    // address. Check that the original account still owns the address.
    const account = await retryStoreCall(() => store.sealedAccountByEmail(email, { clientAddress: email }));
    if (outcome !== 'refused' || account?.uid !== uid) duplicates += 1;
  });
  return duplicates;
}
