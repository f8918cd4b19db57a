/**
 * A seeded mix of address changes, password changes and resets by two users who compete for three addresses, with lost
 * responses. A user who gets no response gives up, and then finds out by signing in what has happened.
 */

import { expect, test } from '@jest/globals';
import { AccountsError } from '../../../app/client/errors.ts';
import { isUncertain } from '../../../app/services/webhead/pages/browser/retries.ts';
import { createRandom } from '../../../tools/prove/workload/random.ts';
import { startAccountsService } from '../../support/accounts-service.ts';
import { lastCode, operatorOf, requestChange, saltedClientOf } from '../../support/email-codes.ts';
import { SEED } from '../../support/seed.ts';

const ADDRESSES = ['a@example.org', 'B@example.org', 'jürgen@bücher.example'];
/** The users often have the same password, so that an action on the wrong account would succeed. */
const PASSWORDS = ['first', 'second'];
const STEPS = 120;

interface Credentials {
  email: string;
  password: string;
}
interface User extends Credentials {
  readonly uid: string;
  kB: string;
}

test('each user can always sign in, and keeps their key unless they reset', async () => {
  const random = createRandom(SEED);
  const service = await startAccountsService();
  const reliable = saltedClientOf(service);
  const client = saltedClientOf(service, () => {
    if (random.below(8) === 0) throw new Error('no response');
  });

  const signIn = async (credentials: Credentials) => {
    try {
      const session = await reliable.login({ ...credentials, keys: true });
      return { ...session, ...(await reliable.fetchKeys({ keyFetchToken: '', ...session })) };
    } catch (error) {
      if (error instanceof AccountsError && [102, 103, 120].includes(error.errno)) return undefined;
      throw error;
    }
  };
  const actions = {
    'emailed codes': async ({ email, password }: User, wanted: Credentials, owner: string) =>
      client.changeEmail(await requestChange(service, { client, email, password, owner }, wanted.email)),
    "operator's code": async ({ uid, email, password }: User, wanted: Credentials, sessionToken: string) => {
      const issued = await operatorOf(service).operatorIssueEmailCode({ account: uid, email: wanted.email });
      const code = issued.outcome === 'code' ? issued.code : 'none';
      await client.changeEmail({ email, password, sessionToken, newEmail: wanted.email, codes: [code] });
    },
    'password change': ({ email, password }: User, wanted: Credentials, sessionToken: string) =>
      client.changePassword({ email, oldPassword: password, newPassword: wanted.password, sessionToken }),
    reset: async ({ email }: User, wanted: Credentials) => {
      const { passwordForgotToken } = await client.sendForgotCode(email);
      const code = await lastCode(service);
      expect(service.fixture.mails.at(-1)?.to).toBe(email);
      const reset = await client.startReset(passwordForgotToken, code);
      await client.resetAccount({ ...reset, email, newPassword: wanted.password });
    },
  };
  const attempt = (action: Promise<unknown>) =>
    action.then(
      () => 'done',
      (error: unknown) => {
        if (error instanceof AccountsError && [101, 105].includes(error.errno)) return 'refused';
        if (isUncertain(error)) return 'unknown';
        throw error;
      },
    );

  /** @returns whether the action took effect */
  const step = async (user: User, name: keyof typeof actions) => {
    const isAddressChange = name.includes('code');
    const { email, password } = user;
    const wanted = isAddressChange
      ? { email: random.pick(ADDRESSES.filter((address) => address !== email)), password }
      : { email, password: PASSWORDS.find((other) => other !== password) ?? '' };
    const result = await attempt(actions[name](user, wanted, (await signIn(user))?.sessionToken ?? ''));
    const session = await signIn(wanted);
    const isApplied = session?.uid === user.uid;
    expect(isApplied ? ['done', 'unknown'] : ['refused', 'unknown']).toContain(result);
    if (isApplied) {
      expect((await signIn({ email, password }))?.uid).not.toBe(user.uid);
      Object.assign(user, wanted, name === 'reset' && { kB: session.kB });
    }
    return `${isAddressChange ? 'address' : 'password'} ${result} ${isApplied ? 'applied' : 'not applied'}`;
  };

  const history: string[] = [];
  const seen = new Set<string>();
  try {
    const users: User[] = [];
    for (const email of ADDRESSES.slice(0, 2)) {
      const { uid } = await reliable.createAccount({ email, password: 'first', preVerified: true });
      users.push({ uid, email, password: 'first', kB: (await signIn({ email, password: 'first' }))?.kB ?? '' });
    }
    for (let steps = 0; steps < STEPS; steps += 1) {
      const user = random.pick(users);
      const name = random.pick(Object.keys(actions) as (keyof typeof actions)[]);
      history.push(`${user.email}: ${name}`);
      seen.add(await step(user, name));
      for (const { uid, kB, ...credentials } of users) expect(await signIn(credentials)).toMatchObject({ uid, kB });
    }
  } catch (cause) {
    throw new Error(`FUZZ_SEED=${SEED}: ${history.join(', ')}`, { cause });
  } finally {
    await service.close();
  }
  // The default seed must reach every case.
  const cases = ['done applied', 'unknown applied', 'unknown not applied'];
  const expected = [...cases.flatMap((name) => [`address ${name}`, `password ${name}`]), 'address refused not applied'];
  if (SEED === 1) expect([...seen].sort()).toEqual(expected.sort());
}, 60_000);
