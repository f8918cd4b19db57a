/** Tests how a caller chooses a region's dbwriters, and compares positions across epochs. */

import { afterEach, expect, test } from '@jest/globals';
import type { ServiceCaller } from '../../../../../app/platform/service-call/caller.ts';
import type { Position } from '../../../../../app/storage/mysql/replication/position.ts';
import { trackReplica } from '../../../../../app/storage/mysql/replication/replica.ts';
import { type CommandCaller, startRoutingCaller } from '../../../../../app/storage/mysql/replication/routing-caller.ts';
import { SILENT } from '../../../../support/store-fixture.ts';

const LOGIN = '/v1/commands/login';
let caller: CommandCaller | undefined;
afterEach(() => caller?.close());

const replicaAt = (position: Position, now = () => 0) =>
  trackReplica({ readPosition: async () => position, waitMs: 20, now, log: SILENT });

function dbwriters(epoch: number, statusCode: () => number = () => 200): ServiceCaller & { paths: string[] } {
  const position = { epoch, micros: 1 };
  const paths: string[] = [];
  return {
    paths,
    get: async () => ({ statusCode: 200, body: { epoch, position } }),
    call: async (path) => {
      paths.push(path);
      return { statusCode: statusCode(), body: { outcome: 'done', position } };
    },
    close: async () => undefined,
  };
}

async function route(epoch: number, ...regions: ServiceCaller[]) {
  caller = await startRoutingCaller(regions, {
    replica: replicaAt({ epoch, micros: 1 }),
    replicaName: 'replica',
    log: SILENT,
  });
  return caller;
}

test.each([
  [{ epoch: 2, micros: 50 }, true],
  [{ epoch: 2, micros: 49 }, false],
  [{ epoch: 1, micros: 99 }, false],
  [{ epoch: 3, micros: 99 }, false],
])('a replica at %j shows position 50 of epoch 2: %s', async (position, shows) => {
  expect(await replicaAt(position).waitFor({ epoch: 2, micros: 50 })).toBe(shows);
});

test('a replica that is behind serves reads only while the writer is silent', async () => {
  let now = 0;
  const replica = replicaAt({ epoch: 1, micros: 0 }, () => now);
  const state = () => [replica.isBehind(), replica.isStale(), replica.isHealthy()];
  await replica.waitFor({ epoch: 1, micros: 1 });
  expect(state()).toEqual([true, false, true]);
  await replica.waitFor({ epoch: 1, micros: 2 });
  expect(state()).toEqual([true, true, true]);
  await replica.waitFor({ epoch: 1, micros: 31_000_000 });
  expect(state()).toEqual([true, true, false]);
  now = 10_000;
  expect(state()).toEqual([true, false, true]);
});

test('the higher epoch wins if both regions claim the writer', async () => {
  const old = dbwriters(1);
  const current = dbwriters(2);
  expect(await (await route(2, old, current)).call(LOGIN, {})).toEqual({ statusCode: 200, body: 'done' });
  expect([old.paths, current.paths]).toEqual([[], [`${LOGIN}?epoch=2`]]);
});

test('an old writer gets no command even if no other responds', async () => {
  const old = dbwriters(1);
  await expect((await route(2, old)).call(LOGIN, {})).rejects.toThrow('no region has an active dbwriter');
  expect(old.paths).toEqual([]);
});

test('a command is sent again after a 421, but not after a failure', async () => {
  const statusCodes = [421];
  const region = dbwriters(1, () => {
    const statusCode = statusCodes.pop();
    if (statusCode === undefined) throw new Error('timed out');
    return statusCode;
  });
  await expect((await route(1, region)).call(LOGIN, {})).rejects.toThrow('timed out');
  expect(region.paths).toHaveLength(2);
});
