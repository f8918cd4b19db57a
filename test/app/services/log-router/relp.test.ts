/** Tests RELP frame parsing and responses. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createFrameReader, FRAME_BYTES_MAX, responseTo } from '../../../../app/services/log-router/relp.ts';

const read = (...parts: string[]) => {
  const reader = createFrameReader();
  return parts
    .flatMap((part) => reader.read(Buffer.from(part)))
    .map(({ number, command, data }) => [number, command, data.toString()]);
};

test('parses consecutive frames with and without data', () =>
  expect(read('1 open 14 relp_version=0\n2 syslog 5 a\nb c\n3 close 0\n')).toEqual([
    ['1', 'open', 'relp_version=0'],
    ['2', 'syslog', 'a\nb c'],
    ['3', 'close', ''],
  ]));

test('parsing is independent of chunk boundaries', async () => {
  const all = '1 open 14 relp_version=0\n2 syslog 5 a\nb c\n3 syslog 0\n4 syslog 2 \n\n\n';
  const places = fc.array(fc.nat(all.length), { maxLength: 8 }).map((list) => [0, ...list.sort((a, b) => a - b)]);
  await fc.assert(
    fc.property(places, (starts) => {
      const pieces = starts.map((start, index) => all.slice(start, starts[index + 1]));
      expect(read(...pieces)).toEqual(read(all));
    }),
  );
});

test.each([
  ['GET / HTTP/1.1\r\n', 'a frame must begin with NUMBER COMMAND LENGTH'],
  ['x'.repeat(100), 'a frame must begin with NUMBER COMMAND LENGTH'],
  ['1 syslog 2 abc\n', 'a frame must end with a newline after 2 bytes'],
  [`1 syslog ${FRAME_BYTES_MAX + 1} a`, 'a frame may have at most 1048576 bytes, got 1048577'],
])('rejects %j', (text, message) => expect(() => read(text)).toThrow(message));

test("each response carries its command's transaction number", () => {
  expect(responseTo({ number: '2', command: 'syslog' })).toBe('2 rsp 6 200 OK\n');
  expect(responseTo({ number: '3', command: 'close' })).toBe('3 rsp 0\n');
  expect(responseTo({ number: '4', command: 'starttls' })).toBe('4 rsp 33 500 command starttls is not known\n');
  const opened = responseTo({ number: '1', command: 'open' });
  expect(opened).toMatch(/^1 rsp \d+ 200 OK\nrelp_version=0\n/);
  expect(read(opened)).toHaveLength(1);
});
