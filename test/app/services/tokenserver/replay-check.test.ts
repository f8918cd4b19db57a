/** Tests when failed token requests make the heartbeat fail. */

import { beforeEach, expect, test } from '@jest/globals';
import { createReplayCheck, type ReplayCheck } from '../../../../app/services/tokenserver/replay-check.ts';
import { type TokenErrorCode, TokenRefused } from '../../../../app/services/tokenserver/token-errors.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

let replay: ReplayCheck;
let errors: Record<string, TokenErrorCode>;
beforeEach(() => {
  replay = createReplayCheck();
  errors = {};
});

const request = (user: string) =>
  replay
    .watch(async () => (errors[user] ? Promise.reject(new TokenRefused(errors[user])) : user))
    .catch(() => undefined);
const isHealthy = () =>
  replay.check().then(
    () => true,
    () => false,
  );

test('fails while requests fail, and recovers without a new request', async () => {
  errors = { ana: 'UNAVAILABLE' };
  await request('ana');
  expect([await isHealthy(), await isHealthy()]).toEqual([false, false]);
  errors = {};
  expect(await isHealthy()).toBe(true);
});

test("one user's failure counts only if the user before them fails too", async () => {
  await request('bob');
  errors = { ana: 'UNAVAILABLE' };
  await request('ana');
  expect(await isHealthy()).toBe(true);
  for (const bob of ['UNAVAILABLE', 'NEW_USERS_DISABLED'] as const) {
    errors = { ana: 'UNAVAILABLE', bob };
    expect(await isHealthy()).toBe(false);
  }
});

test("a user who exceeds the store's limit does not count", async () => {
  await replay.watch(() => Promise.reject(new StoreUnavailable('too many confirmations'))).catch(() => undefined);
  expect(await isHealthy()).toBe(true);
});

test.each(['NEW_USERS_DISABLED', 'STALE_CLIENT_STATE', 'NO_CAPACITY'] as const)('%s does not count', async (code) => {
  errors = { ana: code };
  await request('ana');
  expect(await isHealthy()).toBe(true);
});
