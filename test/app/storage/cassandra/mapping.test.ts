/** Tests the row mapper and its CQL fragments. */

import { expect, test } from '@jest/globals';
import {
  bigNumber,
  emptied,
  flag,
  inserted,
  json,
  listed,
  number,
  numberOrNull,
  reads,
  readsSeen,
  set,
  text,
  textOrNull,
  unchanged,
  unwritten,
  writes,
  writesPartial,
} from '../../../../app/storage/cassandra/mapping.ts';

const COLUMNS = {
  name: text('name'),
  count: number('hits'),
  isOpen: flag('open'),
  nickname: textOrNull('nickname'),
  endedAt: numberOrNull('ended_at'),
  size: bigNumber('size'),
  details: json<{ readonly of: string }>('details'),
};

test('round-trips a record without writing null', () => {
  const record = {
    name: 'a',
    count: 1,
    isOpen: true,
    nickname: null,
    endedAt: null,
    size: 2n ** 64n,
    details: { of: 'x' },
  };
  const written = writes(COLUMNS)(record);
  expect(written).toEqual({
    name: 'a',
    hits: 1,
    open: true,
    nickname: '',
    ended_at: 0,
    size: '18446744073709551616',
    details: '{"of":"x"}',
  });
  expect(reads(COLUMNS)(written as Parameters<ReturnType<typeof reads>>[0])).toEqual(record);
});

test('binds missing fields as undefined, because the driver requires every parameter', () => {
  const { name, nickname } = COLUMNS;
  const written = writesPartial({ name, nickname })({ nickname: null });
  expect(Object.entries(written)).toEqual([
    ['name', undefined],
    ['nickname', ''],
  ]);
});

test('generates a parameter per column, and a seen_ parameter for conditions', () => {
  const { name, count } = COLUMNS;
  const columns = { name, count };
  expect([listed, inserted, set, emptied, unwritten, unchanged].map((made) => made(columns))).toEqual([
    'name, hits',
    '(name, hits) VALUES (:name, :hits)',
    'name = :name, hits = :hits',
    "name = '', hits = 0",
    'name = null AND hits = null',
    'name = :seen_name AND hits = :seen_hits',
  ]);
  expect(readsSeen(columns)({ name: 'a', hits: 1, more: true })).toEqual({ seen_name: 'a', seen_hits: 1 });
});
