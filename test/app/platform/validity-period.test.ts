/** Tests that a short-lived credential stays expired when the system clock is set back. */

import { expect, test } from '@jest/globals';
import { createExpiryCheck, createSignInCheck } from '../../../app/platform/time/validity-period.ts';

const MINUTE_MS = 60_000;
const NOON = 1_700_000_000_000;
const periodFrom = (startsAt: number) => ({ startsAt, expiresAt: startsAt + 10 * MINUTE_MS });

function startProcess(now = NOON) {
  const clocks = { system: now, monotonic: 0 };
  const isExpired = createExpiryCheck(
    () => clocks.system,
    () => clocks.monotonic,
  );
  const wait = (ms: number) => Object.assign(clocks, { system: clocks.system + ms, monotonic: clocks.monotonic + ms });
  return { clocks, isExpired, wait };
}

test('accepts a credential until the last millisecond of its period', () => {
  const { isExpired, wait } = startProcess();
  expect(isExpired('a', periodFrom(NOON))).toBe(false);
  wait(10 * MINUTE_MS - 1);
  expect(isExpired('a', periodFrom(NOON))).toBe(false);
  wait(1);
  expect(isExpired('a', periodFrom(NOON))).toBe(true);
});

test('rejects a credential that expired unused before the clock was set back into its period', () => {
  const { clocks, isExpired, wait } = startProcess();
  isExpired('a', periodFrom(NOON));
  wait(12 * MINUTE_MS);
  clocks.system = NOON + MINUTE_MS;
  expect(isExpired('a', periodFrom(NOON))).toBe(true);
});

test('rejects a credential from the future, even once the clock has caught up, but accepts a new one', () => {
  const { clocks, isExpired, wait } = startProcess();
  clocks.system = NOON - 60 * MINUTE_MS;
  const renewed = periodFrom(clocks.system);
  wait(500);
  expect([isExpired('old', periodFrom(NOON)), isExpired('new', renewed)]).toEqual([true, false]);
  wait(61 * MINUTE_MS);
  expect(isExpired('old', periodFrom(NOON))).toBe(true);
});

test('rejects a credential from before a restart', () => {
  expect(startProcess(NOON + MINUTE_MS).isExpired('a', periodFrom(NOON))).toBe(true);
});

test('accepts a credential from an instance whose clock is up to a minute ahead', () => {
  expect(startProcess().isExpired('a', periodFrom(NOON + MINUTE_MS))).toBe(false);
  expect(startProcess().isExpired('a', periodFrom(NOON + MINUTE_MS + 1))).toBe(true);
});

test("a sign-in lasts ten minutes, and its expiry affects neither the user's next one nor another user's", () => {
  let now = NOON;
  const isExpired = createSignInCheck(() => now);
  now += 10 * MINUTE_MS;
  expect([isExpired('ana', NOON), isExpired('ana', NOON + 1)]).toEqual([true, false]);
  now -= MINUTE_MS;
  expect([isExpired('ana', NOON), isExpired('ben', NOON)]).toEqual([true, false]);
});
