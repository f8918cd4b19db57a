/** Tests the templates of environments with Aurora, and what the guard, the review and the other tools make of them. */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { deployPolicy, deployPolicyFiles } from '../../../cli/account-setup/deploy-policy.ts';
import { priceEnvironment } from '../../../cli/cost/price-environment.ts';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { isBlocking } from '../../../cli/guard/refusal.ts';
import { type AssembledStack, resourcesOf } from '../../../cli/topology/assembly.ts';
import { readTopology } from '../../../cli/topology/model.ts';
import { matrixRows } from '../../../tools/docs/flow-matrix-page.ts';
import { RDS_HANDLERS } from '../../../tools/trial/handlers/rds.ts';
import { NO_SOURCES, ONE_FILE, reviewText, sectionsOf } from '../../cli/review/support/review-text.ts';
import { expectSoundPlan } from '../../cli/review/support/sound-plan.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { stackNamed } from '../../support/topology/assembly.ts';
import { changedStacks, resourceIn } from '../../support/topology/changed.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

type Stacks = readonly AssembledStack[];

const SHAPE = 'prod.shape.twoRegions';
const { witness } = mysqltest.shape.twoRegions;
const { maintenanceWindow, ...mysql } = mysqltest.shape.twoRegions.mysql;
/** test/lib/stacks/sync.test.ts covers the Sync database. */
const withoutSync = { [`${SHAPE}.sync`]: undefined };
const declared = { ...withoutSync, [`${SHAPE}.mysql`]: mysql };
const serving = { ...declared, [`${SHAPE}.store`]: 'mysql' };
const alone = {
  ...serving,
  [`${SHAPE}.witness`]: witness,
  'prod.regions[2]': undefined,
  'prod.regions[0].ringNodes': [],
  'prod.regions[1].ringNodes': [],
};
/** Prod at each stage of its move. */
const CASSANDRA = stacksAfter(withoutSync, 'prod');
const DECLARED = stacksAfter(declared, 'prod');
const SERVING = stacksAfter(serving, 'prod');
const MYSQL = stacksAfter(alone, 'prod');
const ONE_REGION = stacksAfter(
  {
    mysqltest: structuredClone(mysqltest),
    'mysqltest.regions[1]': undefined,
    'mysqltest.shape.twoRegions.sync': undefined,
  },
  'mysqltest',
);

const settingsOf = (stacks: Stacks, wanted: string) =>
  readTopology(stacks).machines.find(({ role, stack }) => role === wanted && stack.region === 'us-east-1')?.userData
    .files[wanted] ?? {};
const blocked = (before: Stacks, after: Stacks) => [
  ...new Set(
    compareStacks({ before, after })
      .refusals.filter(isBlocking)
      .map(({ what }) => what),
  ),
];
const commands = (...parameters: Parameters<typeof reviewText>) =>
  (sectionsOf(reviewText(...parameters))['How to deploy it'] ?? []).filter((line) =>
    /^(npx picl-idp (?!doctor|synth)|npx cdk deploy|aws iam|aws rds remove|aws cloudformation delete)/.test(line),
  );

describe('the templates', () => {
  test('encrypt, protect and retain both clusters, and only the first reads the password', () => {
    const clusters = resourcesOf(MYSQL, 'AWS::RDS::DBCluster').map(({ resource }) => resource);
    const Properties = {
      GlobalClusterIdentifier: 'picl-idp-prod',
      StorageEncrypted: true,
      DeletionProtection: true,
      BackupRetentionPeriod: 35,
      DeleteAutomatedBackups: false,
    };
    expect(clusters).toMatchObject([0, 1].map(() => ({ DeletionPolicy: 'RetainExceptOnCreate', Properties })));
    expect(clusters.map((cluster) => JSON.stringify(cluster).includes('{{resolve:secretsmanager:'))).toEqual([
      true,
      false,
    ]);
    expect(stackNamed('prod-us-west-2-mysql', MYSQL).dependencies).toContain('prod-us-east-1-mysql');
  });

  test('leave no final snapshot of a disposable environment, and delete its database every night', () => {
    expect(resourcesOf(ONE_REGION, 'AWS::RDS::DBCluster')).toMatchObject([
      { resource: { DeletionPolicy: 'Delete', Properties: { DeletionProtection: false } } },
    ]);
    expect(JSON.stringify(stackNamed('mysqltest-us-east-1-lifetime', ONE_REGION).template)).toContain(
      'deletes mysqltest-us-east-1-mysql',
    );
  });

  test('let commands cross regions, but not SQL', () =>
    expect(
      matrixRows(readTopology(MYSQL))
        .filter(({ from, to }) => /MySQL|Cassandra/.test(from + to) || to === 'dbwriter load balancer')
        .map(({ from, to, where }) => `${from} -> ${to}: ${where}`)
        .sort(),
    ).toEqual([
      'dbwriter instances -> MySQL instances: us-east-1, us-west-2',
      'tokenserver instances -> MySQL instances: us-east-1, us-west-2',
      'tokenserver instances -> dbwriter load balancer: us-east-1, us-west-2; between all regions',
      'webhead instances -> MySQL instances: us-east-1, us-west-2',
      'webhead instances -> dbwriter load balancer: us-east-1, us-west-2; between all regions',
    ]));

  test('make readers wait for both instances, and name the other region only if there is one', () => {
    expect(settingsOf(MYSQL, 'webhead')).toMatchObject({
      WEBHEAD_MYSQL_URL: expect.stringContaining('ReadEndpointAddress'),
      WEBHEAD_MYSQL_REPLICA_URLS: expect.stringMatching(/Instance1.*,.*Instance2/),
      WEBHEAD_REMOTE_DBWRITER_HOST: 'us-west-2.dbwriter.idp.example.org',
    });
    expect(settingsOf(MYSQL, 'dbwriter')['DBWRITER_MYSQL_URL']).toMatch(/AuroraCluster[0-9A-F]+EndpointAddress/);
    expect(settingsOf(ONE_REGION, 'webhead')).not.toHaveProperty('WEBHEAD_REMOTE_DBWRITER_URL');
  });

  test("have exactly the alarms of the runbook's MySQL entries", () => {
    const titles = resourcesOf(MYSQL, 'AWS::CloudWatch::Alarm').map(
      ({ resource }) => String(resource.Properties?.['AlarmName']).split(' / ')[1] ?? '',
    );
    expect(new Set(titles.filter((title) => /^(MySQL|Cassandra)/.test(title)))).toEqual(
      new Set(readFileSync('docs/runbook.md', 'utf8').match(/(?<=^## )MySQL .*/gm)),
    );
  });

  test('patch the secondary cluster just before the primary, and replace nothing for a new window', () => {
    const after = stacksAfter({ ...alone, [`${SHAPE}.mysql`]: { ...mysql, maintenanceWindow } }, 'prod');
    const valuesOf = (stacks: Stacks, type: string, property = 'PreferredMaintenanceWindow') =>
      resourcesOf(stacks, `AWS::RDS::${type}`).map(({ resource }) => resource.Properties?.[property]);
    expect(valuesOf(MYSQL, 'DBCluster')).toEqual([undefined, undefined]);
    expect(valuesOf(after, 'DBCluster')).toEqual(['sun:06:30-sun:07:00', 'sun:06:00-sun:06:30']);
    expect(valuesOf(after, 'DBCluster', 'PreferredBackupWindow')).toEqual(['05:00-05:30', '05:00-05:30']);
    expect(valuesOf(after, 'DBInstance').slice(0, 2)).toEqual(['sun:07:00-sun:07:30', 'sun:07:30-sun:08:00']);
    expect(blocked(MYSQL, after)).toEqual([]);
    expect(reviewText(MYSQL, after)).not.toContain('be replaced');
  });

  test('have a price for everything', () => expect(priceEnvironment(MYSQL).unknown).toEqual([]));
});

test('only an account with Aurora gets a deploy policy that reads a secret, and only that one', () => {
  expect(deployPolicyFiles([...CASSANDRA, ...ONE_REGION])).toEqual({
    ...deployPolicyFiles(CASSANDRA),
    'docs/deploy-policy-mysql.json': expect.stringContaining('rds:*'),
  });
  expect(
    deployPolicy(MYSQL).Statement.filter(({ Action }) => Action.includes('secretsmanager:GetSecretValue')),
  ).toMatchObject([
    {
      Effect: 'Deny',
      NotResource: ['arn:aws:secretsmanager:us-east-1:333333333333:secret:picl-idp/prod/mysql-role/operator-??????'],
    },
  ]);
});

describe('the guard', () => {
  test.each([
    [
      'DBCluster',
      'GlobalClusterIdentifier',
      'other',
      'changes its GlobalClusterIdentifier from picl-idp-prod to other',
    ],
    ['DBCluster', 'KmsKeyId', 'other', 'changes its KmsKeyId from another resource to other'],
    ['GlobalCluster', 'SourceDBClusterIdentifier', 'other', 'changes its SourceDBClusterIdentifier from none to other'],
    [
      'DBCluster',
      'EngineVersion',
      '8.4.mysql_aurora.8.4.6',
      'changes its engine from 8.4.mysql_aurora.8.4.7 to 8.4.mysql_aurora.8.4.6',
    ],
    [
      'GlobalCluster',
      'EngineVersion',
      '8.4.mysql_aurora.8.4.10',
      'changes its engine from 8.4.mysql_aurora.8.4.7 to 8.4.mysql_aurora.8.4.10',
    ],
  ])('refuses a %s with another %s', (type, property, value, what) => {
    const after = changedStacks(MYSQL, 'prod-us-east-1-mysql', (template) => {
      resourceIn(template, `AWS::RDS::${type}`, '').Properties[property] = value;
    });
    expect(blocked(MYSQL, after)).toContain(what);
  });

  test('allows a move in three changes, but no shortcut', () => {
    expect([blocked(CASSANDRA, DECLARED), blocked(DECLARED, SERVING), blocked(SERVING, MYSQL)]).toEqual([[], [], []]);
    const what = 'changes its store from cassandra to mysql while a store is added or removed';
    expect([blocked(CASSANDRA, SERVING), blocked(DECLARED, MYSQL)]).toEqual([[what], [what]]);
  });
});

describe('the review', () => {
  test('prepares the policy and the secrets before MySQL is deployed, and initializes it afterwards', () =>
    expect(commands(CASSANDRA, DECLARED)).toEqual([
      'npx picl-idp deploy-policy --upload prod',
      'npx cdk deploy --exclusively prod-us-east-1-secrets',
      'npx picl-idp keys init prod',
      'npx cdk deploy --exclusively prod-us-east-1-network prod-us-west-2-network prod-us-east-1-peering prod-us-west-2-peering',
      'npx cdk deploy --exclusively prod-us-east-1-mysql prod-us-east-1-services prod-us-east-1-monitoring',
      'npx picl-idp smoke-test prod --region us-east-1',
      'npx cdk deploy --exclusively prod-us-west-2-mysql prod-us-west-2-services prod-us-west-2-monitoring',
      'npx picl-idp smoke-test prod --region us-west-2',
      'npx picl-idp cluster init prod --store mysql',
    ]));

  test('deploys another store between the copy and its opening', () => {
    const move = 'npx picl-idp store move --from env:prod/cassandra --to env:prod/mysql';
    expect(commands(DECLARED, SERVING)).toEqual([
      `${move} --no-open`,
      'npx cdk deploy --exclusively prod-us-east-1-services',
      'npx cdk deploy --exclusively prod-us-west-2-services',
      move,
      'npx picl-idp smoke-test prod --region us-east-1',
      'npx picl-idp smoke-test prod --region us-west-2',
    ]);
  });

  test('upgrades the replica first, and leaves the global cluster alone', () => {
    const newer = { ...mysql, engineVersion: '8.4.mysql_aurora.8.4.10', initialEngineVersion: mysql.engineVersion };
    const upgraded = stacksAfter({ ...alone, [`${SHAPE}.mysql`]: newer }, 'prod');
    expect(blocked(MYSQL, upgraded)).toEqual([]);
    expect(reviewText(MYSQL, upgraded)).toContain('if RDS refuses to upgrade an attached replica, see "Upgrade"');
    expect(commands(MYSQL, upgraded)).toEqual([
      'npx picl-idp region switchover us-east-1 --environment prod',
      'npx cdk deploy --exclusively prod-us-west-2-mysql',
      'npx cdk deploy --exclusively prod-us-east-1-mysql',
      'npx picl-idp smoke-test prod --region us-east-1',
      'npx picl-idp smoke-test prod --region us-west-2',
    ]);
  });

  test('moves the writer and detaches the retained cluster before it disconnects a removed region', () => {
    const { 'prod.regions[1].ringNodes': _nodes, ...changes } = alone;
    const shrunk = stacksAfter({ ...changes, 'prod.regions[1]': undefined }, 'prod');
    const deletion = 'aws cloudformation delete-stack --region us-west-2 --stack-name prod-us-west-2';
    const steps = commands(MYSQL, shrunk);
    expect(steps.slice(0, 5)).toEqual([
      'npx picl-idp region switchover us-east-1 --environment prod',
      `${deletion}-edge`,
      `${deletion}-monitoring`,
      `${deletion}-services`,
      expect.stringMatching(/^aws rds remove-from-global-cluster --region us-west-2 /),
    ]);
    expect(steps).toContain(`${deletion}-mysql`);
    expectSoundPlan(MYSQL, shrunk);
    expectSoundPlan(shrunk, MYSQL);
  });

  test('removes MySQL after all smoke tests, and its replica first', () =>
    expect(
      commands(DECLARED, CASSANDRA).filter((line) => /picl-idp (region|smoke-test)|delete-stack/.test(line)),
    ).toEqual([
      'npx picl-idp region switchover us-east-1 --environment prod',
      'npx picl-idp smoke-test prod --region us-east-1',
      'npx picl-idp smoke-test prod --region us-west-2',
      'aws cloudformation delete-stack --region us-west-2 --stack-name prod-us-west-2-mysql',
      'aws cloudformation delete-stack --region us-east-1 --stack-name prod-us-east-1-mysql',
    ]));

  test('deploys each stack after what it needs when a store is added or removed', () => {
    expectSoundPlan(CASSANDRA, DECLARED);
    expectSoundPlan(DECLARED, CASSANDRA);
    expectSoundPlan(SERVING, MYSQL);
    expectSoundPlan(MYSQL, SERVING);
  });

  test('plans no migration for a new budget, in whatever order the base lists its stacks', () => {
    const after = JSON.parse(JSON.stringify(MYSQL).replace(/"Amount":\d+/, '"Amount":4321'));
    expect(commands(MYSQL.toReversed(), after)).toEqual(['npx cdk deploy --exclusively prod-us-east-1-monitoring']);
  });

  test('migrates MySQL before new code runs', () =>
    expect(commands(ONE_REGION, ONE_REGION, { ...NO_SOURCES, programs: ONE_FILE })).toEqual([
      'npx cdk deploy --exclusively mysqltest-us-east-1-images',
      'npx picl-idp cluster migrate mysqltest --store mysql',
      'npx cdk deploy --exclusively mysqltest-us-east-1-logs mysqltest-us-east-1-services mysqltest-us-east-1-generators',
      'npx picl-idp smoke-test mysqltest --region us-east-1',
    ]));
});

test('every RDS resource type has a handler in the trial, and every handler is used', () => {
  const types = resourcesOf(MYSQL).map(({ resource }) => resource.Type);
  expect(new Set(types.filter((type) => type.startsWith('AWS::RDS::')))).toEqual(new Set(Object.keys(RDS_HANDLERS)));
});
