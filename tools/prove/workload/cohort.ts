/**
 * A cohort of simulated users who sign up in the same year of the `years` fault-injection scenario. Some later delete
 * their account, change their password or sign out.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import {
  createAccount,
  deleteAccount,
  issueSession,
  revokeSession,
  type SimulatedUser,
  setPassword,
  verifyAccount,
} from './operations.ts';
import type { Recorder } from './recorder.ts';
import type { Testbed } from './testbed.ts';

const BEHAVIORS = ['leaves', 'changes password', 'signs out', 'comes often', 'never comes again'] as const;
const CONCURRENCY = 4;

export interface CohortUser {
  readonly behavior: (typeof BEHAVIORS)[number];
  readonly user: SimulatedUser;
  readonly account: Parameters<typeof issueSession>[1];
  /** The session's stored id. */
  readonly session: string;
}

/** Creates a cohort, and returns the users whose account and session were acknowledged. */
export async function createCohort(
  testbed: Testbed,
  { name, usersPerBehavior, recorder }: { name: string; usersPerBehavior: number; recorder: Recorder },
): Promise<readonly CohortUser[]> {
  const members: CohortUser[] = [];
  const behaviors = BEHAVIORS.flatMap((behavior) => Array<typeof behavior>(usersPerBehavior).fill(behavior));
  await forEachConcurrent(behaviors.entries(), { atOnce: CONCURRENCY }, async ([index, behavior]) => {
    const email = `${name}-${index}@example.org`;
    const user = {
      region: testbed.random.pick(testbed.regions),
      recorder,
      testbed,
      requester: { clientAddress: email },
    };
    const { account, outcome } = await createAccount(user, { email, replacesUid: undefined });
    if (outcome !== 'ok') return;
    await verifyAccount(user, account);
    const session = await issueSession(user, account);
    const creation = recorder.operations.findLast(
      (operation) => 'storedId' in operation && operation.storedId === session,
    );
    if (creation?.outcome === 'ok') members.push({ behavior, user, account, session });
  });
  return members;
}

/**
 * Performs each user's planned account deletion, password change or sign-out.
 * @returns the users whose action was acknowledged, and whose session is therefore revoked.
 */
export async function runPlannedActions(members: readonly CohortUser[]): Promise<readonly CohortUser[]> {
  const revokedUsers: CohortUser[] = [];
  await forEachConcurrent(members, { atOnce: CONCURRENCY }, async (member) => {
    if ((await runPlannedAction(member)) === 'ok') revokedUsers.push(member);
  });
  return revokedUsers;
}

function runPlannedAction({ behavior, user, account, session }: CohortUser) {
  if (behavior === 'leaves') return deleteAccount(user, account);
  if (behavior === 'changes password') return setPassword(user, account);
  return behavior === 'signs out' ? revokeSession(user, session) : undefined;
}
