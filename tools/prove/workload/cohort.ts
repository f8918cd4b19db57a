/**
 * A cohort of simulated users who sign up in the same year. Some later delete their account, change their password or
 * sign out.
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import {
  createAccount,
  deleteAccount,
  endSession,
  openSession,
  type SimulatedUser,
  setPassword,
  verify,
} from './operations.ts';
import type { Recorder } from './recorder.ts';
import type { Testbed } from './testbed.ts';

const FATES = ['leaves', 'changes password', 'signs out', 'comes often', 'never comes again'] as const;
const CONCURRENCY = 4;

export interface CohortUser {
  readonly fate: (typeof FATES)[number];
  readonly person: SimulatedUser;
  readonly account: Parameters<typeof openSession>[1];
  /** The session's stored id. */
  readonly session: string;
}

/** Creates a cohort, and returns the users whose account and session were acknowledged. */
export async function makeCohort(
  testbed: Testbed,
  { name, ofEachFate, recorder }: { name: string; ofEachFate: number; recorder: Recorder },
): Promise<readonly CohortUser[]> {
  const members: CohortUser[] = [];
  const fates = FATES.flatMap((fate) => Array<typeof fate>(ofEachFate).fill(fate));
  await forEachConcurrent(fates.entries(), { atOnce: CONCURRENCY }, async ([number, fate]) => {
    const email = `${name}-${number}@example.org`;
    const person = {
      region: testbed.random.pick(testbed.regions),
      recorder,
      testbed,
      requester: { clientAddress: email },
    };
    const { account, outcome } = await createAccount(person, { email, replacesUid: undefined });
    if (outcome !== 'ok') return;
    await verify(person, account);
    const session = await openSession(person, account);
    const creation = recorder.operations.findLast((one) => 'storedId' in one && one.storedId === session);
    if (creation?.outcome === 'ok') members.push({ fate, person, account, session });
  });
  return members;
}

/** Performs each user's planned action. @returns the users whose session revocation was acknowledged. */
export async function runPlannedActions(members: readonly CohortUser[]): Promise<readonly CohortUser[]> {
  const ended: CohortUser[] = [];
  await forEachConcurrent(members, { atOnce: CONCURRENCY }, async (member) => {
    if ((await runPlannedAction(member)) === 'ok') ended.push(member);
  });
  return ended;
}

function runPlannedAction({ fate, person, account, session }: CohortUser) {
  if (fate === 'leaves') return deleteAccount(person, account);
  if (fate === 'changes password') return setPassword(person, account);
  return fate === 'signs out' ? endSession(person, session) : undefined;
}
