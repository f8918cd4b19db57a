/** Tests the conversion of agents' frames into OpenSearch documents. */

import { describe, expect, test } from '@jest/globals';
import { toLogDocument } from '../../../../app/services/log-router/documents.ts';

const ARRIVED_AT = Date.parse('2026-12-23T08:00:00.000Z');
const ORIGIN = { machine: 'i-0123', role: 'ring-node', region: 'us-east-1', release: 'abcdef012345' };
const FILE = 'ring-node/20261222T101500123Z-4711.log';

const read = (frame: object | string, arrivedAt = ARRIVED_AT) =>
  toLogDocument({ frame: Buffer.from(typeof frame === 'string' ? frame : JSON.stringify(frame)), arrivedAt });

test("a JSON line keeps its fields, id and time, and gets the agent's origin fields", () => {
  const line = { level: 30, time: '2026-12-22T11:00:00.000Z', id: 'a1-7', msg: 'listening', port: 443, role: 'forged' };
  expect(read({ ...ORIGIN, file: FILE, offset: 12, line: JSON.stringify(line) })).toEqual({
    id: 'a1-7',
    writtenAt: Date.parse('2026-12-22T11:00:00.000Z'),
    members: { ...line, ...ORIGIN, file: FILE, offset: 12 },
  });
});

test('time and level are parsed from a Cassandra log line', () => {
  const line = '2026-12-22T11:00:00.123Z WARN [main] StorageService - Not starting gossip | at x';
  expect(read({ ...ORIGIN, file: FILE, offset: 0, line }).members).toMatchObject({
    time: '2026-12-22T11:00:00.123Z',
    level: 40,
    msg: '[main] StorageService - Not starting gossip | at x',
  });
});

test("a journal entry gets the journal's timestamp and severity", () => {
  const journal = { file: 'journal', unit: 'ssh.service', boot: 'b0', at: '1797937200123456', severity: 3 };
  expect(read({ ...ORIGIN, ...journal, line: 'Failed to start' }).members).toMatchObject({
    time: new Date(1_797_937_200_123).toISOString(),
    level: 50,
    msg: 'Failed to start',
    unit: 'ssh.service',
  });
});

test('journal entries with the same id field get distinct document ids', () => {
  const journal = { ...ORIGIN, file: 'journal', unit: 'other.service', boot: 'b0', line: '{"id":"1"}' };
  const [first, second] = [1, 2].map((at) => read({ ...journal, at: 1_797_937_200_123_000 + at }));
  expect(first?.id).not.toBe(second?.id);
  expect(first?.members).toMatchObject({ id: first?.id });
});

test("a text line without a timestamp gets its segment's start time", () =>
  expect(read({ ...ORIGIN, file: FILE, offset: 5, line: 'Killed' }).members).toMatchObject({
    time: '2026-12-22T10:15:00.123Z',
    msg: 'Killed',
  }));

describe('a derived id', () => {
  const sent = { ...ORIGIN, file: FILE, offset: 5, line: 'Killed' };
  const idOf = (...parameters: Parameters<typeof read>) => read(...parameters).id;

  test('is the same when the line is sent again on the next day', () => {
    expect(idOf(sent, ARRIVED_AT + 86_400_000)).toBe(idOf(sent));
    expect(read(sent, ARRIVED_AT + 86_400_000).writtenAt).toBe(read(sent).writtenAt);
  });

  test.each([{ offset: 6 }, { machine: 'i-0124' }, { file: 'other' }, { line: 'killed' }])(
    'changes with %j',
    (change) => expect(idOf({ ...sent, ...change })).not.toBe(idOf(sent)),
  );
});

test.each(['no envelope', '{"half":', '[1]', '{"machine":"i-0123"}'])('%j is kept as text', (text) => {
  expect(read(text).members).toMatchObject({ msg: text, time: '2026-12-23T08:00:00.000Z' });
  expect(read(text).id).not.toBe(read(text, ARRIVED_AT + 1).id);
});

test.each(['soon', '1999-01-01', '+275760-09-13', null])(
  "a line with the invalid time %j gets its segment's start time",
  (time) => {
    const line = JSON.stringify({ time, msg: 'x' });
    expect(read({ ...ORIGIN, file: FILE, offset: 0, line }).members).toMatchObject({
      time: '2026-12-22T10:15:00.123Z',
    });
  },
);
