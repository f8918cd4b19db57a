/** Tests how `info/collections` waits for another device's first sync. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { OPERATOR_VALID_AT } from '../../../../../app/domain/assignments/token-payload.ts';
import { until } from '../../../../../tools/waiting.ts';
import { type OpenService, type ProtocolService, START } from '../support/storage-service.ts';

const INFO = '/info/collections';
const META = '/storage/meta/global';
const UNFINISHED = { body: { payload: '{"syncID":"a"}' } };
const FINISHED = { body: { payload: '{"syncID":"a","engines":{"passwords":{}}}' } };
const RECORD = { body: { payload: 'first' } };

export function leaseWaitCases(open: OpenService): void {
  let service: ProtocolService;
  let pauses: number;
  /** Runs in each pause between two polls. */
  let duringPause: () => Promise<unknown>;
  const token = (salt: string, uid = 7, claims = {}) => service.user(uid, { salt, valid_at: START, ...claims });
  const secondsPassed = () => (service.clock.ms - START) / 1000;

  beforeEach(async () => {
    pauses = 0;
    duringPause = async () => {
      service.clock.ms += 1000;
    };
    const sleep = () => {
      pauses += 1;
      return duringPause();
    };
    service = await open({ waitClock: { now: () => service.clock.ms, sleep } });
    await token('first')('PUT', META, UNFINISHED);
  });
  afterEach(() => service.close());

  test('the holder continues meanwhile, and the response has the collections from after the wait', async () => {
    const writes = [
      () => token('first')('PUT', '/storage/crypto/keys', RECORD),
      () => token('first')('PUT', '/storage/passwords/a', RECORD),
      () => token('first')('PUT', META, FINISHED),
    ];
    duringPause = async () => writes.shift()?.();
    const { json } = await token('second')('GET', INFO);
    expect([Object.keys(Object(json)), pauses]).toEqual([['crypto', 'meta', 'passwords'], 3]);
    expect((await token('second')('GET', META)).status).toBe(200);
  });

  test('meta/global never waits, because Firefox would then wipe the upload whose keys it has not seen', async () => {
    duringPause = () => token('first')('PUT', META, FINISHED);
    expect([(await token('second')('GET', META)).status, pauses]).toEqual([503, 0]);
  });

  test.each([
    ['the holder', 'first', 7, {}],
    ['another user', 'second', 8, {}],
    ['the operator', 'second', 7, { valid_at: OPERATOR_VALID_AT }],
    ["the password history's page", 'second', 7, { password_history_at: START }],
  ])('%s does not wait', async (_name, salt, uid, claims) => {
    expect([(await token(salt, uid, claims)('GET', INFO)).status, pauses]).toEqual([200, 0]);
  });

  test('a Firefox that restarts at once outlasts its own lease', async () => {
    const restarted = token('restarted');
    expect([(await restarted('GET', INFO)).status, secondsPassed()]).toEqual([200, 50]);
    expect((await restarted('GET', META)).status).toBe(404);
  });

  test('a slow upload keeps the lease, and the wait ends after 50 s', async () => {
    duringPause = async () => {
      service.clock.ms += 1000;
      if (pauses === 49) await token('first')('PUT', '/storage/passwords/a', RECORD);
    };
    const { json } = await token('second')('GET', INFO);
    expect([Object.keys(Object(json)), secondsPassed()]).toEqual([['meta', 'passwords'], 50]);
    expect((await token('second')('GET', META)).status).toBe(503);
    expect((await token('first')('PUT', META, FINISHED)).status).toBe(200);
  });

  test('a token that is revoked during the wait gets 401', async () => {
    duringPause = () => service.admin.revokeTokens(7, START + 1);
    expect((await token('second')('GET', INFO)).status).toBe(401);
  });

  test('a shutdown ends the wait with 503', async () => {
    duringPause = () => service.app.drainAndClose();
    expect(await token('second')('GET', INFO)).toMatchObject({ status: 503, headers: { 'retry-after': '10' } });
    expect(pauses).toBe(1);
  });

  test('4 requests of a user and 64 in all can wait, and they hold up no others', async () => {
    const resume = Promise.withResolvers<void>();
    duringPause = () => resume.promise;
    const waiting: Promise<{ status: number }>[] = [];
    const uids = Array.from({ length: 17 }, (_, index) => 100 + index);
    for (const uid of uids) await token('first', uid)('PUT', META, UNFINISHED);
    for (const uid of uids.slice(1)) {
      for (let count = 0; count < 4; count += 1) waiting.push(token('second', uid)('GET', INFO));
      await until('the requests to wait', async () => pauses === waiting.length, { intervalMs: 1 });
      expect((await token('second', uid)('GET', INFO)).status).toBe(200);
    }
    expect([(await token('second', 100)('GET', INFO)).status, pauses]).toEqual([200, 64]);

    for (const uid of uids) await token('first', uid)('PUT', META, FINISHED);
    resume.resolve();
    expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual(Array(64).fill(200));
    duringPause = () => token('first')('PUT', META, FINISHED);
    expect([(await token('second')('GET', INFO)).status, pauses]).toEqual([200, 65]);
  });
}
