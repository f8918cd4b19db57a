/** Tests the row mapper and its CQL fragments. */

import { expect, test } from '@jest/globals';
import {
  allNullCondition,
  bigNumber,
  clearClause,
  createExpectedValuesReader,
  createPartialRowWriter,
  createRowReader,
  createRowWriter,
  flag,
  insertClause,
  json,
  number,
  numberOrNull,
  selectList,
  setClause,
  text,
  textOrNull,
  unchangedCondition,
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
  const written = createRowWriter(COLUMNS)(record);
  expect(written).toEqual({
    name: 'a',
    hits: 1,
    open: true,
    nickname: '',
    ended_at: 0,
    size: '18446744073709551616',
    details: '{"of":"x"}',
  });
  expect(createRowReader(COLUMNS)(written as Parameters<ReturnType<typeof createRowReader>>[0])).toEqual(record);
});

test('binds missing fields as undefined, because the driver requires every parameter', () => {
  const { name, nickname } = COLUMNS;
  const written = createPartialRowWriter({ name, nickname })({ nickname: null });
  expect(Object.entries(written)).toEqual([
    ['name', undefined],
    ['nickname', ''],
  ]);
});

test('generates a parameter per column, and a seen_ parameter for conditions', () => {
  const { name, count } = COLUMNS;
  const columns = { name, count };
  expect(
    [selectList, insertClause, setClause, clearClause, allNullCondition, unchangedCondition].map((made) =>
      made(columns),
    ),
  ).toEqual([
    'name, hits',
    '(name, hits) VALUES (:name, :hits)',
    'name = :name, hits = :hits',
    "name = '', hits = 0",
    'name = null AND hits = null',
    'name = :seen_name AND hits = :seen_hits',
  ]);
  expect(createExpectedValuesReader(columns)({ name: 'a', hits: 1, more: true })).toEqual({
    seen_name: 'a',
    seen_hits: 1,
  });
});
