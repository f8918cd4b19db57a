/** The credentials of seeded accounts. */

import { expect, test } from '@jest/globals';
import { isEmailAddress, normalizeEmail } from '../../../app/domain/accounts/email-address.ts';
import { seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';

const SECRET = '{"x":"0123456789abcdef0123456789abcdef01234567"}';

function valuesOf(secret: string, n: number): string[] {
  const { authPW, unwrapBkey, emailOf, uidOf, sessionTokenOf, kBOf } = seededAccounts(secret);
  return [emailOf(n), uidOf(n), sessionTokenOf(n), kBOf(n), authPW, Buffer.from(unwrapBkey).toString('hex')];
}

test('the credentials have the formats that the API requires', () => {
  const [email = '', uid, ...keys] = valuesOf(SECRET, 1_999_999);
  expect(email).toMatch(/^seeded-[0-9a-f]{8}-1999999@loadtest\.invalid$/);
  expect([isEmailAddress(email), normalizeEmail(email)]).toEqual([true, email]);
  expect(uid).toMatch(/^[0-9a-f]{12}4[0-9a-f]{3}8[0-9a-f]{15}$/);
  for (const key of keys) expect(key).toMatch(/^[0-9a-f]{64}$/);
});

test('the layout of the secret does not affect the credentials', () => {
  expect(valuesOf(`${JSON.stringify(JSON.parse(SECRET), null, 2)}\n`, 7)).toEqual(valuesOf(SECRET, 7));
});

test('two accounts share only the password, and two secrets share nothing', () => {
  expect(new Set([...valuesOf(SECRET, 0), ...valuesOf(SECRET, 1)]).size).toBe(10);
  expect(new Set([...valuesOf(SECRET, 0), ...valuesOf('{"x":"ab"}', 0)]).size).toBe(12);
});

test.each(['hunter2', 'null', '{}', '{"x":""}', '{"x":"hunter2"}'])(
  'rejects the secret %s without quoting it',
  (text) => {
    expect(() => seededAccounts(text)).toThrow(
      new RangeError('the load test secret must be JSON of the form {"x":"HEX"}: use the secret loadtest-key/private'),
    );
  },
);
