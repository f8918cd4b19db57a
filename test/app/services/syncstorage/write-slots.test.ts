/** Tests when a MySQL write that met a lock joins the queue of lock waiters. */

import { expect, test } from '@jest/globals';
import { createWriteSlots } from '../../../../app/services/syncstorage/mysql/write-slots.ts';
import { ERRNO, MysqlError } from '../../../../app/storage/mysql/errors.ts';

const LIMITS = { MYSQL_CONNECTIONS_MAX: 3, MYSQL_WAITING_MAX: 0, MYSQL_REQUEST_MS_MAX: 60_000 };
const errorOf = (errno: number) => new MysqlError(Object.assign(new Error('locked'), { errno, sqlState: 'HY000' }));

test('a briefly locked write succeeds while the queue of lock waiters is full', async () => {
  const slots = createWriteSlots(LIMITS);
  const waiting = Promise.withResolvers<void>();
  const unlocked = Promise.withResolvers<void>();
  const longWrite = slots.retryWhileLocked(async (mayWait) => {
    if (!mayWait) throw errorOf(ERRNO.lockNowait);
    waiting.resolve();
    await unlocked.promise;
  });
  await waiting.promise;
  let attempts = 0;
  await slots.retryWhileLocked(async () => {
    attempts += 1;
    if (attempts < 3) throw errorOf(ERRNO.lockNowait);
  });
  expect(attempts).toBe(3);
  unlocked.resolve();
  await longWrite;
});

test.each([
  ['lockNowait', [false, false, false, true]],
  ['lockWaitTimeout', [false, true]],
] as const)('after %s, the attempts may wait: %j', async (name, expected) => {
  const attempts: boolean[] = [];
  await createWriteSlots(LIMITS).retryWhileLocked(async (mayWait) => {
    attempts.push(mayWait);
    if (!mayWait) throw errorOf(ERRNO[name]);
  });
  expect(attempts).toEqual(expected);
});
