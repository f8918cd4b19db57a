/** Whatever a stranger does, the owner of a mailbox can get in, and the stranger's password never opens a verified account. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { startLimitedService } from '../../../support/account-requests.ts';
import { bearer } from '../../../support/bearer-fetch.ts';
import { STORES } from '../../../support/stores.ts';

const email = 'ana@example.org';
const OWN = { email, authPW: 'ab'.repeat(32) };
const STRANGERS = { email, authPW: 'cd'.repeat(32) };

describe.each(STORES)('on $name', ({ open }) => {
  let service: Awaited<ReturnType<typeof startLimitedService>>;
  let owner: ReturnType<typeof service.from>;
  let stranger: typeof owner;
  beforeEach(async () => {
    service = await startLimitedService({ backing: await open() });
    owner = service.from('192.0.2.1');
    stranger = service.from('192.0.2.2');
  });
  afterEach(() => service.close());

  const followVerifyLinks = async (headers = {}) => {
    const responses = [];
    for (const { uid, code } of service.mails('verify-email'))
      responses.push(await owner('/recovery_email/verify_code', { uid, code }, headers));
    return responses;
  };
  const followResetLink = (link = service.mails('reset-password').at(-1)) =>
    owner('/password/forgot/verify_code', { code: link?.code }, bearer('passwordForgotToken', link?.token ?? ''));
  const resetByLink = async (link?: Parameters<typeof followResetLink>[0]) => {
    const { accountResetToken } = await followResetLink(link);
    return owner('/account/reset', { authPW: OWN.authPW }, bearer('accountResetToken', accountResetToken));
  };
  const exhaustResetMails = async () => {
    for (let count = 0; count < 3; count += 1) await stranger('/password/forgot/send_code', { email });
    expect(await stranger('/password/forgot/send_code', { email })).toMatchObject({ errno: 114 });
  };
  const changePassword = async (client = stranger, { authPW } = STRANGERS) => {
    const started = await client('/password/change/start', { email, oldAuthPW: authPW });
    if (started.errno !== undefined) return started;
    const body = { authPW, wrapKb: '0'.repeat(64) };
    return client('/password/change/finish', body, bearer('passwordChangeToken', started.passwordChangeToken));
  };
  const guessFromManyAddresses = async (network: string) => {
    const errnos = [];
    for (let count = 0; count < 22; count += 1)
      errnos.push((await service.from(`${network}.${count}`)('/account/login', STRANGERS)).errno);
    return errnos;
  };

  describe('a verified account', () => {
    beforeEach(async () => void (await owner('/account/create', { ...OWN, preVerified: true })));

    test('has reset links that survive wrong codes and newer requests', async () => {
      const { passwordForgotToken } = await stranger('/password/forgot/send_code', { email });
      const token = bearer('passwordForgotToken', passwordForgotToken);
      const tries = [];
      for (let count = 0; count < 4; count += 1)
        tries.push((await stranger('/password/forgot/verify_code', { code: '0'.repeat(32) }, token)).tries);
      expect(tries).toEqual([2, 1, 0, 0]);
      await exhaustResetMails();
      const [first, second] = service.mails('reset-password');
      expect(await resetByLink(first)).toStrictEqual({});
      expect(await followResetLink(second)).toMatchObject({ errno: 110 });
    });

    test('can get a working reset link after a stranger has resent one that is about to expire', async () => {
      const { passwordForgotToken } = await stranger('/password/forgot/send_code', { email });
      service.clock.now += 59 * MINUTE_MS;
      for (let count = 0; count < 3; count += 1)
        await stranger('/password/forgot/resend_code', {}, bearer('passwordForgotToken', passwordForgotToken));
      service.clock.now += 2 * MINUTE_MS;
      await owner('/password/forgot/send_code', { email });
      expect(await resetByLink()).toStrictEqual({});
    });

    test('can be reset while an attacker who has the password keeps changing it', async () => {
      for (let count = 0; count < 2; count += 1)
        await service.from(`198.51.100.${count}`)('/password/change/start', { email, oldAuthPW: STRANGERS.authPW });
      const errnos = [];
      for (let count = 0; count < 6; count += 1) errnos.push((await changePassword(stranger, OWN)).errno);
      expect(errnos).toEqual([...Array(5).fill(undefined), 114]);
      expect(service.mails('password-changed')).toHaveLength(5);
      await owner('/password/forgot/send_code', { email });
      expect(await resetByLink()).toStrictEqual({});
      expect(await changePassword(owner, OWN)).toStrictEqual({});
    });

    test('gets the unlock link when it is locked, even if no reset email can be sent', async () => {
      await exhaustResetMails();
      await guessFromManyAddresses('198.51.100');
      expect(await owner('/account/login', OWN)).toMatchObject({ errno: 121 });
      const [{ uid, code } = { uid: '', code: '' }] = service.mails('unlock-account');
      expect(await owner('/account/unlock/verify_code', { uid, code })).toStrictEqual({});
      expect(await owner('/account/login', OWN)).toMatchObject({ verified: true });
    });

    test.each(['unlock', 'reset'])(
      'is not locked again for an hour after the %s, but guesses stay limited',
      async (way) => {
        await guessFromManyAddresses('198.51.100');
        if (way === 'unlock') {
          await owner('/account/unlock/verify_code', service.mails('unlock-account')[0]);
        } else {
          await owner('/password/forgot/send_code', { email });
          await resetByLink();
        }
        expect((await guessFromManyAddresses('203.0.113')).slice(20)).toEqual([103, 114]);
        expect(await owner('/account/login', OWN)).toMatchObject({ verified: true });
        service.clock.now += 61 * MINUTE_MS;
        expect((await guessFromManyAddresses('203.0.113')).slice(20)).toEqual([103, 121]);
      },
    );

    test('is told of a reset that claims to use a recovery key', async () => {
      await owner('/password/forgot/send_code', { email });
      const [{ token, code } = { token: '', code: '' }] = service.mails('reset-password');
      const body = { code, accountResetWithRecoveryKey: true };
      const { accountResetToken } = await owner(
        '/password/forgot/verify_code',
        body,
        bearer('passwordForgotToken', token),
      );
      await owner('/account/reset', { authPW: OWN.authPW }, bearer('accountResetToken', accountResetToken));
      expect(service.mails('password-reset')).toHaveLength(1);
    });
  });

  describe('a second sign-up', () => {
    test('with the same password verifies with uid and code alone, whatever token comes with them', async () => {
      const { sessionToken: revoked } = await owner('/account/create', OWN);
      await owner('/account/create', OWN);
      expect(await followVerifyLinks(bearer('sessionToken', revoked))).toEqual([
        expect.objectContaining({ errno: 102 }),
        {},
      ]);
    });

    test('by a stranger is not verified by any link, and a reset gives the account to the owner', async () => {
      await owner('/account/create', OWN);
      const { sessionToken } = await stranger('/account/create', STRANGERS);
      await stranger('/password/forgot/send_code', { email });
      expect((await followVerifyLinks()).at(-1)).toMatchObject({ errno: 105, sessionRequired: true, email });
      const { accountResetToken } = await followResetLink();
      expect(await stranger('/account/login', STRANGERS)).toMatchObject({ errno: 126 });

      await owner('/account/reset', { authPW: OWN.authPW }, bearer('accountResetToken', accountResetToken));
      expect(await owner('/account/login', OWN)).toMatchObject({ verified: true });
      expect(await stranger('/session/status', undefined, bearer('sessionToken', sessionToken))).toMatchObject({
        errno: 110,
      });
    });

    test('by a stranger stays contested when it is repeated, and cannot be deleted', async () => {
      await owner('/account/create', OWN);
      await stranger('/account/create', STRANGERS);
      expect(await stranger('/account/destroy', STRANGERS)).toMatchObject({ errno: 104 });
      service.clock.now += 16 * MINUTE_MS;
      await stranger('/account/create', STRANGERS);
      expect((await followVerifyLinks()).at(-1)).toMatchObject({ sessionRequired: true });
    });

    test("by the owner verifies with a session of that account, and no other account's", async () => {
      await stranger('/account/create', STRANGERS);
      const other = await stranger('/account/create', { ...STRANGERS, email: 'bob@example.org', preVerified: true });
      const { sessionToken } = await owner('/account/create', OWN);
      expect((await followVerifyLinks(bearer('sessionToken', other.sessionToken))).at(-1)).toMatchObject({
        errno: 105,
      });
      expect((await followVerifyLinks(bearer('sessionToken', sessionToken))).at(-1)).toStrictEqual({});
      expect(await owner('/account/destroy', OWN)).toStrictEqual({});
    });

    test("that is blocked by a stranger's sign-ups leaves their account contested", async () => {
      for (let count = 0; count < 3; count += 1) await stranger('/account/create', STRANGERS);
      expect(await owner('/account/create', OWN)).toMatchObject({ errno: 114, retryAfter: 900 });
      expect((await followVerifyLinks()).at(-1)).toMatchObject({ sessionRequired: true });
    });
  });

  describe("a stranger's unverified account", () => {
    test('loses its password and sessions to a reset code, so the stranger cannot stop the reset', async () => {
      await stranger('/account/create', STRANGERS);
      const { sessionToken } = await stranger('/account/login', STRANGERS);
      await owner('/password/forgot/send_code', { email });
      const { accountResetToken } = await followResetLink();
      const change = { email, oldAuthPW: STRANGERS.authPW };
      expect(await stranger('/totp/create', {}, bearer('sessionToken', sessionToken))).toMatchObject({ errno: 110 });
      expect(await stranger('/account/login', STRANGERS)).toMatchObject({ errno: 126 });
      expect(await stranger('/password/change/start', change)).toMatchObject({ errno: 126 });
      expect(await stranger('/account/destroy', STRANGERS)).toMatchObject({ errno: 126 });
      expect(await stranger('/account/create', STRANGERS)).toMatchObject({ errno: 101 });
      await owner('/account/reset', { authPW: OWN.authPW }, bearer('accountResetToken', accountResetToken));
      expect(await stranger('/account/login', STRANGERS)).toMatchObject({ errno: 103 });
    });

    test('cannot leave the mailbox with only invalid reset links', async () => {
      await stranger('/account/create', STRANGERS);
      await exhaustResetMails();
      const invalidations = [() => stranger('/account/create', STRANGERS), () => changePassword()];
      for (const invalidate of invalidations) {
        const errnos = [];
        for (let count = 0; count < 4; count += 1) {
          service.clock.now += 2000;
          errnos.push((await invalidate()).errno);
          await exhaustResetMails();
        }
        expect(errnos.at(-1)).toBe(114);
      }
      expect(service.fixture.mails).toHaveLength(11);
      await resetByLink();
      expect(await owner('/account/login', OWN)).toMatchObject({ verified: true });
    });

    test("does not block the owner's sign-up or its email once it is deleted", async () => {
      const { sessionToken } = await stranger('/account/create', STRANGERS);
      for (let count = 0; count < 3; count += 1)
        await stranger('/recovery_email/resend_code', {}, bearer('sessionToken', sessionToken));
      await stranger('/account/destroy', STRANGERS);
      service.clock.now += 1;
      await owner('/account/create', OWN);
      expect((await followVerifyLinks()).at(-1)).toStrictEqual({});
    });
  });
});
