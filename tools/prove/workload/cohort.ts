/**
 * A cohort of simulated users who sign up in the same year. Some later delete their account, change their password or
 * sign out.
 */

import { eachOf } from '../../../app/platform/each-of.ts';
import type { Recorder } from './recorder.ts';
import { createAccount, deleteAccount, endSession, openSession, type Person, setPassword, verify } from './steps.ts';
import type { Testbed } from './testbed.ts';

const FATES = ['leaves', 'changes password', 'signs out', 'comes often', 'never comes again'] as const;
const AT_ONCE = 4;

export interface Member {
  readonly fate: (typeof FATES)[number];
  readonly person: Person;
  readonly account: Parameters<typeof openSession>[1];
  /** The session's stored id. */
  readonly session: string;
}

/** Creates a cohort, and returns the users whose account and session were acknowledged. */
export async function makeCohort(
  testbed: Testbed,
  { name, ofEachFate, recorder }: { name: string; ofEachFate: number; recorder: Recorder },
): Promise<readonly Member[]> {
  const members: Member[] = [];
  const fates = FATES.flatMap((fate) => Array<typeof fate>(ofEachFate).fill(fate));
  await eachOf(fates.entries(), { atOnce: AT_ONCE }, async ([number, fate]) => {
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
    const birth = recorder.operations.findLast((one) => 'storedId' in one && one.storedId === session);
    if (birth?.outcome === 'ok') members.push({ fate, person, account, session });
  });
  return members;
}

/** Performs each user's planned action. @returns the users whose session revocation was acknowledged. */
export async function meetFates(members: readonly Member[]): Promise<readonly Member[]> {
  const ended: Member[] = [];
  await eachOf(members, { atOnce: AT_ONCE }, async (member) => {
    if ((await meetFate(member)) === 'ok') ended.push(member);
  });
  return ended;
}

function meetFate({ fate, person, account, session }: Member) {
  if (fate === 'leaves') return deleteAccount(person, account);
  if (fate === 'changes password') return setPassword(person, account);
  return fate === 'signs out' ? endSession(person, session) : undefined;
}
