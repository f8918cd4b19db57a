/** Tests that a lagging region never rejects a password based only on its stale account row. */

import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { encryptSecrets, generateCode } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import {
  CONTEXT,
  openEmbeddedBacking,
  openStoreFixture,
  proofOf,
  type StoreFixture,
  stretched,
  TEST_KEYRING,
} from '../../../support/store-fixture.ts';

const EMAIL = 'somebody@example.org';
const OTHER_BYTES = Buffer.alloc(32, 3);

let fixture: StoreFixture;
/** The stale local row, or undefined if the region is up to date. */
let older: SealedAccountRecord | undefined;
let olderByUid: SealedAccountRecord | undefined;
let confirmations: number;
/** Makes cross-region reads fail. */
let unreachable: boolean;

/** Wraps a store so that local reads return the stale row. */
function lagging(store: AccountStore): AccountStore {
  const steps: Pick<AccountStore, 'sealedAccountByUid' | 'sealedAccountByEmail' | 'confirmedAccount'> = {
    sealedAccountByUid: async (...args) => olderByUid ?? store.sealedAccountByUid(...args),
    sealedAccountByEmail: async (...args) => older ?? store.sealedAccountByEmail(...args),
    confirmedAccount: (...args) => {
      confirmations += 1;
      if (unreachable) return Promise.reject(new StoreUnavailable('cut'));
      return store.confirmedAccount(...args);
    },
  };
  return Object.assign(Object.create(store), steps);
}

beforeEach(async () => {
  older = undefined;
  olderByUid = undefined;
  confirmations = 0;
  unreachable = false;
  const backing = await openEmbeddedBacking();
  fixture = await openStoreFixture({ backing: { ...backing, store: lagging(backing.store) }, limits: true });
});
afterEach(() => fixture.close());

const stored = async () => {
  const account = await fixture.store.sealedAccountByEmail(EMAIL, CONTEXT);
  if (account === undefined) throw new Error('no account');
  return account;
};
const signUp = async (password: string) => {
  const input = { email: EMAIL, preVerified: true, wantsKeys: false, mail: {}, request: CONTEXT };
  const created = await fixture.writer.createAccount({ ...input, password: await stretched(password) });
  if (created.outcome !== 'created') throw new Error(created.outcome);
  return stored();
};
const login = async (password: string, { uid, authSalt }: Pick<SealedAccountRecord, 'uid' | 'authSalt'>) =>
  fixture.writer.login({
    uid,
    email: EMAIL,
    password: await stretched(password, authSalt),
    wantsKeys: false,
    request: CONTEXT,
  });
/** Changes the password and leaves the local region with the old row. */
const changePassword = async (from: string, to: string) => {
  const before = await stored();
  const evidence = { uid: before.uid, email: EMAIL, request: CONTEXT };
  const started = await fixture.writer.startPasswordChange({
    ...evidence,
    password: await stretched(from, before.authSalt),
  });
  if (started.outcome !== 'started') throw new Error(started.outcome);
  const set = await fixture.writer.finishPasswordChange({
    proof: proofOf('passwordChangeToken', started.passwordChangeToken, 'POST', '/v1/password/change/finish'),
    password: await stretched(to),
    wrapKb: '11'.repeat(32),
    wantsSession: false,
    wantsKeys: false,
    request: CONTEXT,
  });
  expect(set.outcome).toBe('password-set');
  const after = await stored();
  older = before;
  return { before, after };
};
/** Returns the row with the same salt but a verifier that matches no password. */
const withOtherVerifier = (account: SealedAccountRecord): SealedAccountRecord => {
  const secrets = { kA: OTHER_BYTES, wrapWrapKb: OTHER_BYTES, verifyHash: OTHER_BYTES };
  const random = (bytes: number) => Buffer.alloc(bytes, 1);
  return { ...account, sealedSecrets: encryptSecrets(secrets, account, { keyring: TEST_KEYRING, random }) };
};

test('a correct password needs no cross-region read', async () => {
  const account = await signUp('first');
  expect((await login('first', account)).outcome).toBe('session');
  expect(confirmations).toBe(0);
});

test('accepts a password that matches the confirmed row but not the stale row', async () => {
  const account = await signUp('first');
  older = withOtherVerifier(account);
  expect((await login('first', account)).outcome).toBe('session');
  expect(confirmations).toBe(1);
});

test('accepts the new password and issues a valid session while the local row has the old salt', async () => {
  await signUp('first');
  fixture.clock.now += 1000;
  const { after } = await changePassword('first', 'second');
  const opened = await login('second', after);
  if (opened.outcome !== 'session') throw new Error(opened.outcome);
  const proof = proofOf('sessionToken', opened.session.sessionToken, 'POST', '/v1/session/destroy');
  expect((await fixture.writer.destroySession({ proof, request: CONTEXT })).outcome).toBe('destroyed');
});

test('a hash with the old salt returns the current salt, and the retry succeeds', async () => {
  await signUp('first');
  const { before, after } = await changePassword('first', 'second');
  // The stale row alone would report a wrong password.
  const moved = await login('second', before);
  expect(moved).toEqual({ outcome: 'password-moved', authSalt: after.authSalt, verifierVersion: 0 });
  if (moved.outcome !== 'password-moved') throw new Error(moved.outcome);
  expect((await login('second', { ...before, ...moved })).outcome).toBe('session');
});

test('a password that also fails against the confirmed row is counted once', async () => {
  const account = await signUp('first');
  for (let count = 1; count <= 3; count += 1) {
    expect((await login('wrong', account)).outcome).toBe('wrong-password');
    expect(confirmations).toBe(count);
    const args = { action: 'accountLogin', clientAddress: CONTEXT.clientAddress, email: EMAIL } as const;
    // The third failure blocks.
    expect((await fixture.writer.checkLimit(args)).outcome).toBe(count < 3 ? 'allowed' : 'blocked');
  }
});

test('an unconfirmed wrong password is counted but reported as unavailable', async () => {
  const account = await signUp('first');
  unreachable = true;
  for (let count = 1; count <= 3; count += 1) {
    await expect(login('wrong', account)).rejects.toThrow(StoreUnavailable);
    const args = { action: 'accountLogin', clientAddress: CONTEXT.clientAddress, email: EMAIL } as const;
    expect((await fixture.writer.checkLimit(args)).outcome).toBe(count < 3 ? 'allowed' : 'blocked');
  }
});

test('an account is not deleted while its row cannot be confirmed', async () => {
  const account = await signUp('first');
  const password = await stretched('first', account.authSalt);
  const destroy = () => fixture.writer.destroyAccount({ uid: account.uid, email: EMAIL, password, request: CONTEXT });
  unreachable = true;
  await expect(destroy()).rejects.toThrow(StoreUnavailable);
  expect(await stored()).toEqual(account);
  unreachable = false;
  expect((await destroy()).outcome).toBe('destroyed');
});

test('sets a password with a current token while the local row is stale', async () => {
  const first = await signUp('first');
  fixture.clock.now += 1000;
  const { after } = await changePassword('first', 'second');
  older = undefined;
  const started = await fixture.writer.startPasswordChange({
    uid: after.uid,
    email: EMAIL,
    request: CONTEXT,
    password: await stretched('second', after.authSalt),
  });
  if (started.outcome !== 'started') throw new Error(started.outcome);
  older = first;
  const set = await fixture.writer.finishPasswordChange({
    proof: proofOf('passwordChangeToken', started.passwordChangeToken, 'POST', '/v1/password/change/finish'),
    password: await stretched('third'),
    wrapKb: '11'.repeat(32),
    wantsSession: false,
    wantsKeys: false,
    request: CONTEXT,
  });
  expect(set.outcome).toBe('password-set');
});

test('can unlock an account that was locked in another region', async () => {
  const account = await signUp('first');
  const { code, sealed } = generateCode(`unlock-code:${account.uid}`, { keyring: TEST_KEYRING, random: randomBytes });
  await fixture.store.lockAccount(account, { lockedAt: fixture.clock.now, sealedUnlockCode: sealed });
  olderByUid = account;
  const args = { uid: account.uid, request: CONTEXT };
  expect((await fixture.writer.unlockAccount({ ...args, code: '00'.repeat(16) })).outcome).toBe('wrong-code');
  expect((await fixture.writer.unlockAccount({ ...args, code })).outcome).toBe('unlocked');
});

test('a password that matches only the confirmed row is not counted as a failure', async () => {
  const account = await signUp('first');
  older = withOtherVerifier(account);
  for (let count = 0; count < 5; count += 1) expect((await login('first', account)).outcome).toBe('session');
  const args = { action: 'accountLogin', clientAddress: CONTEXT.clientAddress, email: EMAIL } as const;
  expect((await fixture.writer.checkLimit(args)).outcome).toBe('allowed');
});

test('reports a lock or deletion from another region instead of a wrong password', async () => {
  const account = await signUp('first');
  await fixture.store.lockAccount(account, { lockedAt: fixture.clock.now, sealedUnlockCode: 'a.01' });
  older = account;
  expect((await login('wrong', account)).outcome).toBe('locked');
  await fixture.store.deleteAccount(account, { deadAt: fixture.clock.now, onlyUnverified: false, events: [] });
  expect((await login('wrong', account)).outcome).toBe('unknown-account');
});

test('reports an unknown account if the uid and email do not match', async () => {
  const account = await signUp('first');
  expect((await login('first', { ...account, uid: '00'.repeat(16) })).outcome).toBe('unknown-account');
  const password = await stretched('first', account.authSalt);
  const evidence = { uid: account.uid, email: 'other@example.org', password, request: CONTEXT };
  expect(await fixture.writer.destroyAccount(evidence)).toEqual({ outcome: 'unknown-account' });
  expect(await fixture.writer.lockAccount(evidence)).toEqual({ outcome: 'unknown-account' });
});
