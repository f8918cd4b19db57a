/** Tests the order in which an instance refresh launches and terminates instances. */

import { expect, test } from '@jest/globals';
import { computeCapacityLimits, type GroupMember, nextRefreshAction } from '../../../tools/rehearse/refresh/plan.ts';

/** The preferences of replicated services (NEW_FIRST) and of singleton instances (OLD_FIRST). */
const NEW_FIRST = { minHealthyPercentage: 100, maxHealthyPercentage: 134 };
const OLD_FIRST = { minHealthyPercentage: 0, maxHealthyPercentage: 100 };

const old = (id: string, others: Partial<GroupMember> = {}): GroupMember => ({
  id,
  zone: 'a',
  isNew: false,
  isReady: true,
  ...others,
});
const fresh = (id: string, others: Partial<GroupMember> = {}): GroupMember => old(id, { isNew: true, ...others });

test('terminates neither of two required instances until a third is ready', () => {
  const bounds = computeCapacityLimits(2, NEW_FIRST);
  expect(nextRefreshAction([old('1'), old('2')], bounds)).toEqual({ step: 'start' });
  expect(nextRefreshAction([old('1'), old('2'), fresh('3', { isReady: false })], bounds)).toEqual({ step: 'wait' });
  expect(nextRefreshAction([old('1'), old('2'), fresh('3')], bounds)).toEqual({ step: 'end', id: '1' });
});

test('allows two extra instances in a group of six, and three in a group of nine', () => {
  expect(computeCapacityLimits(6, NEW_FIRST).maxInstances).toBe(8);
  expect(computeCapacityLimits(9, NEW_FIRST).maxInstances).toBe(12);
});

test('terminates a singleton instance before launching its replacement', () => {
  const bounds = computeCapacityLimits(1, OLD_FIRST);
  expect(nextRefreshAction([old('1')], bounds)).toEqual({ step: 'end', id: '1' });
  expect(nextRefreshAction([], bounds)).toEqual({ step: 'start' });
});

test('finishes when every instance is new and ready', () => {
  const bounds = computeCapacityLimits(2, NEW_FIRST);
  expect(nextRefreshAction([fresh('3'), fresh('4', { isReady: false })], bounds)).toEqual({ step: 'wait' });
  expect(nextRefreshAction([fresh('3'), fresh('4')], bounds)).toEqual({ step: 'done' });
});

test('finishes immediately for an empty group', () => {
  expect(nextRefreshAction([], computeCapacityLimits(0, NEW_FIRST))).toEqual({ step: 'done' });
});

test('terminates an unready instance first, then one from the zone with the most instances', () => {
  const bounds = computeCapacityLimits(3, NEW_FIRST);
  const zones = [old('1', { zone: 'b' }), old('2'), old('3'), fresh('4', { zone: 'c' })];
  expect(nextRefreshAction(zones, bounds)).toEqual({ step: 'end', id: '2' });
  const withUnready = [old('1'), old('2'), old('3', { isReady: false })];
  expect(nextRefreshAction(withUnready, bounds)).toEqual({ step: 'start' });
  expect(nextRefreshAction([...withUnready, fresh('4', { isReady: false })], bounds)).toEqual({ step: 'end', id: '3' });
});

test('makes progress in a small group where the default percentages leave no headroom', () =>
  expect(
    nextRefreshAction(
      [old('1'), old('2')],
      computeCapacityLimits(2, { minHealthyPercentage: 90, maxHealthyPercentage: 100 }),
    ),
  ).toEqual({
    step: 'start',
  }));
