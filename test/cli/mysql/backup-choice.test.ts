/** Tests which cluster and backup the commands choose after a detach, against a scripted RDS. */

import { beforeEach, expect, jest, test } from '@jest/globals';
import type { AuroraWriter } from '../../../cli/mysql/aurora/access.ts';
import { withKind } from '../../../regions/schema.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';

const EAST = 'us-east-1';
const WEST = 'us-west-2';
const environment = withKind(mysqltest);
const day = (number: number) => new Date(Date.UTC(2026, 11, number));
const clusterSince = (createdAt: Date) => ({
  ClusterCreateTime: createdAt,
  EarliestRestorableTime: createdAt,
  LatestRestorableTime: day(20),
});
/** The writer has moved back to a cluster that was rebuilt on day 10. */
const writer = { region: EAST, cluster: clusterSince(day(10)) } as AuroraWriter;
const RETAINED = {
  Status: 'retained',
  DBClusterIdentifier: 'picl-idp-mysqltest-us-east-1',
  DbClusterResourceId: 'abandoned',
  RestoreWindow: { EarliestTime: day(1), LatestTime: day(9) },
};

/** Undefined while the region is lost. */
let westCluster: object | undefined;

jest.doMock('../../../cli/aws/rds.ts', () => ({
  readGlobalDatabase: async () => ({ resourceId: 'id', regions: [EAST], writerRegion: EAST }),
  readCluster: async () => westCluster ?? Promise.reject(new Error('RegionLost')),
  callRds: async (_region: string, purpose: string) =>
    purpose === 'list retained backups'
      ? [{ ...RETAINED, DBClusterIdentifier: 'another-cluster', DbClusterResourceId: 'foreign' }, RETAINED]
      : { DBClusterSnapshots: [{ Status: 'available', ClusterCreateTime: day(3) }] },
}));
beforeEach(() => {
  westCluster = clusterSince(day(3));
});

test.each([
  [12, { kind: 'live', region: EAST, isOfEarlierCluster: false }],
  [8, { kind: 'live', region: WEST, isOfEarlierCluster: false }],
  [2, { kind: 'retained', region: EAST, isOfEarlierCluster: true }],
])('day %d is restored from %j', async (number, expected) => {
  const { findPointInTime } = await import('../../../cli/mysql/restore/backups.ts');
  const backup = await findPointInTime({ environment, writer }, Number(day(number)), async () => false);
  expect(backup).toMatchObject(expected);
});

test('a snapshot is of a lost database only if all current clusters are newer than its own', async () => {
  const { findSnapshot } = await import('../../../cli/mysql/restore/backups.ts');
  expect(await findSnapshot({ environment, writer }, 'nightly')).toMatchObject({ isOfEarlierCluster: false });
  westCluster = clusterSince(day(11));
  expect(await findSnapshot({ environment, writer }, 'nightly')).toMatchObject({ isOfEarlierCluster: true });
});

test('an unreachable region outside the global database may have the writer, unless it is declared lost', async () => {
  const { readDatabase } = await import('../../../cli/aws/detached-aurora.ts');
  westCluster = undefined;
  await expect(readDatabase(environment, EAST)).rejects.toThrow(`set PICL_IDP_LOST_REGION=${WEST}`);
  process.env['PICL_IDP_LOST_REGION'] = WEST;
  expect(await readDatabase(environment, EAST)).toMatchObject({ writerRegion: EAST });
  delete process.env['PICL_IDP_LOST_REGION'];
});
