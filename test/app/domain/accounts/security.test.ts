/** Tests the security record's encryption, and the time limits of sign-ins. */

import { randomBytes } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { SealBroken } from '../../../../app/domain/accounts/sealing.ts';
import {
  openSecurity,
  sealSecurity,
  securityVersion,
  skippedSecondFactor,
} from '../../../../app/domain/accounts/security.ts';
import { shortLivedPeriod } from '../../../../app/domain/accounts/short-lived-session.ts';
import { isWithinPeriod } from '../../../../app/platform/time/validity-period.ts';

test('a security record is bound to its account and its version, which rises even if the clock does not', () => {
  const keyring = { currentKeyId: 'a', keys: new Map([['a', Buffer.alloc(32, 7)]]) };
  const deps = { keyring, random: randomBytes, now: () => 5 };
  const blank = { uid: 'aa', keysChangedAt: 0 };
  const account = { ...blank, sealedSecurity: sealSecurity(blank, { suspendedAt: 1 }, deps) };
  expect(openSecurity(account, keyring)).toEqual({ suspendedAt: 1 });
  for (const change of [{ uid: 'bb' }, { sealedSecurity: account.sealedSecurity.replace(/5$/, '6') }])
    expect(() => openSecurity({ ...account, ...change }, keyring)).toThrow(SealBroken);
  expect(securityVersion(sealSecurity(account, {}, deps))).toBe(6);
});

test.each([
  [11, 10, true],
  [10, 10, false],
  [11, 0, false],
  [undefined, 10, false],
])('a password-only sign-in at %s skipped a second factor from %s: %s', (signedInAt, enabledAt, expected) => {
  expect(skippedSecondFactor(signedInAt, enabledAt)).toBe(expected);
});

test.each([
  ['phone_pairing', 300_000],
  ['password_history', 600_000],
] as const)('a %s session lasts %d ms, and tolerates a clock that is a minute behind', (reason, lifetimeMs) => {
  const isExpiredAt = (now: number) => !isWithinPeriod(shortLivedPeriod(reason, 0), now);
  expect([-60_001, -60_000, lifetimeMs - 1, lifetimeMs].map(isExpiredAt)).toEqual([true, false, false, true]);
});
