/** Tests TOTP against the RFC's vectors, and the limit on guesses. */

import { randomBytes } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { toBase32 } from '../../../../app/domain/accounts/base32.ts';
import {
  codeBlockSeconds,
  isRepeatedPass,
  newSecondFactor,
  tryCode,
  withNewBackupCodes,
} from '../../../../app/domain/accounts/totp.ts';

const SECRET = Buffer.from('12345678901234567890');
const FACTOR = newSecondFactor(SECRET.toString('hex'), 0);
const attempt = (code: string, seconds: number, factor = FACTOR) =>
  tryCode(factor, { kind: 'totp', code, storedId: 'aa', now: 1000 * seconds });

test.each([
  [59, '287082'],
  [1111111109, '081804'],
  [1234567890, '005 924'],
  [20000000000, '353130'],
])('accepts the RFC 6238 code at %d s', (seconds, code) => {
  expect(attempt(code, seconds).isCorrect).toBe(true);
});

test('encodes a secret as authenticator apps expect', () => {
  expect(toBase32(SECRET)).toBe('GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ');
});

test('tolerates one step of clock skew', () => {
  const results = [-60, -30, 30, 60].map((skew) => attempt('005924', 1234567890 + skew).isCorrect);
  expect(results).toEqual([false, true, true, false]);
});

test('keeps the last backup code after a reset only until a code from the app is accepted', () => {
  const { factor, codes } = withNewBackupCodes(FACTOR, (length) => Buffer.alloc(length, 7));
  const reset = { kind: 'backup', code: String(codes[0]), storedId: 'bb', now: 0, keepsLastCode: true } as const;
  const afterReset = tryCode({ ...factor, backupHashes: factor.backupHashes.slice(0, 1) }, reset).factor;
  expect(tryCode(afterReset, reset).isCorrect).toBe(true);
  expect(tryCode(attempt('287082', 59, afterReset).factor, reset).isCorrect).toBe(false);
});

test('doubles the block from the fifth wrong code, up to a day', () => {
  let factor = FACTOR;
  const blocks = Array.from({ length: 2000 }, () => {
    ({ factor } = attempt('éééééé', 0, factor));
    return codeBlockSeconds(factor, 'totp', 0);
  });
  expect([...blocks.slice(0, 7), blocks.at(-1)]).toEqual([0, 0, 0, 0, 60, 120, 240, 86_400]);
});

test('rejects a code whose step, or a later one, has been used', () => {
  const { factor } = attempt('287082', 29);
  expect(['755224', '287082', '359152'].map((code) => attempt(code, 30, factor).isCorrect)).toEqual([
    false,
    false,
    true,
  ]);
});

test('counts the failures of each kind separately, until a correct code', () => {
  const failures = { totp: { count: 4, at: 0 }, backup: { count: 9, at: 0 } };
  const { factor } = attempt('000000', 1, { ...FACTOR, failures });
  expect([60_999, 61_000].map((now) => codeBlockSeconds(factor, 'totp', now))).toEqual([1, 0]);
  expect([59_999, 60_000].map((now) => codeBlockSeconds(factor, 'backup', now))).toEqual([1, 0]);
  expect(attempt('287082', 59, factor).factor.failures).toStrictEqual({});
});

test('a reset uses up only its own backup code, and new codes replace all old ones', () => {
  const { factor, codes } = withNewBackupCodes(FACTOR, randomBytes);
  const use = (current: typeof factor, code = '') =>
    tryCode(current, { kind: 'backup', code, storedId: 'aa', now: 0, keepsLastCode: true });
  const validIn = (current: typeof factor) => codes.filter((code) => use(current, code).isCorrect);
  expect(validIn(use(factor, codes[1]).factor)).toEqual(codes.toSpliced(1, 1));
  expect(validIn(withNewBackupCodes(factor, randomBytes).factor)).toEqual([]);
});

test('remembers the last eight tokens that passed', () => {
  const passedBy = ['1', '2', '3', '4', '5', '6', '7', '8'];
  expect(attempt('287082', 59, { ...FACTOR, passedBy }).factor.passedBy.join(' ')).toBe('2 3 4 5 6 7 8 aa');
});

test('only the token that passed can repeat its code', () => {
  const { factor } = attempt('287082', 59);
  const mayRepeat = (storedId: string) => isRepeatedPass(factor, { kind: 'totp', code: '287082', storedId, now: 0 });
  expect(['aa', 'bb'].map(mayRepeat)).toEqual([true, false]);
});
