/** Tests doctor's checks of Sync storage against moto, with a stub for offerings and quotas. */

import { RDS } from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { auroraOfferingsCheck } from '../../../cli/doctor/aurora.ts';
import { checkCaaRecords } from '../../../cli/doctor/caa.ts';
import { nameConflictsCheck } from '../../../cli/doctor/name-conflicts.ts';
import { quotasCheck } from '../../../cli/doctor/quotas.ts';
import { judgeNodes, syncCheck } from '../../../cli/doctor/sync.ts';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { isSyncStack } from '../../../cli/topology/stores.ts';
import { MOTO_START_TIMEOUT_MS, startMoto } from '../../../tools/moto/moto.ts';
import { startAwsApi } from '../../support/aws-api.ts';
import { ACCOUNT, examination, found, REGION } from '../../support/cli/checks.ts';
import { PROD } from '../../support/construct-stack.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const STACKS = stacksOf(sharedStacks(), 'prod');
const SYNCDB = STACKS.filter(({ layer }) => layer === 'syncdb');
const CLUSTER = 'picl-idp-prod-sync-us-east-1';
const cleanup = new AsyncDisposableStack();
let offeredZones = 'abcdef';

beforeAll(async () => {
  const moto = cleanup.adopt(await startMoto({ accountId: ACCOUNT }), (started) => started.stop());
  const aws = await startAwsApi(moto, {
    'servicequotas:GetServiceQuota': () => ({ Quota: { Value: 2 } }),
    'rds:DescribeOrderableDBInstanceOptions': () => ({
      OrderableDBInstanceOptions: {
        OrderableDBInstanceOption: {
          SupportsGlobalDatabases: false,
          AvailabilityZones: { AvailabilityZone: [...offeredZones].map((letter) => ({ Name: REGION + letter })) },
        },
      },
    }),
  });
  cleanup.defer(aws.stop);
  Object.assign(process.env, aws.env);
}, MOTO_START_TIMEOUT_MS);
afterAll(() => cleanup.disposeAsync());

test("the class must be offered in the cluster's zones, but not for global databases", async () => {
  expect(await found(syncCheck, STACKS)).toMatchObject([
    { subject: 'Sync database version and class us-east-1', verdict: 'ok' },
    { subject: 'Sync database cluster', detail: 'not deployed yet' },
  ]);
  offeredZones = 'f';
  expect(await found(auroraOfferingsCheck, STACKS)).toMatchObject([{ remedy: 'change sync.mysql in regions/' }]);
});

test('an existing cluster is checked for health, name conflicts and quotas, and is an orphan without sync', async () => {
  const rds = new RDS({ region: REGION });
  const cluster = { DBClusterIdentifier: CLUSTER, Engine: 'aurora-mysql' };
  const Tags = [{ Key: 'picl-idp:environment', Value: 'prod' }];
  await rds.createDBCluster({ ...cluster, Tags, MasterUsername: 'operator', MasterUserPassword: 'password' });
  await rds.createDBInstance({ ...cluster, DBInstanceIdentifier: `${CLUSTER}-1`, DBInstanceClass: 'db.r7g.large' });
  expect((await found(syncCheck, STACKS)).slice(1)).toMatchObject([
    { verdict: 'fault', detail: `${CLUSTER}-2 is missing` },
    { subject: 'Sync schema', verdict: 'cannot-tell' },
    { subject: 'Sync secrets', remedy: 'npx picl-idp keys init prod' },
    { subject: 'Sync node', verdict: 'cannot-tell' },
  ]);
  expect(await found(nameConflictsCheck, SYNCDB)).toMatchObject([{ detail: expect.stringContaining(CLUSTER) }]);
  expect((await found(quotasCheck, SYNCDB)).slice(-2)).toMatchObject([
    { verdict: 'ok', detail: 'needs up to 1, other resources use 0, the quota is 2' },
    { verdict: 'fault', detail: 'needs up to 2, other resources use 1, the quota is 2' },
  ]);
  const withoutSync = STACKS.filter((stack) => !isSyncStack(stack));
  expect(await found(syncCheck, withoutSync)).toMatchObject([
    { subject: 'orphaned Sync cluster us-east-1', verdict: 'fault' },
  ]);
});

test("a CAA record can block the node's certificate alone", async () => {
  const resolveCaa = async (name: string) => (name.startsWith('sync.') ? [{ critical: 0, issue: ';' }] : []);
  expect(await checkCaaRecords(examination(STACKS), resolveCaa)).toMatchObject([
    { subject: 'CAA sync.idp.example.org', verdict: 'fault' },
  ]);
});

const OWN = { node: 'https://us-east-1.sync.idp.example.org', load: 3, capacity: 9, closed: false, down: false };

test.each([
  ['has 3 users', [OWN]],
  ['sync init prod', []],
  ['--no-down', [{ ...OWN, down: true }]],
  ['--no-closed', [{ ...OWN, closed: true }]],
  ['--capacity', [{ ...OWN, load: 9 }]],
  [
    'has 9 users',
    [
      { ...OWN, load: 9 },
      { ...OWN, node: 'https://other.example.org' },
    ],
  ],
  ['drain https://us-west-2.', [OWN, { ...OWN, node: 'https://us-west-2.sync.idp.example.org' }]],
])('the node check says "%s"', (expected, nodes) => {
  const { detail, remedy } = judgeNodes(PROD, REGION, nodes);
  expect(remedy ?? detail).toContain(expected);
});
