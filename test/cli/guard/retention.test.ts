/** Whatever shortens how long data is kept needs acceptance. */

import { expect, test } from '@jest/globals';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { reportLines } from '../../../cli/guard/report.ts';
import { isPassing, judge } from '../../../cli/guard/verdict.ts';
import type { Properties } from '../../../cli/topology/assembly.ts';
import { stackWith } from '../../support/stack-with.ts';
import { editedStack, environmentStacks } from '../review/support/edited-stacks.ts';
import { reviewText } from '../review/support/review-text.ts';
import { DATA, verdictOf, verdictOfChange } from './support/small-stacks.ts';

test.each([
  [
    'prod-us-east-1-data',
    '"DeleteAfterDays":35}}',
    '"DeleteAfterDays":8}}',
    'backup copies older than 8 days (previously kept for 35 days)',
  ],
  ['prod-us-east-1-data', '"DeleteAfterDays":35},', '"DeleteAfterDays":8},', 'backups older than 8 days'],
  ['prod-us-east-1-data', '"ConditionValue":"prod/ring"', '"ConditionValue":"other"', 'future backups'],
  ['prod-us-east-1-data', '"RetentionInDays":90', '"RetentionInDays":30', 'log events older than 30 days'],
  ['prod-us-east-1-data', '"PendingWindowInDays":30', '"PendingWindowInDays":7', 'deleted keys older than 7 days'],
  ['prod-us-east-1-data', '"MinRetentionDays":7', '"MinRetentionDays":1', 'deletion locks on backups'],
  ['prod-us-east-1-logs', '"ExpirationInDays":400', '"ExpirationInDays":40', 'objects older than 40 days'],
  ['prod-us-east-1-logs', '{"Status":"Enabled"}', '{"Status":"Suspended"}', 'future overwritten versions'],
  ['prod-us-east-1-logs', /DAYS_KEPT=\d+/g, 'DAYS_KEPT=2', 'searchable logs older than 2 days'],
  ['prod-us-east-1-edge', '1209600', '86400', 'unread messages older than 1 day '],
  ['prod-us-east-1-syncdb', 'RetentionPeriod":35', 'RetentionPeriod":7', 'restore points older than 7 days'],
  ['dev-us-east-1-box', '"RetentionInDays":30', '"RetentionInDays":7', 'log events older than 7 days'],
])('in %s, %s -> %s is a loss, and the reverse is none', (name, from, to, lost) => {
  const { before, after } = editedStack(name, from, to);
  const comparison = compareStacks({ before, after });
  const { refused } = judge(comparison, []);
  expect(refused[0]?.lost).toContain(lost);
  expect(
    isPassing(
      judge(
        comparison,
        refused.map(({ resource }) => resource),
      ),
    ),
  ).toBe(true);
  expect(verdictOf(after, before).refused).toEqual([]);
});

const bucket = (...rules: Properties[]) => ({
  VersioningConfiguration: { Status: 'Enabled' },
  LifecycleConfiguration: { Rules: rules.map((rule) => ({ Status: 'Enabled', ...rule })) },
});
const WEEK = { ExpirationInDays: 7 };

test.each<[string, string, Properties, Properties]>([
  ['Backup::BackupVault', 'future deletion locks', { LockConfiguration: { MinRetentionDays: 1 } }, {}],
  ['KMS::Key', 'deleted keys older than 29 days', {}, { PendingWindowInDays: 29 }],
  ['KMS::ReplicaKey', 'deleted keys older than 29 days', {}, { PendingWindowInDays: 29 }],
  ['Logs::LogGroup', 'log events older than 3653 days', {}, { RetentionInDays: 3653 }],
  ['RDS::DBCluster', 'restore points older than 1 day', { BackupRetentionPeriod: 2 }, {}],
  ['RDS::DBCluster', 'future backups of a deleted cluster', { DeleteAutomatedBackups: false }, {}],
  ['SQS::Queue', 'unread messages older than 4 days', {}, { MessageRetentionPeriod: 345_599 }],
  ['S3::Bucket', 'objects older than 6 days', bucket(WEEK), bucket(WEEK, { ExpirationInDays: 6 })],
  ['S3::Bucket', 'objects older than 7 days', bucket({ ...WEEK, Status: 'Disabled' }), bucket(WEEK)],
  ['S3::Bucket', 'future objects', bucket(WEEK), bucket({ ExpirationDate: '2030-01-01' })],
  ['S3::Bucket', "a rule's filter", bucket(), bucket({ ...WEEK, Prefix: 'a' })],
  ['S3::Bucket', "a rule's filter", bucket(), bucket({ ...WEEK, TagFilters: [] })],
  ['S3::Bucket', "a rule's filter", bucket(), bucket({ ...WEEK, ObjectSizeLessThan: 1 })],
  ['S3::Bucket', 'versions older than 7 days', bucket(), bucket({ NoncurrentVersionExpirationInDays: 7 })],
  [
    'S3::Bucket',
    'versions older than 7 days',
    bucket({}),
    bucket({}, { NoncurrentVersionExpiration: { NoncurrentDays: 7 } }),
  ],
])('%s reports "%s" for %j -> %j, and nothing for the reverse', (type, lost, longer, shorter) => {
  expect(verdictOfChange(`AWS::${type}`, longer, shorter).refused).toMatchObject([
    { lost: expect.stringContaining(lost) },
  ]);
  expect(verdictOfChange(`AWS::${type}`, shorter, longer).refused).toEqual([]);
});

const DAILY = { ScheduleExpression: 'cron(0 9 * * ? *)', Lifecycle: { DeleteAfterDays: 7 } };
const WEEKLY = { ScheduleExpression: 'cron(0 9 ? * 1 *)', Lifecycle: { DeleteAfterDays: 35 } };

test.each([
  ['moves to another region', [DAILY, WEEKLY], { region: 'us-west-2' }, 'future backups'],
  ['moves to another account', [DAILY, WEEKLY], { environment: 'other', account: '111111111111' }, 'future backups'],
  ['loses its longest rule', [DAILY], {}, 'backups older than 7 days'],
  ['loses its most frequent rule', [WEEKLY], {}, 'runs less often'],
])("it is a loss if a volume's backup plan %s", (_name, rules, place, lost) => {
  const volume = stackWith(DATA, {
    Volume: { Type: 'AWS::EC2::Volume', Properties: { Tags: [{ Key: 'a', Value: 'b' }] } },
  });
  const selection = {
    BackupPlanId: { Ref: 'Plan' },
    BackupSelection: { ListOfTags: [{ ConditionKey: 'a', ConditionValue: 'b' }] },
  };
  const plan = (BackupPlanRule: Properties[]) =>
    stackWith('prod-us-east-1-backups', {
      Plan: { Type: 'AWS::Backup::BackupPlan', Properties: { BackupPlan: { BackupPlanRule } } },
      Selection: { Type: 'AWS::Backup::BackupSelection', Properties: selection },
    });
  const { refused } = verdictOf([volume, plan([DAILY, WEEKLY])], [volume, { ...plan(rules), ...place }]);
  expect(refused).toMatchObject([{ lost: expect.stringContaining(lost) }]);
});

test('enabling a nightly deletion is a loss for its own stack only', () => {
  const Target = { Arn: 'cloudformation:deleteStack', Input: JSON.stringify({ StackName: `${DATA}2` }) };
  const stacks = (state: Properties) => [
    stackWith(DATA, { Logs: { Type: 'AWS::S3::Bucket' } }),
    stackWith(`${DATA}2`, {
      Logs: { Type: 'AWS::S3::Bucket' },
      Nightly: { Type: 'AWS::Scheduler::Schedule', Properties: { Target, ...state } },
    }),
  ];
  expect(verdictOf(stacks({ State: 'DISABLED' }), stacks({})).refused).toMatchObject([{ resource: `${DATA}2` }]);
});

test('backups that are no longer copied to another account are a loss', () => {
  const copied = editedStack(
    'prod-us-east-1-data',
    'us-west-2:333333333333:backup-vault',
    'us-west-2:777777777777:backup-vault',
  );
  expect(verdictOf(copied.after, copied.before).refused[0]?.lost).toBe(
    'future backup copies in another account (previously kept for 35 days)',
  );
});

test('the review and the guard both report fewer days of Aurora backups', () => {
  const longer = editedStack('mysqltest-us-east-1-mysql', '"BackupRetentionPeriod":1', '"BackupRetentionPeriod":35');
  expect(reviewText(longer.after, longer.before)).toContain('**Data or backups are permanently lost.**');
  const lines = reportLines({
    base: 'abc',
    ...verdictOf(longer.after, longer.before),
  });
  expect(lines[2]).toContain('restore points older than 1 day (previously kept for 35 days)');
  expect(lines.at(-1)).toBe('Guard failed: 1 unaccepted finding, compared with abc.');
});

test.each([
  ['cron(30 4 * * ? *)', true],
  ['cron(0 9 ? * 1 *)', false],
])('backups at %s pass: %s', (schedule, passes) => {
  const comparison = compareStacks(editedStack('prod-us-east-1-data', 'cron(0 9 * * ? *)', schedule));
  expect(isPassing(judge(comparison, []))).toBe(passes);
});

test('a lower daysKept is a loss even if no template changes', () => {
  const stacks = environmentStacks('prod');
  const operatorSettings = { before: { prod: { 'search.daysKept': 30 } }, after: { prod: { 'search.daysKept': 3 } } };
  const { losses } = compareStacks({ before: stacks, after: stacks, operatorSettings }).changes;
  expect(losses).toMatchObject([{ lost: 'searchable logs older than 3 days (previously kept for 30 days)' }]);
});

test('a new nightly deletion is a loss, unless the environment is new too', () => {
  const after = environmentStacks('loadtest');
  expect(
    reviewText(
      after.filter(({ layer }) => layer !== 'lifetime'),
      after,
    ),
  ).toContain('Lost: all data, at the next nightly deletion.');
  expect(compareStacks({ before: [], after }).changes.losses).toEqual([]);
});

test('Retain and RetainExceptOnCreate are interchangeable, and a passing guard prints one line', () => {
  const { before, after } = editedStack('prod-us-east-1-data', 'RetainExceptOnCreate', 'Retain');
  for (const stackSets of [
    { before, after },
    { before: after, after: before },
  ])
    expect(reportLines({ base: 'abc', ...judge(compareStacks(stackSets), []) })).toEqual([
      'Guard passed: 1 changed stack and no unaccepted finding, compared with abc.',
    ]);
});

test('the review names the Aurora cluster that a removed stack leaves behind', () => {
  const name = 'mysqltest-us-west-2-mysql';
  const { after: retained } = editedStack(name, '"Delete"', '"RetainExceptOnCreate"');
  const text = reviewText(
    retained,
    retained.filter(({ region }) => region !== 'us-west-2'),
  );
  expect(text).toMatch(/\*\*RDS DBCluster \S*mysqltest\S*\*\* \(mysqltest, us-west-2\): left behind/);
});
