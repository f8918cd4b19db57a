/** Tests the limits on log lines that clients can cause. */

import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { createLogger, type Log } from '../../../app/platform/log/log.ts';
import { accountLog, limitedLog, summarizeSuppressedLines } from '../../../app/platform/log/log-limit.ts';
import { withFakeTimers } from '../../support/fake-timers.ts';

let lines: Record<string, unknown>[];
let log: Log;
let monotonicMs: number;

beforeEach(() => {
  lines = [];
  log = createLogger({ service: 'webhead', write: (line) => void lines.push(JSON.parse(line)) });
  monotonicMs = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => monotonicMs);
});
afterEach(() => void jest.restoreAllMocks());

function reject(uid: string, times = 1): void {
  for (let index = 0; index < times; index += 1) limitedLog(log, uid).warn({ uid }, 'rejected');
}

test('one key gets 10 lines, and then one a minute', () => {
  reject('a', 500);
  expect(lines).toHaveLength(10);
  monotonicMs += 180_000;
  reject('a', 500);
  expect(lines).toHaveLength(13);
});

test('a client that varies the key gets 100 lines, and then 10 a minute', () => {
  for (let index = 0; index < 5000; index += 1) reject(`first ${index}`);
  expect(lines).toHaveLength(100);
  monotonicMs += 60_000;
  for (let index = 0; index < 5000; index += 1) reject(`second ${index}`);
  expect(lines).toHaveLength(110);
});

test("clients that repeat their requests do not hide another client's first line", () => {
  for (let index = 0; index < 50; index += 1) reject(`noisy ${index}`, 100);
  expect(lines).toHaveLength(150);
  reject('newcomer');
  expect(lines.at(-1)).toMatchObject({ uid: 'newcomer' });
});

test('a flood hides no line of another message, level or logger', () => {
  for (let index = 0; index < 500; index += 1) reject(`${index}`, 2);
  lines = [];
  limitedLog(log).warn('another message');
  limitedLog(log).error('rejected');
  log = createLogger({ service: 'tokenserver', write: (line) => void lines.push(JSON.parse(line)) });
  reject('a');
  expect(lines).toMatchObject([{ msg: 'another message' }, { level: 50 }, { service: 'tokenserver' }]);
});

test('messages that vary share the limits of their kind', () => {
  for (let index = 0; index < 500; index += 1) limitedLog(log, `${index}`, 'rejected').warn(`rejected ${index}`);
  summarizeSuppressedLines(log);
  expect(lines).toHaveLength(101);
  expect(lines.at(-1)).toMatchObject({ reason: 'rejected', suppressedLines: 400 });
});

test('setting the system clock does not lift the limit', () => {
  reject('a', 10);
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000);
  reject('a');
  expect(lines).toHaveLength(10);
});

test('one summary a minute counts the suppressed lines, without the field that fires the alarm on lost lines', () =>
  withFakeTimers(async (advance) => {
    reject('a', 50);
    await advance(59_999);
    expect(lines).toHaveLength(10);
    await advance(1);
    reject('a', 5);
    await advance(60_000);
    await advance(60_000);
    summarizeSuppressedLines(log);
    const summary = { level: 40, msg: 'suppressed repeated log lines', reason: 'rejected' };
    expect(lines.slice(10)).toMatchObject([
      { ...summary, suppressedLines: 40 },
      { ...summary, suppressedLines: 5 },
    ]);
    expect(lines[10]).not.toHaveProperty('lostLines');
  }));

test('an account gets 60 lines of a kind, and any number of accounts get their first 50', () => {
  const request = (uid: string, times: number) => {
    for (let index = 0; index < times; index += 1) accountLog(log, uid, 'request').info({ uid }, 'request');
  };
  request('noisy', 500);
  expect(lines).toHaveLength(60);
  for (let index = 0; index < 20; index += 1) request(`user ${index}`, 50);
  expect(lines).toHaveLength(1060);
});
