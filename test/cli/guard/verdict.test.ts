/** Tests each kind of resource that the guard protects, and that an acceptance covers only what it names. */

import { describe, expect, test } from '@jest/globals';
import { reconstructBaseStacks } from '../../../cli/guard/before-after.ts';
import { templatesOf } from '../../../cli/guard/changes.ts';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { isBlocking } from '../../../cli/guard/refusal.ts';
import { flaggedNames, isPassing, judge } from '../../../cli/guard/verdict.ts';
import type { Properties, Resource } from '../../../cli/topology/assembly.ts';
import { stackWith } from '../../support/stack-with.ts';
import { DATA, verdictOf, verdictOfChange } from './support/small-stacks.ts';

const QA = 'prod2-us-east-1-data';
const BUCKET = { Type: 'AWS::S3::Bucket' };
const namesOf = (findings: readonly { resource: string }[]) => findings.map(({ resource }) => resource);
const stacksWith = (resource: Resource) => [stackWith(DATA, { One: resource })];

describe.each([
  ['AWS::Backup::BackupVault', 'its backups'],
  ['AWS::EC2::EIP', 'the IP address'],
  ['AWS::EC2::NetworkInterface', 'fixed IP address'],
  ['AWS::EC2::Volume', 'the data on the volume'],
  ['AWS::KMS::Key', 'all data encrypted with the key'],
  ['AWS::KMS::ReplicaKey', 'the ability to decrypt'],
  ['AWS::Logs::LogGroup', 'its logs'],
  ['AWS::OpenSearchService::Domain', 'dashboards'],
  ['AWS::RDS::DBCluster', 'copy of the accounts'],
  ['AWS::RDS::GlobalCluster', 'MySQL replication'],
  ['AWS::Route53::HostedZone', 'its name servers'],
  ['AWS::S3::Bucket', 'its objects'],
  ['AWS::SES::EmailIdentity', 'its verification'],
  ['AWS::SNS::Topic', 'its subscriptions'],
  ['AWS::SQS::Queue', 'its queued messages'],
  ['AWS::SecretsManager::Secret', 'its value'],
])('%s', (Type, lost) => {
  test('must not be deleted', () => {
    const { refused } = verdictOf([stackWith(DATA, { One: { Type }, Two: { Type } })], stacksWith({ Type }));
    expect(refused).toEqual([
      { resource: `${DATA}/Two`, type: Type, fate: 'is deleted', because: [], lost: expect.stringContaining(lost) },
    ]);
  });

  test('must keep each of its retain policies', () => {
    const policies = { DeletionPolicy: 'Retain', UpdateReplacePolicy: 'Retain' };
    for (const policy of ['DeletionPolicy', 'UpdateReplacePolicy']) {
      const { refused } = verdictOf(
        stacksWith({ Type, ...policies }),
        stacksWith({ Type, ...policies, [policy]: 'Delete' }),
      );
      expect(refused).toMatchObject([{ fate: 'is retained no more', because: [policy] }]);
    }
  });
});

test.each([{}, { DeletionPolicy: 'Snapshot' }])('the policy %j retains nothing', (policy) => {
  const { refused } = verdictOf(
    stacksWith({ ...BUCKET, DeletionPolicy: 'RetainExceptOnCreate' }),
    stacksWith({ ...BUCKET, ...policy }),
  );
  expect(refused).toMatchObject([{ fate: 'is retained no more' }]);
});

test.each([
  ['Retain', true],
  ['Delete', undefined],
])('replacing a bucket with the policy %s is a loss', (UpdateReplacePolicy, isRetained) => {
  const named = (BucketName: string) => stacksWith({ ...BUCKET, UpdateReplacePolicy, Properties: { BucketName } });
  const { refused } = verdictOf(named('old'), named('new'));
  expect(refused.map((loss) => [loss.fate, loss.isRetained])).toEqual([['is replaced', isRetained]]);
});

test.each(
  Object.entries({
    'AWS::EC2::Volume': [
      'AvailabilityZone',
      'AvailabilityZoneId',
      'Encrypted',
      'KmsKeyId',
      'SnapshotId',
      'SourceVolumeId',
    ],
    'AWS::KMS::Key': ['KeySpec', 'KeyUsage', 'MultiRegion', 'Origin'],
    'AWS::RDS::DBCluster': [
      'DBClusterIdentifier',
      'DBSubnetGroupName',
      'Engine',
      'GlobalClusterIdentifier',
      'KmsKeyId',
      'MasterUsername',
      'SnapshotIdentifier',
      'SourceDBClusterIdentifier',
      'StorageEncrypted',
    ],
    'AWS::RDS::GlobalCluster': ['Engine', 'GlobalClusterIdentifier', 'SourceDBClusterIdentifier', 'StorageEncrypted'],
  }),
)('a change to an immutable property of %s is both a loss and a rejected update', (type, properties) => {
  for (const property of properties)
    expect(verdictOfChange(type, { [property]: 'a' }, { [property]: 'b' })).toMatchObject({
      refused: [{ because: [property] }],
      refusedByAws: [{ what: `changes its ${property} from a to b` }],
    });
});

describe('a DNS record', () => {
  const record = (fields: Properties) => ({
    Type: 'AWS::Route53::RecordSet',
    Properties: { HostedZoneId: 'Z1', Name: 'a.example', Type: 'A', ...fields },
  });

  test.each<[Properties, string[]]>([
    [{ Type: 'A' }, [`${DATA}/One`]],
    [{ Type: 'AAAA' }, [`${DATA}/One`]],
    [{ Type: 'TXT' }, []],
    [{ HostedZoneId: { Ref: 'PrivateZone' } }, []],
    [{ Name: 'b.example' }, []],
  ])('with %j that is removed while b.example stays has the losses %j', (fields, losses) => {
    const other = stackWith('prod-us-west-2-data', { Other: record({ Name: 'b.example' }) });
    expect(namesOf(verdictOf([...stacksWith(record(fields)), other], [other]).refused)).toEqual(losses);
  });
});

describe('an acceptance', () => {
  const volume = (Size: number) => ({ Type: 'AWS::EC2::Volume', Properties: { Size } });
  const inBothEnvironments = (resources: Readonly<Record<string, Resource>>) => [
    stackWith(DATA, resources),
    stackWith(QA, resources, { environment: 'prod2' }),
  ];
  const stackSets = {
    before: inBothEnvironments({
      Logs: BUCKET,
      Logs2: BUCKET,
      Disk: volume(2),
      Stateless: { Type: 'AWS::EC2::Route' },
    }),
    after: inBothEnvironments({ Disk: volume(1) }),
  };
  const LOSSES = [`${DATA}/Logs`, `${DATA}/Logs2`, `${QA}/Logs`, `${QA}/Logs2`];
  const REFUSALS = [`${DATA}/Disk`, `${QA}/Disk`];
  const ALL = [...LOSSES, ...REFUSALS];

  test.each([...ALL, DATA, 'Logs'])('of %s, as an option or in the file, covers no other finding', (name) => {
    const inFile = compareStacks(stackSets, { resources: [name], neverDeployed: [] });
    for (const { refused, refusedByAws } of [judge(compareStacks(stackSets), [name]), judge(inFile, [])])
      expect(namesOf([...refused, ...refusedByAws])).toEqual(ALL.filter((other) => other !== name));
    expect(namesOf(inFile.refusals.filter(isBlocking))).toEqual(REFUSALS.filter((other) => other !== name));
  });

  test('is needed for every loss of data and every rejected update, and for nothing else', () => {
    const comparison = compareStacks(stackSets);
    expect(flaggedNames(comparison)).toEqual(ALL);
    expect([ALL.slice(1), ALL.slice(0, -1), ALL].map((names) => isPassing(judge(comparison, names)))).toEqual([
      false,
      false,
      true,
    ]);
  });

  test('of an environment as never deployed covers no other environment', () => {
    const comparison = compareStacks(stackSets, { resources: [], neverDeployed: ['prod'] });
    expect(flaggedNames(comparison)).toEqual([`${QA}/Logs`, `${QA}/Logs2`, `${QA}/Disk`]);
  });
});

describe('a move to another account', () => {
  const inAccount = (account: string) => [
    stackWith(
      DATA,
      {
        Logs: BUCKET,
        Role: { Type: 'AWS::IAM::Role', Properties: { PermissionsBoundary: `arn:aws:iam::${account}:policy/a` } },
      },
      { account },
    ),
    stackWith('prod-us-east-1-services', { Role: { Type: 'AWS::IAM::Role' } }, { account }),
    stackWith('qa-us-east-1-data', { Logs: BUCKET }),
  ];
  const before = inAccount('111111111111');
  const after = inAccount('222222222222');

  test.each([
    ['is recorded', before],
    ['appears only in ARNs', reconstructBaseStacks(templatesOf(before), after)],
  ])('is refused for the stacks with data, if the old account %s', (_name, deployed) => {
    expect(verdictOf(deployed, after).refusedByAws).toMatchObject([
      { resource: DATA, what: 'moves from account 111111111111 to 222222222222', isBreaking: true },
    ]);
  });
});

test('removing a whole environment is a loss', () => {
  expect(namesOf(verdictOf(stacksWith(BUCKET), []).refused)).toEqual([`${DATA}/One`]);
});
