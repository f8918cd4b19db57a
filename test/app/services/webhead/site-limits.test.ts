/** The limits per client address: sign-ups, emails and wrong passwords. */

import { afterEach, describe, expect, test } from '@jest/globals';
import { createSiteResolver } from '../../../../app/platform/http/client-sites.ts';
import { startLimitedService } from '../../../support/account-requests.ts';
import { bearer } from '../../../support/bearer-fetch.ts';
import { STORES } from '../../../support/stores.ts';

const authPW = 'ab'.repeat(32);
const WRONG = '00'.repeat(32);
const user = (number: number) => ({ email: `user${number}@example.org`, authPW, preVerified: true });

let service: Awaited<ReturnType<typeof startLimitedService>> | undefined;
afterEach(async () => {
  await service?.close();
  service = undefined;
});

/** Sends requests one after another. @returns how many responses had each errno; `ok` for none */
async function countErrnos(count: number, send: (number: number) => Promise<{ errno?: number }>) {
  const counts: Record<string, number> = {};
  for (let number = 0; number < count; number += 1) {
    const { errno = 'ok' } = await send(number);
    counts[errno] = (counts[errno] ?? 0) + 1;
  }
  return counts;
}

describe.each(STORES)('on $name', ({ open }) => {
  test('one IPv6 /48 gets 100 sign-ups in 15 minutes, and other clients are not affected', async () => {
    service = await startLimitedService({ backing: await open(), remote: false });
    const { from, clock } = service;
    const signUp = (number: number) => from(`2001:db8:1:${number}::1`)('/account/create', user(number));
    expect(await countErrnos(102, signUp)).toEqual({ ok: 100, 114: 2 });
    expect(await from('2001:db8:2::1')('/account/create', user(200))).toHaveProperty('uid');
    expect(await from('2001:db8:1::1')('/account/login', user(0))).toHaveProperty('uid');
    clock.now += 901_000;
    expect(await signUp(101)).toHaveProperty('uid');
  });

  test('one address gets 100 wrong passwords over all accounts, and a reset lets its user in anyway', async () => {
    service = await startLimitedService({ backing: await open(), remote: false });
    const { from, mails } = service;
    const school = from('192.0.2.1');
    await countErrnos(40, (number) => school('/account/create', user(number)));
    const guess = (number: number) => school('/account/login', { ...user(number % 40), authPW: WRONG });
    expect(await countErrnos(105, guess)).toEqual({ 103: 100, 114: 5 });
    expect(await school('/account/login', user(39))).toMatchObject({ errno: 114 });
    expect(await from('192.0.2.2')('/account/login', user(39))).toHaveProperty('uid');

    await school('/password/forgot/send_code', user(39));
    const [{ token, code } = { token: '', code: '' }] = mails('reset-password');
    const verified = await school('/password/forgot/verify_code', { code }, bearer('passwordForgotToken', token));
    await school('/account/reset', { authPW }, bearer('accountResetToken', verified.accountResetToken));
    expect(await school('/account/login', user(39))).toHaveProperty('uid');
    expect(await school('/account/login', user(38))).toMatchObject({ errno: 114 });
  });
});

test('one address gets 100 reset requests in 15 minutes', async () => {
  service = await startLimitedService({ remote: false });
  const client = service.from('192.0.2.1');
  expect(await countErrnos(101, (number) => client('/password/forgot/send_code', user(number)))).toEqual({
    102: 100,
    114: 1,
  });
});

test.each([
  ['an exempt range', { exempt: ['192.0.2.0/24'] }],
  ['a service without limits', { limits: false }],
])('%s has no limit per address', async (_name, options) => {
  service = await startLimitedService({ ...options, remote: false });
  const client = service.from('192.0.2.1');
  expect(await countErrnos(110, (number) => client('/account/create', user(number)))).toEqual({ ok: 110 });
  const guess = (number: number) => client('/account/login', { ...user(number), authPW: WRONG });
  expect(await countErrnos(110, guess)).toEqual({ 103: 110 });
  expect(service.service.limiter.siteOf('192.0.2.1')).toBeUndefined();
});

test.each([
  ['192.0.2.1', '192.0.2.1'],
  ['198.51.100.7', undefined],
  ['203.0.113.9', undefined],
  ['203.0.113.10', '203.0.113.10'],
  ['2001:db8:1:2::/64', '2001:db8:1::/48'],
  ['2001:db8:7:1::/64', undefined],
  ['2001:db8:9:1::/64', undefined],
  ['fd00::1', 'fd00::1'],
  ['unknown', 'unknown'],
])('the site of %s is %s', (clientAddress, site) => {
  const siteOf = createSiteResolver(['198.51.100.0/24', '203.0.113.9', '2001:db8:7::/48', '2001:db8:9:1::5']);
  expect(siteOf(clientAddress)).toBe(site);
});
