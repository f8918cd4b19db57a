/** Tests the TTL arithmetic, in particular that revocation markers outlive the rows that they revoke. */

import { expect, test } from '@jest/globals';
import { DAY_SECONDS } from '../../../../app/platform/durations.ts';
import {
  limitSeconds,
  oneTimeTokenSeconds,
  PENDING_ENTRY_SECONDS,
  REVOCATION_SECONDS,
  SESSION_SECONDS,
} from '../../../../app/storage/cassandra/lifetimes.ts';

const LONGEST_IDLE = { idleMs: 366 * DAY_SECONDS * 1000 };
const USUAL_IDLE = { idleMs: 28 * DAY_SECONDS * 1000 };

test('TTLs match the documented values', () => {
  expect({
    session: SESSION_SECONDS,
    keyFetch: oneTimeTokenSeconds('keyFetchToken', USUAL_IDLE),
    change: oneTimeTokenSeconds('passwordChangeToken', USUAL_IDLE),
    reset: oneTimeTokenSeconds('accountResetToken', USUAL_IDLE),
    forgot: oneTimeTokenSeconds('passwordForgotToken', USUAL_IDLE),
    dead: REVOCATION_SECONDS,
    pending: PENDING_ENTRY_SECONDS,
  }).toEqual({
    session: 400 * DAY_SECONDS,
    keyFetch: 30 * DAY_SECONDS,
    change: 2 * DAY_SECONDS + 900,
    reset: 2 * DAY_SECONDS + 900,
    forgot: 2 * DAY_SECONDS + 3600,
    dead: 500 * DAY_SECONDS,
    pending: DAY_SECONDS,
  });
});

// The longest tolerated delay before a region sees a revocation. Until then, it may renew the row's TTL.
const MAX_REVOCATION_DELAY = 99 * DAY_SECONDS;

test('a revocation marker outlives the row that it revokes', () =>
  expect(REVOCATION_SECONDS).toBeGreaterThan(SESSION_SECONDS + MAX_REVOCATION_DELAY));

test('the session TTL exceeds the maximum idle timeout', () =>
  expect(SESSION_SECONDS * 1000).toBeGreaterThan(LONGEST_IDLE.idleMs));

test("a counter's TTL is its expiry plus one minute, capped at a year", () => {
  expect(limitSeconds({ expiresAt: 900_000 }, 0)).toBe(960);
  expect(limitSeconds({ expiresAt: 1 }, 0)).toBe(61);
  expect(limitSeconds({ expiresAt: 0 }, 5000)).toBe(60);
  expect(limitSeconds({ expiresAt: Number.MAX_SAFE_INTEGER }, 0)).toBe(366 * DAY_SECONDS);
});
