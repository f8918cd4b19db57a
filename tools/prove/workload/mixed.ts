/**
 * A random workload of account, session and token operations for fault-injection tests. Several clients use each
 * account concurrently, and each action goes to a random region.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { OneTimeTokenKind, SealedAccountRecord } from '../../../app/storage/records.ts';
import type { Operation } from '../history/history.ts';
import {
  consumeToken,
  createAccount,
  deleteAccount,
  issueSession,
  issueToken,
  readAccount,
  revokeSession,
  type SimulatedUser,
  setPassword,
  useSession,
  verifyAccount,
} from './operations.ts';
import { createRecorder } from './recorder.ts';
import type { Testbed } from './testbed.ts';

const CLIENTS_PER_ACCOUNT = 3;
/** After this many actions the workload moves to a new email, which keeps the linearizability search small. */
const ACTIONS_PER_CLIENT = 40;
const MEAN_PAUSE_MS = 40;
const TOKEN_KINDS: readonly OneTimeTokenKind[] = ['keyFetchToken', 'passwordChangeToken', 'accountResetToken'];

/** Concurrent attempts to consume each one-time token. */
const CONCURRENT_CONSUMERS = 3;
/** Pick among this many recent tokens or sessions, because most older ones are revoked. */
const RECENT_COUNT = 6;

/** Relative weights of the actions. */
const WEIGHTS = {
  'set-password': 7,
  verify: 6,
  delete: 2,
  'open-session': 20,
  'end-session': 9,
  'use-session': 26,
  'open-token': 14,
  'take-token': 16,
} as const;
type Action = keyof typeof WEIGHTS;
const WEIGHTED_ACTIONS = Object.entries(WEIGHTS).flatMap(([action, weight]) =>
  Array<Action>(weight).fill(action as Action),
);

/** State shared by the clients of one account. */
interface AccountState {
  readonly email: string;
  readonly sessions: string[];
  readonly tokens: { readonly kind: OneTimeTokenKind; readonly storedId: string }[];
}

/**
 * Runs the workload.
 * @param options `shouldContinue` is called before each action, with the number of operations so far.
 */
export async function runMixedWorkload(
  testbed: Testbed,
  {
    accountsAtOnce,
    name,
    shouldContinue,
  }: { accountsAtOnce: number; name: string; shouldContinue: (operations: number) => boolean },
): Promise<readonly Operation[]> {
  const recorder = createRecorder(testbed.clock, name);
  let accountCount = 0;
  function* generateAccounts(): Generator<AccountState> {
    while (shouldContinue(recorder.operations.length)) {
      accountCount += 1;
      yield { email: `${name}-${accountCount}@life.example`, sessions: [], tokens: [] };
    }
  }
  await forEachConcurrent(generateAccounts(), { atOnce: accountsAtOnce }, async (accountState) => {
    const runClient = async (clientIndex: number) => {
      const requester = { clientAddress: `${accountState.email} ${clientIndex}` };
      for (let actions = 0; actions < ACTIONS_PER_CLIENT && shouldContinue(recorder.operations.length); actions += 1) {
        const region = testbed.random.pick(testbed.regions);
        await runRandomAction({ region, recorder, testbed, requester }, accountState);
        await testbed.clock.sleep(testbed.random.below(2 * MEAN_PAUSE_MS));
      }
    };
    await Promise.all(Array.from({ length: CLIENTS_PER_ACCOUNT }, (_, clientIndex) => runClient(clientIndex)));
  });
  return recorder.operations;
}

async function runRandomAction(user: SimulatedUser, accountState: AccountState): Promise<void> {
  const account = await readAccount(user, accountState.email);
  if (account === undefined) {
    await createAccount(user, { email: accountState.email, replacesUid: undefined });
    return;
  }
  await runAction(user, { accountState, account, action: user.testbed.random.pick(WEIGHTED_ACTIONS) });
}

async function runAction(
  user: SimulatedUser,
  { accountState, account, action }: { accountState: AccountState; account: SealedAccountRecord; action: Action },
): Promise<void> {
  const { random } = user.testbed;
  const { sessions, tokens } = accountState;
  switch (action) {
    case 'set-password':
      await setPassword(user, account);
      return;
    case 'verify':
      await verifyAccount(user, account);
      return;
    case 'delete':
      await deleteAccount(user, account);
      return;
    case 'open-session':
      sessions.push(await issueSession(user, account));
      return;
    case 'end-session':
      if (sessions.length > 0) await revokeSession(user, random.pick(sessions.slice(-RECENT_COUNT)));
      return;
    case 'use-session':
      if (sessions.length > 0) await useSession(user, random.pick(sessions.slice(-RECENT_COUNT)));
      return;
    case 'open-token': {
      const kind = random.pick(TOKEN_KINDS);
      tokens.push({ kind, storedId: await issueToken(user, account, kind) });
      return;
    }
    case 'take-token': {
      if (tokens.length === 0) return;
      const { kind, storedId } = random.pick(tokens.slice(-RECENT_COUNT));
      await Promise.all(Array.from({ length: CONCURRENT_CONSUMERS }, () => consumeToken(user, kind, storedId)));
      return;
    }
  }
}
