/**
 * The account flows, each with what its page or command advises after a failure. Resets, password changes and deletions
 * run the pages' own code. `../pages/lost-response-cases.ts` checks the rest of the advice in a browser.
 */

import { randomBytes, randomUUID } from 'node:crypto';
import { expect } from '@jest/globals';
import type { AccountsClient } from '../../../app/client/client.ts';
import type { OperatorWriter } from '../../../app/dbwriter-protocol/table.ts';
import { toBase32 } from '../../../app/domain/accounts/base32.ts';
import { newSecondFactor, withNewBackupCodes } from '../../../app/domain/accounts/totp.ts';
import type { Mail } from '../../../app/mail/mail.ts';
import { updateSecurity } from '../../../app/services/dbwriter/commands/security-record.ts';
import {
  createEmailChange,
  createPasswordChange,
  createReset,
  deleteAccount,
  isRejection,
  isUncertain,
  type ResetInput,
  withPresentEmail,
} from '../../../app/services/webhead/pages/browser/retries.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { AccountsService } from '../../support/accounts-service.ts';
import { totpCode } from '../../support/authenticator.ts';
import { requestChange } from '../../support/email-codes.ts';
import { errnoOf, plainUser } from '../../support/secured-user.ts';
import { storedIdOf } from '../../support/signed-in-clients.ts';
import { CONTEXT } from '../../support/store-fixture.ts';

interface Deps {
  readonly service: AccountsService;
  readonly client: AccountsClient;
  operator<Result>(command: (commands: OperatorWriter) => Promise<Result>): Promise<Result>;
}

/** Prepares an account. Faults are injected only during `act`, which must send `emails`. */
export type Flow = (
  deps: Deps,
) => Promise<{ act(): Promise<unknown>; check(): Promise<void>; emails: readonly Mail['kind'][] }>;

const ATTEMPTS_MAX = 5;

/** "Try again in a moment." */
async function retry<Result>(
  action: () => Promise<Result>,
  isAdvised = (error: unknown) => isUncertain(error) || error instanceof StoreUnavailable,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await action();
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !isAdvised(error)) throw error;
    }
  }
}

const newAddress = () => `${randomUUID()}@example.org`;
const plain = ({ service, client }: Deps) => plainUser(service, client);

/** A user with a recovery key, and a second factor that has one backup code left. The API would take ten requests. */
async function secured(deps: Deps) {
  const user = await plain(deps);
  const { client, account, owner, clock } = user;
  const recoveryKey = await client.createRecoveryKey(owner, user);
  const secret = randomBytes(20);
  const { factor, codes } = withNewBackupCodes(newSecondFactor(secret.toString('hex'), clock.now), randomBytes);
  const secondFactor = { ...factor, backupHashes: factor.backupHashes.slice(0, 1), passedBy: [storedIdOf(owner)] };
  await updateSecurity(deps.service.fixture.context, { account, request: CONTEXT }, () => ({
    change: { secondFactor },
    result: 'done',
  }));
  return { ...user, recoveryKey, lastCode: codes[0] ?? '', appCode: totpCode(toBase32(secret), clock.now) };
}

/** Signs in, with a code exactly if the account needs one. @returns kB */
async function signIn({ client }: Deps, email: string, password: string, code?: string): Promise<string> {
  const session = await client.login({ email, password, keys: true });
  if (code !== undefined) expect(await client.verifySessionCode(session.sessionToken, code)).toBe(true);
  return (await client.fetchKeys({ keyFetchToken: '', ...session })).kB;
}

/** The security settings keep one temporary session for all attempts. */
async function reauthenticate({ client }: Deps, email: string, code?: string) {
  const session = await retry(() => client.login({ email, password: 'first', keys: true }));
  if (code !== undefined) expect(await retry(() => client.verifySessionCode(session.sessionToken, code))).toBe(true);
  return session;
}

async function requestLink({ client, service }: Deps, email: string) {
  await retry(() => client.sendForgotCode(email));
  const { token = '', code = '' } = service.fixture.mails.findLast((mail) => mail.kind === 'reset-password') ?? {};
  return { token, code, email };
}

/** Sets the password `second` with a single link. */
async function resetWith({ client }: Deps, link: Parameters<typeof createReset>[1], input: Partial<ResetInput> = {}) {
  const submit = createReset(client, link);
  expect(await retry(() => submit({ newPassword: 'second', ...input }))).toMatchObject({ outcome: 'set' });
}

export const FLOWS: Readonly<Record<string, Flow>> = {
  'a sign-up': async (deps) => {
    const { client, service } = deps;
    const email = newAddress();
    const act = async () => {
      const { uid, sessionToken } = await retry(() => client.createAccount({ email, password: 'first', keys: true }));
      const code = () =>
        service.fixture.mails.filter((mail) => mail.kind === 'verify-email').find((mail) => mail.uid === uid)?.code;
      if (code() === undefined) await retry(() => client.resendVerifyCode(sessionToken));
      await retry(() => client.verifyEmail({ uid, code: code() ?? '' }));
    };
    return { act, emails: ['verify-email'], check: async () => void (await signIn(deps, email, 'first')) };
  },

  'an invitation': async (deps) => {
    const email = newAddress();
    const act = async () => {
      const invited = await retry(() => deps.operator((commands) => commands.operatorInvite({ email })));
      if (invited.outcome !== 'link') throw new Error(invited.outcome);
      const { token = '', code = '' } = Object.fromEntries(new URL(invited.link).searchParams);
      await resetWith(deps, { token, code, email: email.slice(0, -1) });
    };
    return { act, emails: [], check: async () => void (await signIn(deps, email, 'second')) };
  },

  'a sign-in': async (deps) => {
    const { email, kB } = await plain(deps);
    const check = async () => expect(await signIn(deps, email, 'first')).toBe(kB);
    return { act: () => retry(check), emails: [], check };
  },

  'a sign-in with the last backup code, and the creation of new codes': async (deps) => {
    const { client, email, lastCode, kB, kBOf } = await secured(deps);
    let codes: string[];
    const act = async () => {
      const session = await reauthenticate(deps, email, lastCode);
      // Without the keys, the page still shows the account.
      await kBOf(session).catch((error: unknown) => expect(isUncertain(error)).toBe(true));
      codes = await retry(() => client.replaceBackupCodes(session.sessionToken));
    };
    const check = async () => expect(await signIn(deps, email, 'first', codes[0])).toBe(kB);
    return { act, check, emails: ['backup-code-used', 'backup-codes-created'] };
  },

  'a password change': async (deps) => {
    const { client, email, owner, kB, appCode } = await secured(deps);
    const change = createPasswordChange(client);
    return {
      act: () => retry(() => change({ email, oldPassword: 'first', newPassword: 'second', sessionToken: owner })),
      emails: ['password-changed'],
      check: async () => expect(await signIn(deps, email, 'second', appCode)).toBe(kB),
    };
  },

  'a reset that gives up the data of a locked account': async (deps) => {
    const { client, email, owner, credentials, kB } = await plain(deps);
    await client.createRecoveryKey(owner, { kB });
    await client.lockAccount(credentials);
    return {
      act: async () => resetWith(deps, await requestLink(deps, email), { withoutKey: true }),
      emails: ['password-reset', 'recovery-key-removed'],
      check: async () => expect(await signIn(deps, email, 'second')).not.toBe(kB),
    };
  },

  'a reset with the recovery key and the last backup code': async (deps) => {
    const { email, kB, recoveryKey, lastCode, startReset, client, owner } = await secured(deps);
    const link = await requestLink(deps, email);
    return {
      act: () => resetWith(deps, link, { recoveryKey, code: lastCode }),
      emails: ['password-reset', 'recovery-key-used', 'backup-code-used'],
      check: async () => {
        expect(await errnoOf(client.sessionStatus(owner))).toBe(110);
        expect(await signIn(deps, email, 'second', lastCode)).toBe(kB);
        expect(await client.verifyResetCode((await startReset()).accountResetToken, lastCode)).toBe(false);
      },
    };
  },

  'a reset with the recovery key, by a client that starts again with a new link': async (deps) => {
    const { client, email, owner, kB, startReset } = await plain(deps);
    const recoveryKey = await client.createRecoveryKey(owner, { kB });
    return {
      act: () => retry(async () => client.resetAccount({ ...(await startReset()), recoveryKey })),
      emails: ['password-reset', 'recovery-key-used'],
      check: async () => expect(await signIn(deps, email, 'second')).toBe(kB),
    };
  },

  "a reset of a stranger's unverified account": async (deps) => {
    const email = newAddress();
    const { sessionToken } = await deps.client.createAccount({ email, password: 'first' });
    const asksForNewLink = (error: unknown) => isRejection(error, 'INVALID_TOKEN');
    return {
      act: () => retry(async () => resetWith(deps, await requestLink(deps, email)), asksForNewLink),
      emails: ['password-reset'],
      check: async () => {
        expect(await errnoOf(deps.client.sessionStatus(sessionToken))).toBe(110);
        await signIn(deps, email, 'second');
      },
    };
  },

  'the setup of a second factor': async (deps) => {
    const { client, email, owner, kB, clock } = await plain(deps);
    let codes: string[];
    const act = async () => {
      const { secret } = await retry(() => client.createTotp(owner));
      codes = await retry(async () => {
        expect(await client.verifySessionCode(owner, totpCode(secret, clock.now))).toBe(true);
        return client.replaceBackupCodes(owner);
      });
    };
    const check = async () => expect(await signIn(deps, email, 'first', codes[0])).toBe(kB);
    return { act, check, emails: ['totp-added', 'backup-codes-created'] };
  },

  'the removal of a second factor': async (deps) => {
    const { client, email, kB, appCode } = await secured(deps);
    const act = async () => {
      const { sessionToken } = await reauthenticate(deps, email, appCode);
      await retry(() => client.destroyTotp(sessionToken));
    };
    return { act, emails: ['totp-removed'], check: async () => expect(await signIn(deps, email, 'first')).toBe(kB) };
  },

  "an operator's removal of a second factor": async (deps) => {
    const { email, kB } = await secured(deps);
    return {
      act: () => retry(() => deps.operator((commands) => commands.operatorRemoveSecondFactor({ account: email }))),
      emails: ['totp-removed'],
      check: async () => expect(await signIn(deps, email, 'first')).toBe(kB),
    };
  },

  'the creation of a recovery key': async (deps) => {
    const { client, email, owner, credentials, kB, startReset } = await plain(deps);
    let recoveryKey: string;
    const create = async () => {
      const keys = await client.fetchKeysWithPassword({ ...credentials, sessionToken: owner });
      recoveryKey = await client.createRecoveryKey(owner, keys);
    };
    const check = async () => {
      await client.resetAccount({ ...(await startReset()), recoveryKey });
      expect(await signIn(deps, email, 'second')).toBe(kB);
    };
    return { act: () => retry(create), check, emails: ['recovery-key-added'] };
  },

  'the removal of a recovery key': async (deps) => {
    const { client, email, owner, kB, appCode } = await secured(deps);
    const check = async () => {
      expect((await client.securityStatus(owner)).hasRecoveryKey).toBe(false);
      expect(await signIn(deps, email, 'first', appCode)).toBe(kB);
    };
    return { act: () => retry(() => client.destroyRecoveryKey(owner)), check, emails: ['recovery-key-removed'] };
  },

  "an operator's lock and unlock": async (deps) => {
    const { client, email, owner, login, kB } = await plain(deps);
    const act = async () => {
      await retry(() => deps.operator((commands) => commands.operatorLock({ account: email })));
      expect(await errnoOf(retry(() => client.sessionStatus(owner)))).toBe(110);
      expect(await errnoOf(retry(login))).toBe(121);
      await retry(() => deps.operator((commands) => commands.operatorUnlock({ account: email })));
    };
    return {
      act,
      emails: ['account-suspended'],
      check: async () => expect(await signIn(deps, email, 'first')).toBe(kB),
    };
  },

  'an unlock by email': async (deps) => {
    const { client, email, credentials, kB } = await plain(deps);
    await client.lockAccount(credentials);
    const act = async () => {
      await retry(() => client.sendUnlockCode(email));
      const { uid = '', code = '' } =
        deps.service.fixture.mails.findLast((mail) => mail.kind === 'unlock-account') ?? {};
      await retry(() => client.unlockAccount({ uid, code }));
    };
    return { act, emails: ['unlock-account'], check: async () => expect(await signIn(deps, email, 'first')).toBe(kB) };
  },

  'a deletion': async (deps) => {
    const { client, credentials, account, owner, login } = await secured(deps);
    return {
      act: () => retry(() => deleteAccount(client, { ...credentials, uid: account.uid, sessionToken: owner })),
      emails: ['account-deleted'],
      check: async () => expect(await errnoOf(login())).toBe(102),
    };
  },

  "an operator's deletion": async (deps) => {
    const { email, login } = await plain(deps);
    return {
      act: () => retry(() => deps.operator((commands) => commands.operatorDelete({ account: email }))),
      emails: ['account-deleted'],
      check: async () => expect(await errnoOf(login())).toBe(102),
    };
  },
};

/** Cassandra does not support these. */
export const SQL_FLOWS: Readonly<Record<string, Flow>> = {
  'a change of address': async (deps) => {
    const user = await plain(deps);
    const { client, kB, owner } = user;
    const newEmail = newAddress();
    const act = async () => {
      const change = await retry(() => requestChange(deps.service, user, newEmail));
      const changeEmail = createEmailChange(client);
      await retry(async () => changeEmail(await withPresentEmail(client, change)));
    };
    const check = async () => {
      expect((await client.emailStatus(owner)).email).toBe(newEmail);
      expect(await signIn(deps, newEmail, 'first')).toBe(kB);
    };
    return { act, check, emails: ['email-removed', 'email-changed'] };
  },
};
