/** Tests the nightly deletion schedule. */

import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type DeletableStack, deletionPasses } from '../../../lib/model/deletion-passes.ts';

const STACKS: readonly DeletableStack[] = [
  { name: 'lifetime', needs: [] },
  { name: 'network', needs: ['lifetime'] },
  { name: 'data', needs: ['network'] },
  { name: 'services', needs: ['network', 'data'] },
  { name: 'monitoring', needs: ['services', 'data'] },
];

test('dependent stacks are deleted first, with three attempts per hour for six hours', () =>
  expect(deletionPasses(STACKS, 3)).toEqual([
    { stack: 'lifetime', cron: 'cron(4,24,44 3,4,5,6,7,8 * * ? *)' },
    { stack: 'network', cron: 'cron(3,23,43 3,4,5,6,7,8 * * ? *)' },
    { stack: 'data', cron: 'cron(2,22,42 3,4,5,6,7,8 * * ? *)' },
    { stack: 'services', cron: 'cron(1,21,41 3,4,5,6,7,8 * * ? *)' },
    { stack: 'monitoring', cron: 'cron(0,20,40 3,4,5,6,7,8 * * ? *)' },
  ]));

test('the schedule wraps past midnight', () =>
  expect(deletionPasses([{ name: 'network', needs: [] }], 22)).toEqual([
    { stack: 'network', cron: 'cron(0,20,40 22,23,0,1,2,3 * * ? *)' },
  ]));

test('an empty list of stacks has no passes', () => expect(deletionPasses([], 0)).toEqual([]));

test('a dependency outside the environment causes no delay', () =>
  expect(deletionPasses([{ name: 'network', needs: ['elsewhere'] }], 1)).toEqual([
    { stack: 'network', cron: 'cron(0,20,40 1,2,3,4,5,6 * * ? *)' },
  ]));

test('in any acyclic graph, each stack is scheduled after its dependents', () =>
  fc.assert(
    fc.property(acyclicStacks(), (stacks) => {
      const minutes = new Map(
        deletionPasses(stacks, 0).map(({ stack, cron }) => [stack, Number(/^cron\((\d+),/.exec(cron)?.[1])]),
      );
      return stacks.every(({ name, needs }) =>
        needs.every((needed) => (minutes.get(needed) ?? 0) >= (minutes.get(name) ?? 0) + 1),
      );
    }),
  ));

test('the schedule does not depend on the order of the stacks', () =>
  expect([...deletionPasses([...STACKS].reverse(), 3)].reverse()).toEqual(deletionPasses(STACKS, 3)));

describe('deletionPasses rejects', () => {
  test('a dependency cycle, and lists its stacks', () =>
    expect(() =>
      deletionPasses(
        [
          { name: 'a', needs: ['b'] },
          { name: 'b', needs: ['c'] },
          { name: 'c', needs: ['a'] },
        ],
        3,
      ),
    ).toThrow(new RangeError('stacks have a dependency cycle: a > c > b > a')));

  test('a stack that depends on itself', () =>
    expect(() => deletionPasses([{ name: 'a', needs: ['a'] }], 3)).toThrow(
      new RangeError('stacks have a dependency cycle: a > a'),
    ));

  test('a dependency chain that is too long for one pass', () => {
    const chain = (length: number) =>
      Array.from({ length }, (_, index) => ({ name: `s${index}`, needs: index === 0 ? [] : [`s${index - 1}`] }));
    expect(deletionPasses(chain(20), 3)[0]).toEqual({ stack: 's0', cron: 'cron(19,39,59 3,4,5,6,7,8 * * ? *)' });
    expect(() => deletionPasses(chain(21), 3)).toThrow(
      new RangeError('s0 has a chain of 20 dependent stacks, allowed: 19'),
    );
  });
});

/** Generates up to ten stacks, each of which depends only on earlier ones. */
function acyclicStacks() {
  return fc.array(fc.array(fc.nat(9), { maxLength: 4 }), { maxLength: 10 }).map((needs) =>
    needs.map((ofOne, index) => ({
      name: `s${index}`,
      needs: [...new Set(ofOne.filter((other) => other < index).map((other) => `s${other}`))],
    })),
  );
}
