/** Tests the write timestamp generator. */

import { expect, test } from '@jest/globals';
import { createMicrosecondClock } from '../../../../app/storage/cassandra/clock.ts';

const random = () => 0;

test('converts the underlying clock to microseconds', () =>
  expect(createMicrosecondClock({ now: () => 1_700_000_000_000, random })()).toBe(1_700_000_000_000_000));

test('increases within one millisecond and after the clock is set back', () => {
  let now = 1000;
  const clock = createMicrosecondClock({ now: () => now, random });
  expect([clock(), clock(), clock()]).toEqual([1_000_000, 1_000_001, 1_000_002]);
  now = 400;
  expect([clock(), clock()]).toEqual([1_000_003, 1_000_004]);
  now = 2000;
  expect(clock()).toBe(2_000_000);
});

test("exceeds the overwritten timestamp without adopting another host's clock skew", () => {
  const clock = createMicrosecondClock({ now: () => 1000, random });
  const tenMinutesAhead = 601_000_000;
  expect(clock(tenMinutesAhead)).toBe(601_000_001);
  expect(clock(tenMinutesAhead + 1)).toBe(601_000_002);
  expect(clock(5)).toBe(1_000_002);
});

test('gives two writers in the same millisecond different timestamps', () => {
  const [one, other] = [0.25, 0.9999].map((chance) =>
    createMicrosecondClock({ now: () => 1000, random: () => chance }),
  );
  expect([one?.(), other?.()]).toEqual([1_000_250, 1_000_999]);
  expect([one?.(601_000_000), other?.(601_000_000)]).toEqual([601_000_251, 601_001_000]);
});

test('never decreases because of jitter', () => {
  const chances = [0.9, 0.1, 0.95, 0];
  const clock = createMicrosecondClock({ now: () => 1000, random: () => chances.shift() ?? 0 });
  expect([clock(), clock(), clock(), clock()]).toEqual([1_000_900, 1_000_901, 1_000_950, 1_000_951]);
});
