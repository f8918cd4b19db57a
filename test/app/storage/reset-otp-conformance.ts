/** Conformance suite for password resets that start with an emailed OTP, tested through the API. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { OperatorWriter } from '../../../app/dbwriter-protocol/table.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { createOperatorCommands } from '../../../app/services/dbwriter/operator/commands.ts';
import { startLimitedService } from '../../support/account-requests.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../support/secured-user.ts';
import type { StoreBacking } from '../../support/store-fixture.ts';

const contentUrl = 'https://a.example/pages';
const MAIL_SETTINGS = { id: '00'.repeat(16), contentUrl, syncUrl: contentUrl, sender: 'accounts@a.example' };

export function describeResetOtp(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: a reset with an OTP`, () => {
    let service: Awaited<ReturnType<typeof startLimitedService>>;
    let operator: OperatorWriter;
    beforeAll(async () => {
      service = await startLimitedService({ backing: await open() });
      operator = createOperatorCommands(service.fixture.context, { contentUrl, sweep: async () => {} });
    });
    afterAll(() => service.close());

    const post = (route: string, body: object) => service.from('192.0.2.1')(`/password/forgot/${route}`, body);
    const verify = (email: string, code: string) => post('verify_otp', { email, code });
    const lastMail = () =>
      service
        .mails('reset-password')
        .map((mail) => renderMail(mail, MAIL_SETTINGS))
        .at(-1);
    const requestOtp = async (email: string) => {
      expect(await post('send_otp', { email })).toEqual({});
      return lastMail()?.headers['X-Password-Forgot-Otp'] ?? '';
    };
    const startReset = async (email: string, otp: string) => {
      const { token, code } = await verify(email, otp);
      return { ...(await clientOf(service).startReset(token, code)), email, newPassword: 'second' };
    };

    test('can repeat both requests after lost responses, and sets one password', async () => {
      const { client, email, account, mailKinds } = await plainUser(service);
      const typed = email.toUpperCase();
      const first = await requestOtp(typed);
      const second = await requestOtp(typed);
      expect(await verify(email, first)).toMatchObject({ uid: account.uid, emailToHashWith: typed });
      await client.resetAccount(await startReset(typed, ` ${first.slice(0, 70)}\r\n${first.slice(70).toUpperCase()}`));
      expect(await errnoOf(client.login({ email: typed, password: 'second' }))).toBe('ok');
      expect(mailKinds()).toContain('password-reset');
      for (const otp of [first, second]) expect(await verify(email, otp)).toMatchObject({ errno: 105 });
    });

    test('shows the OTP only in the emails that were requested for one', async () => {
      const { email } = await plainUser(service);
      const hasOtp = expect.stringContaining(await requestOtp(email));
      expect(lastMail()).toMatchObject({ text: hasOtp, html: hasOtp });
      await post('send_code', { email });
      expect(JSON.stringify(lastMail())).not.toMatch(/[0-9a-f]{96}/);
    });

    test('a wrong OTP reveals nothing, and the correct one works for an hour regardless', async () => {
      const { email } = await plainUser(service);
      const other = await plainUser(service);
      const otp = await requestOtp(email);
      const { passwordForgotToken } = await post('send_code', { email });
      const rejection = await verify('nobody@example.org', otp);
      expect(rejection).toMatchObject({ errno: 105 });
      const wrong = ['0'.repeat(96), passwordForgotToken + otp.slice(64), await requestOtp(other.email)];
      for (const digit of '01234') wrong.push(otp.slice(0, 64) + digit.repeat(32));
      for (const code of wrong) expect(await verify(email, code)).toEqual(rejection);
      for (const code of ['12345678', passwordForgotToken, contentUrl])
        expect(await verify(email, code)).toMatchObject({ errno: 105, message: expect.stringContaining('96 hex') });
      service.clock.now += HOUR_MS - 1;
      expect(await verify(email, otp)).toHaveProperty('token');
      service.clock.now += 1;
      expect(await verify(email, otp)).toEqual(rejection);
    });

    test('shares the limit on emails with send_code, whose links work as OTPs', async () => {
      const { email } = await plainUser(service);
      for (const route of ['send_otp', 'send_code', 'send_code']) await post(route, { email });
      for (const route of ['send_otp', 'send_code']) expect(await post(route, { email })).toMatchObject({ errno: 114 });
      expect(await verify(email, lastMail()?.headers['X-Link'] ?? '')).toHaveProperty('token');
      expect(await post('send_otp', { email: 'nobody@example.org' })).toMatchObject({ errno: 102 });
    });

    test('an OTP does not replace the second factor, and the recovery key keeps kB', async () => {
      const { client, email, nextCode, recoveryKey, kB, kBOf } = await plainUser(service).then(secure);
      const reset = await startReset(email, await requestOtp(email));
      expect(reset).toMatchObject({ hasTotp: true, hasRecoveryKey: true });
      expect(await errnoOf(client.resetAccount(reset))).toBe(138);
      await client.verifyResetCode(reset.accountResetToken, nextCode());
      await client.resetAccount({ ...reset, recoveryKey });
      const session = await client.login({ email, password: 'second', keys: true });
      await client.verifySessionCode(session.sessionToken, nextCode());
      expect(await kBOf(session)).toBe(kB);
    });

    test("is blocked by an operator's lock", async () => {
      const { email } = await plainUser(service);
      const earlier = await requestOtp(email);
      await operator.operatorLock({ account: email });
      expect(await verify(email, earlier)).toMatchObject({ errno: 105 });
      expect(await errnoOf(startReset(email, await requestOtp(email)))).toBe(121);
    });

    test("needs no email if the user has an operator's link", async () => {
      const { client, email } = await plainUser(service);
      const issued = await operator.operatorResetLink({ account: email });
      await client.resetAccount(await startReset(email, issued.outcome === 'link' ? issued.link : ''));
      expect(await errnoOf(client.login({ email, password: 'second' }))).toBe('ok');
    });
  });
}
