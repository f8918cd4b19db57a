/** Which machine comes or goes next while a group's machines are replaced. */

import { expect, test } from '@jest/globals';
import { boundsOf, type Member, nextMove } from '../../tools/rehearse/refresh/plan.ts';

/** As clusters have it, and as machines that cannot run twice. */
const NEW_FIRST = { minHealthyPercentage: 100, maxHealthyPercentage: 134 };
const OLD_FIRST = { minHealthyPercentage: 0, maxHealthyPercentage: 100 };

const old = (id: string, others: Partial<Member> = {}): Member => ({
  ...{ id, zone: 'a', isNew: false, isReady: true },
  ...others,
});
const fresh = (id: string, others: Partial<Member> = {}): Member => old(id, { isNew: true, ...others });

test('of two machines that must both serve, none goes before a third is ready', () => {
  const bounds = boundsOf(2, NEW_FIRST);
  expect(nextMove([old('1'), old('2')], bounds)).toEqual({ step: 'start' });
  expect(nextMove([old('1'), old('2'), fresh('3', { isReady: false })], bounds)).toEqual({ step: 'wait' });
  expect(nextMove([old('1'), old('2'), fresh('3')], bounds)).toEqual({ step: 'end', id: '1' });
});

test('six machines get two new ones at once, and nine three', () => {
  expect(boundsOf(6, NEW_FIRST).machinesMax).toBe(8);
  expect(boundsOf(9, NEW_FIRST).machinesMax).toBe(12);
});

test('a machine that cannot run twice goes before the new one is started', () => {
  const bounds = boundsOf(1, OLD_FIRST);
  expect(nextMove([old('1')], bounds)).toEqual({ step: 'end', id: '1' });
  expect(nextMove([], bounds)).toEqual({ step: 'start' });
});

test('it is done when every machine is new and ready', () => {
  const bounds = boundsOf(2, NEW_FIRST);
  expect(nextMove([fresh('3'), fresh('4', { isReady: false })], bounds)).toEqual({ step: 'wait' });
  expect(nextMove([fresh('3'), fresh('4')], bounds)).toEqual({ step: 'done' });
});

test('a group without machines is done at once', () => {
  expect(nextMove([], boundsOf(0, NEW_FIRST))).toEqual({ step: 'done' });
});

test('an old machine that does no work goes first, and then one of the zone with the most', () => {
  const bounds = boundsOf(3, NEW_FIRST);
  const zones = [old('1', { zone: 'b' }), old('2'), old('3'), fresh('4', { zone: 'c' })];
  expect(nextMove(zones, bounds)).toEqual({ step: 'end', id: '2' });
  const ill = [old('1'), old('2'), old('3', { isReady: false })];
  expect(nextMove(ill, bounds)).toEqual({ step: 'start' });
  expect(nextMove([...ill, fresh('4', { isReady: false })], bounds)).toEqual({ step: 'end', id: '3' });
});

test("a small group goes on with Auto Scaling's default percentages, which spare none of its machines", () =>
  expect(nextMove([old('1'), old('2')], boundsOf(2, { minHealthyPercentage: 90, maxHealthyPercentage: 100 }))).toEqual({
    step: 'start',
  }));
