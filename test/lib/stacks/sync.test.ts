/** Tests the stacks of Sync storage, and what `sync` changes in the other stacks. */

import { describe, expect, test } from '@jest/globals';
import { readSyncstorageConfig } from '../../../app/services/syncstorage/config.ts';
import { deployPolicy } from '../../../cli/account-setup/deploy-policy.ts';
import { type AssembledStack, keyOf, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { endpointName } from '../../../cli/topology/flows.ts';
import { readTopology } from '../../../cli/topology/model.ts';
import { createValueResolver } from '../../../cli/topology/values.ts';
import { MYSQL_CONNECTIONS_MAX } from '../../../regions/rules/store.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { errorsAfter } from '../../regions/changed-environments.ts';
import { sharedStacks, stackNamed } from '../../support/topology/assembly.ts';
import { roleOf } from '../../support/topology/calls.ts';
import { readDeletionAttempts, stacksLeft } from '../../support/topology/deletion.ts';
import { readReferences } from '../../support/topology/stack-graph.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

type Stacks = readonly AssembledStack[];

const SYNC = 'prod.shape.twoRegions.sync';
const prod = stacksOf(sharedStacks(), 'prod');
const topology = readTopology(prod);

const propertiesOf = (stacks: Stacks, type: string) =>
  resourcesOf(stacks, type).map(({ resource }) => resource.Properties ?? {});
const settingsOf = (stacks: Stacks, wanted: string) =>
  readTopology(stacks)
    .machines.filter(({ role }) => role === wanted)
    .map(({ userData }) => userData.files[wanted]);
const referencesOf = (stacks: Stacks) => readReferences(stacks, createValueResolver(stacks));
const budgetOf = (Amount: number) => [{ Budget: { BudgetLimit: { Amount } } }];

test('sync only adds resources, and without it no template mentions Sync storage', () => {
  const without = stacksAfter({ [SYNC]: undefined }, 'prod');
  expect(resourcesOf(prod).map(keyOf)).toEqual(expect.arrayContaining(resourcesOf(without).map(keyOf)));
  const mention = /Sync|syncstorage|syncdb|sync-|DBWRITER_STORAGE|RDS/g;
  expect(JSON.stringify(without.map(({ template }) => template)).match(mention)).toBeNull();
  expect(propertiesOf(without, 'AWS::Budgets::Budget')).toMatchObject(budgetOf(5500));
  expect(propertiesOf(prod, 'AWS::Budgets::Budget')).toMatchObject(budgetOf(6500));
});

test('the database is one protected regional cluster in two zones', () => {
  const clusters = propertiesOf(prod, 'AWS::RDS::DBCluster');
  expect(clusters).toMatchObject([
    { DBClusterIdentifier: 'picl-idp-prod-sync-us-east-1', StorageEncrypted: true, DeletionProtection: true },
  ]);
  expect(JSON.stringify(stackNamed('prod-us-east-1-syncdb', prod).template.Resources)).not.toContain('GlobalCluster');
  expect(propertiesOf(prod, 'AWS::RDS::DBInstance')).toMatchObject([
    { AvailabilityZone: 'us-east-1a' },
    { AvailabilityZone: 'us-east-1b' },
  ]);
});

test('storage instances reach only their database, logs and endpoints, and nothing else reaches that database', () => {
  const flows = topology.flows.map(
    ({ from, to, fromPort }) => `${endpointName(from)} -> ${endpointName(to)} ${fromPort}`,
  );
  expect([...new Set(flows.filter((flow) => /sync/i.test(flow)))].sort()).toEqual([
    'internet -> syncstorage load balancer 443',
    'internet -> syncstorage load balancer 80',
    'syncstorage instances -> Sync database instances 3306',
    'syncstorage instances -> VPC endpoints 443',
    'syncstorage instances -> log router load balancer 2514',
    'syncstorage load balancer -> syncstorage instances 8443',
  ]);
});

test("storage instances can read their own node's secret, and no other node's", () => {
  const secrets = topology.machines
    .filter(({ role }) => role === 'syncstorage')
    .flatMap((group) => roleOf(topology, group).statements)
    .filter(({ actions }) => actions.some((action) => action.startsWith('secretsmanager:')))
    .flatMap(({ resources }) => resources.map((arn) => arn.replace(/^.*picl-idp\/prod\/(.*)-\?{6}$/, '$1')));
  expect(secrets.sort()).toEqual([
    'dbwriter-syncstorage',
    'log-agent',
    'sync-mysql-role/syncstorage',
    'sync-node/us-east-1',
  ]);
});

test('neither the deploy nor the DNS failover of accounts depends on Sync storage', () => {
  const dependents = prod.filter(({ dependencies }) => dependencies.some((name) => /-sync(db)?$/.test(name)));
  expect(dependents.map(({ name }) => name).sort()).toEqual(['prod-us-east-1-monitoring', 'prod-us-east-1-sync']);
  expect(JSON.stringify(propertiesOf(prod, 'AWS::Route53::HealthCheck'))).not.toContain('sync');
});

test('the largest valid cluster stays below the connection alarm, even during a deploy', () => {
  expect(errorsAfter({ [`${SYNC}.machinesMax`]: 101 })).toEqual([expect.stringContaining('from 1 to 100')]);
  const [settings] = settingsOf(prod, 'syncstorage');
  const config = readSyncstorageConfig({ ...settings, SYNCSTORAGE_MYSQL_URL: 'mysql://writer:3306/picl_sync' });
  // An instance refresh adds a third, and each instance may hold one connection outside its pool.
  expect(134 * (config.SYNCSTORAGE_MYSQL_CONNECTIONS_MAX + 1)).toBeLessThan(0.8 * MYSQL_CONNECTIONS_MAX);
});

describe('in the second region, with every option', () => {
  const moved = stacksAfter(
    {
      [`${SYNC}.region`]: 'us-west-2',
      [`${SYNC}.quotaMiB`]: 50,
      [`${SYNC}.requestsPerAddressMax`]: 9000,
      [`${SYNC}.budgetDollarsAMonth`]: 700,
    },
    'prod',
  );
  const url = 'https://us-west-2.sync.idp.example.org';

  test('the instances, the DNS record and the dbwriters of both regions agree on the node', () => {
    expect(settingsOf(moved, 'syncstorage')).toMatchObject([
      {
        SYNCSTORAGE_PUBLIC_URL: url,
        SYNCSTORAGE_URL: url,
        SYNCSTORAGE_SIGNING_SECRET: 'secretsmanager:picl-idp/prod/sync-node/us-west-2',
        SYNCSTORAGE_QUOTA_MIB: '50',
      },
    ]);
    const dbwriter = { DBWRITER_STORAGE_URL: url, DBWRITER_STORAGE_CLUSTERED: 'true' };
    expect(settingsOf(moved, 'dbwriter')).toMatchObject([dbwriter, dbwriter]);
    expect(propertiesOf([stackNamed('prod-us-west-2-sync', moved)], 'AWS::Route53::RecordSet')).toMatchObject([
      { Name: 'us-west-2.sync.idp.example.org' },
    ]);
    expect(propertiesOf(moved, 'AWS::Budgets::Budget')).toMatchObject(budgetOf(6200));
  });

  test('the move needs no output of the primary region, no new secret and no other deploy policy', () => {
    const needed = referencesOf(moved).filter(({ from }) =>
      /west-2-(network|sync|services|monitoring)/.test(from.name),
    );
    expect(new Set(needed.map(({ to }) => to.region))).toEqual(new Set(['us-west-2']));
    expect(propertiesOf(moved, 'AWS::RDS::DBCluster')).toMatchObject([
      {
        MasterUserPassword: '{{resolve:secretsmanager:picl-idp/prod/sync-mysql-role/operator:SecretString:password::}}',
      },
    ]);
    const secrets = 'AWS::SecretsManager::Secret';
    expect(propertiesOf(moved, secrets)).toEqual(propertiesOf(prod, secrets));
    expect(deployPolicy(moved)).toEqual(deployPolicy(prod));
  });

  test("the optional web ACL responds with 503, and exempts the dbwriters' calls", () => {
    expect(propertiesOf([stackNamed('prod-us-east-1-sync', prod)], 'AWS::WAFv2::WebACL')).toEqual([]);
    const ByteMatchStatement = { PositionalConstraint: 'STARTS_WITH', SearchString: '/v1/' };
    const RateBasedStatement = {
      Limit: 9000,
      ScopeDownStatement: { NotStatement: { Statement: { ByteMatchStatement } } },
    };
    const CustomResponse = { ResponseCode: 503, ResponseHeaders: [{ Name: 'Retry-After', Value: '300' }] };
    expect(propertiesOf([stackNamed('prod-us-west-2-sync', moved)], 'AWS::WAFv2::WebACL')).toMatchObject([
      { Name: 'prod-sync', Rules: [{ Action: { Block: { CustomResponse } }, Statement: { RateBasedStatement } }] },
    ]);
  });

  test('throttled requests do not count toward the error rate that gates a release', () => {
    const alarm = propertiesOf(moved, 'AWS::CloudWatch::Alarm').find(
      ({ AlarmName }) => AlarmName === 'prod us-west-2 / Sync storage server 5xx rate is high',
    );
    expect(JSON.stringify(alarm).match(/(?<=HTTPCode_)\w+(?=_Count)/g)).toEqual([
      'Target_5XX',
      'ELB_500',
      'ELB_502',
      'ELB_504',
    ]);
  });

  test('the other region has only the cleanup alarm', () => {
    const names = propertiesOf(moved, 'AWS::CloudWatch::Alarm').map(({ AlarmName }) => String(AlarmName));
    expect(names.filter((name) => /us-east.*sync/i.test(name))).toEqual(['prod us-east-1 / Sync cleanup is failing']);
    expect(names).toContain('prod us-west-2 / WAF is blocking many requests / Sync');
  });
});

test('beside accounts on Aurora, Sync has its own cluster, and the nightly deletion removes everything', () => {
  const stacks = stacksAfter({ mysqltest }, 'mysqltest');
  const clusters = propertiesOf(stacks, 'AWS::RDS::DBCluster').map(({ DBClusterIdentifier }) => DBClusterIdentifier);
  expect(clusters.sort()).toEqual([
    'picl-idp-mysqltest-sync-us-east-1',
    'picl-idp-mysqltest-us-east-1',
    'picl-idp-mysqltest-us-west-2',
  ]);
  expect(stacksLeft(stacks, referencesOf(stacks), readDeletionAttempts(stacks), { minutesToGo: () => 25 })).toEqual([]);
});
