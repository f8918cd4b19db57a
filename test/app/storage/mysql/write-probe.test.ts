/** Tests when the health check writes to MySQL, and when it fails. */

import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { MysqlError } from '../../../../app/storage/mysql/errors.ts';
import { createWriteProbe, type WriteProbe } from '../../../../app/storage/mysql/write-probe.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';

const mysqlError = (errno: number) => new MysqlError(Object.assign(new Error('failed'), { errno, sqlState: 'HY000' }));

let monotonicMs: number;
let writes: ('small' | 'large')[];
let respond: () => Promise<void>;
let probe: WriteProbe;

beforeEach(() => {
  monotonicMs = 0;
  writes = [];
  respond = async () => undefined;
  jest.spyOn(performance, 'now').mockImplementation(() => monotonicMs);
  probe = createWriteProbe(({ isLarge }) => {
    writes.push(isLarge ? 'large' : 'small');
    return respond();
  });
});
afterEach(() => void jest.restoreAllMocks());

test('any number of checks cause one small write in 10 seconds', async () => {
  for (; monotonicMs < 30_000; monotonicMs += 100) await Promise.all([probe.check(), probe.check()]);
  expect(writes).toEqual(['small', 'small', 'small']);
});

test('after a failure, the check fails until a large write succeeds, and tries one in 2 seconds', async () => {
  respond = () => Promise.reject(mysqlError(1290));
  for (; monotonicMs < 6000; monotonicMs += 100) await expect(probe.check()).rejects.toThrow('read_only = OFF');
  respond = async () => undefined;
  await probe.check();
  monotonicMs += 10_000;
  await probe.check();
  expect(writes).toEqual(['small', 'large', 'large', 'large', 'small']);
});

test("a user's lock conflict causes a large write but no failure, and other errors cause neither", async () => {
  await probe.check();
  monotonicMs += 2000;
  probe.noteFailure(new Error('over quota'));
  await probe.check();
  expect(writes).toEqual(['small']);
  probe.noteFailure(mysqlError(1205));
  await probe.check();
  expect(writes).toEqual(['small', 'large']);
});

test('a full table fails the check for a minute, even if a test write would succeed', async () => {
  probe.noteFailure(new StoreUnavailable('a SQL store operation failed', { cause: mysqlError(1114) }));
  monotonicMs += 59_999;
  await expect(probe.check()).rejects.toThrow('Its disk is full');
  monotonicMs += 1;
  await probe.check();
});

test('a commit that hangs fails the check with the fix, and is not repeated', () =>
  withFakeTimers(async (advance) => {
    respond = () => new Promise(() => undefined);
    for (let round = 0; round < 3; round += 1) {
      const failing = expect(probe.check()).rejects.toThrow('binary logs are not full');
      monotonicMs += 4000;
      await advance(4000);
      await failing;
    }
    expect(writes).toEqual(['small']);
  }));
