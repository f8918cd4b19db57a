/** Tests the requests that move Aurora's writer and the check of patch levels, against a scripted RDS. */

import { beforeEach, expect, jest, test } from '@jest/globals';
import type { GlobalDatabase } from '../../../cli/aws/rds.ts';
import { withKind } from '../../../regions/schema.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';

const EAST = 'us-east-1';
const WEST = 'us-west-2';
const environment = withKind(mysqltest);
const IDLE: GlobalDatabase = {
  resourceId: 'id',
  status: 'available',
  regions: [EAST, WEST],
  writerRegion: EAST,
  moving: undefined,
};
const MOVED = { ...IDLE, writerRegion: WEST };
const movingWest = (mayLoseData: boolean, isCancelling = false) => ({
  ...IDLE,
  status: 'modifying',
  moving: { to: WEST, mayLoseData, isCancelling },
});
const SWITCHING = movingWest(false);
const FAILING_OVER = movingWest(true);

/** The states that RDS reports, in order. `request` stands for a request, which RDS accepts only at that point. */
let script: (GlobalDatabase | 'request')[];
let current: GlobalDatabase;
let versions: Record<string, string>;

jest.doMock('../../../cli/aws/rds.ts', () => ({
  readGlobalDatabase: async () => {
    if (typeof script[0] === 'object') current = script.shift() as GlobalDatabase;
    return current;
  },
  readCluster: async (region: string) => ({ DBClusterArn: region, EngineVersion: versions[region] }),
  callRds: async (_region: string, what: string) => {
    if (what.startsWith('start') && script.shift() !== 'request') throw new Error('InvalidGlobalClusterStateFault');
    return {};
  },
  waitForRds: async (_options: unknown, check: () => Promise<string | undefined>) => {
    for (let polls = 0; (await check()) !== undefined; polls++) if (polls === 20) throw new Error('timed out');
  },
}));
beforeEach(() => {
  versions = { [EAST]: '8.4.7', [WEST]: '8.4.7' };
});

async function failOver(states: typeof script): Promise<void> {
  script = states;
  const { createRdsMoves } = await import('../../../cli/mysql/region/aurora-moves.ts');
  const access = { environment, database: IDLE, cluster: async () => ({}) };
  await createRdsMoves(access, WEST, () => undefined).moveWriter(EAST, true);
}

test.each<[string, typeof script]>([
  [
    'is requested once a stalled switchover has ended',
    [SWITCHING, SWITCHING, movingWest(false, true), IDLE, 'request', FAILING_OVER, MOVED],
  ],
  ['is requested again once an earlier one is cancelled', [movingWest(true, true), IDLE, 'request', MOVED]],
  ['is not requested if a switchover moves the writer', [SWITCHING, SWITCHING, MOVED]],
  ['is not requested again by a rerun', [FAILING_OVER, FAILING_OVER, MOVED]],
  ['is awaited even if RDS reports it late', [IDLE, 'request', IDLE, IDLE, FAILING_OVER, MOVED]],
])('a failover %s', async (_name, states) => {
  await failOver(states);
  expect(script).toEqual([]);
});

test.each<[typeof script, string]>([
  [[IDLE], 'InvalidGlobalClusterStateFault'],
  [[IDLE, 'request', FAILING_OVER, movingWest(true, true)], 'RDS cancelled'],
  [[IDLE, 'request', FAILING_OVER, IDLE], 'RDS cancelled'],
  [[SWITCHING], 'timed out'],
])('failed failover %# suggests a detach', (states, cause) =>
  expect(failOver(states)).rejects.toMatchObject({
    message: expect.stringContaining('add --detach'),
    cause: { message: expect.stringContaining(cause) },
  }),
);

test('doctor fails on different versions, and warns without a maintenance window', async () => {
  const { checkPatchLevels } = await import('../../../cli/doctor/aurora-patches.ts');
  const withoutWindow = structuredClone(environment);
  if (withoutWindow.kind === 'cluster') delete withoutWindow.shape.twoRegions.mysql?.maintenanceWindow;
  expect(await checkPatchLevels(environment, IDLE.regions)).toMatchObject({ verdict: 'ok' });
  expect(await checkPatchLevels(withoutWindow, IDLE.regions)).toMatchObject({
    verdict: 'warning',
    remedy: 'set mysql.maintenanceWindow in regions/',
  });
  versions[WEST] = '8.4.8';
  expect(await checkPatchLevels(environment, IDLE.regions)).toMatchObject({
    verdict: 'fault',
    detail: 'us-east-1 runs 8.4.7, and us-west-2 runs 8.4.8, so RDS refuses a failover',
  });
});
