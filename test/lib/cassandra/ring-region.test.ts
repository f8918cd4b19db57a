/**
 * Tests a region's shared Cassandra resources: security groups, load balancer, KMS key, configuration job and backups.
 */

import { describe, expect, test } from '@jest/globals';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { resourcesIn } from '../../support/construct-stack.ts';
import { access, policiesIn } from '../../support/iam.ts';
import { sharedTopology, stackNamed } from '../../support/topology/assembly.ts';
import { rulesOf } from '../../support/topology/rules-of.ts';

const prod = sharedTopology('prod');
const loadtest = sharedTopology('loadtest');
const [EAST, WEST, WITNESS] = ['us-east-1', 'us-west-2', 'us-east-2'].map((region) =>
  stackNamed(`prod-${region}-data`, prod.stacks),
) as [AssembledStack, AssembledStack, AssembledStack];
const LOADTEST_DATA = ['us-east-1', 'us-west-2'].map((region) =>
  stackNamed(`loadtest-${region}-data`, loadtest.stacks),
);

/** Returns a security group's rules in one direction. */
const rules = (direction: 'in' | 'out', { name }: AssembledStack, groupName: string) =>
  rulesOf(name.startsWith('prod-') ? prod : loadtest, name, groupName).filter((rule) => rule.startsWith(direction));

describe('inbound traffic to Cassandra nodes', () => {
  test('is allowed from other nodes on port 7000, and from services and the load balancer on 9042', () =>
    expect(rules('in', EAST, 'Cassandra nodes')).toEqual([
      'in 7000 from 10.21.40.0/21',
      'in 7000 from 10.22.40.0/21',
      'in 7000 from Cassandra nodes',
      'in 8080 from Cassandra load balancer',
      'in 9042 from Cassandra load balancer',
      'in 9042 from prod-us-east-1-services dbwriter instances',
      'in 9042 from prod-us-east-1-services tokenserver instances',
      'in 9042 from prod-us-east-1-services webhead instances',
    ]));

  test('is allowed only from other nodes on the witness', () =>
    expect(rules('in', WITNESS, 'Cassandra nodes')).toEqual([
      'in 7000 from 10.20.40.0/21',
      'in 7000 from 10.21.40.0/21',
      'in 7000 from Cassandra nodes',
    ]));

  test("is not allowed on the instance's primary interface", () => {
    for (const stack of [EAST, WEST, WITNESS, ...LOADTEST_DATA]) {
      expect(rules('out', stack, 'Cassandra instances')).toHaveLength(2);
      expect(rules('in', stack, 'Cassandra instances')).toEqual([]);
    }
  });
});

describe('outbound traffic from Cassandra nodes', () => {
  test('goes only to other nodes from the fixed address', () =>
    expect(rules('out', EAST, 'Cassandra nodes')).toEqual([
      'out 7000 to 10.21.40.0/21',
      'out 7000 to 10.22.40.0/21',
      'out 7000 to Cassandra nodes',
    ]));

  test('goes only to VPC endpoints and local log routers from the primary interface', () =>
    expect(rules('out', EAST, 'Cassandra instances')).toEqual([
      'out 2514 to prod-us-east-1-logs log router load balancer',
      'out 443 to prod-us-east-1-network VPC endpoints',
    ]));

  test("goes to VPC endpoints and the primary region's log router subnets from the witness", () =>
    expect(rules('out', WITNESS, 'Cassandra instances')).toEqual([
      'out 2514 to 10.20.48.0/21',
      'out 443 to prod-us-east-2-network VPC endpoints',
    ]));
});

describe('the load balancer', () => {
  test('is internal, has a fixed address in each subnet, and has deletion protection in prod', () => {
    const [balancer, ...others] = resourcesIn(EAST, 'AWS::ElasticLoadBalancingV2::LoadBalancer');
    expect(others).toEqual([]);
    const { Scheme, Type, SubnetMappings, LoadBalancerAttributes } = balancer?.Properties ?? {};
    expect([Type, Scheme]).toEqual(['network', 'internal']);
    expect(SubnetMappings.map((one: { PrivateIPv4Address: string }) => one.PrivateIPv4Address)).toEqual([
      '10.20.40.10',
      '10.20.41.10',
      '10.20.42.10',
    ]);
    expect(LoadBalancerAttributes).toContainEqual({ Key: 'deletion_protection.enabled', Value: 'true' });
    expect(LoadBalancerAttributes).toContainEqual({ Key: 'load_balancing.cross_zone.enabled', Value: 'true' });
  });

  test("targets the nodes' fixed addresses and checks their health on port 8080", () => {
    const [targets] = resourcesIn(EAST, 'AWS::ElasticLoadBalancingV2::TargetGroup');
    expect(targets?.Properties).toMatchObject({
      TargetType: 'ip',
      Protocol: 'TCP',
      Port: 9042,
      Targets: ['10.20.40.20', '10.20.41.20', '10.20.42.20'].map((Id) => ({ Id, Port: 9042 })),
      HealthCheckProtocol: 'HTTP',
      HealthCheckPort: '8080',
      HealthCheckPath: '/health',
      Matcher: { HttpCode: '200' },
    });
  });

  test('has a private DNS record, as does each node', () => {
    const names = resourcesIn(EAST, 'AWS::Route53::RecordSet').map(({ Properties }) => Properties.Name);
    expect(names.sort()).toEqual(
      ['ring-1', 'ring-2', 'ring-3', 'ring'].map((one) => `${one}.internal.idp.example.org`),
    );
  });

  test("does not exist in the witness region, which has a DNS record for the primary region's log routers", () => {
    expect(resourcesIn(WITNESS, 'AWS::ElasticLoadBalancingV2::LoadBalancer')).toEqual([]);
    const records = resourcesIn(WITNESS, 'AWS::Route53::RecordSet').map(({ Properties }) => [
      Properties.Name,
      Properties.ResourceRecords,
    ]);
    expect(Object.fromEntries(records)).toEqual({
      'logs.internal.idp.example.org': ['10.20.48.10', '10.20.49.10', '10.20.50.10'],
      'ring-7.internal.idp.example.org': ['10.22.40.20'],
    });
  });
});

describe('the Cassandra KMS key', () => {
  test('rotates, and admits only the account and Auto Scaling, whose grants are limited to AWS resources', () => {
    const [key, ...others] = resourcesIn(EAST, 'AWS::KMS::Key');
    expect(others).toEqual([]);
    expect(key?.Properties.EnableKeyRotation).toBe(true);
    const autoScaling =
      'arn:aws:iam::333333333333:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling';
    const statements = key?.Properties.KeyPolicy.Statement as readonly Record<string, unknown>[];
    expect(statements.map(({ Principal }) => Principal)).toEqual([
      { AWS: 'arn:aws:iam::333333333333:root' },
      { AWS: autoScaling },
      { AWS: autoScaling },
    ]);
    expect(statements[2]).toMatchObject({
      Action: 'kms:CreateGrant',
      Condition: { Bool: { 'kms:GrantIsForAWSResource': 'true' } },
    });
    expect(statements[1]?.['Action']).not.toContain('kms:CreateGrant');
  });

  test('has the same alias in every region, for cross-region backup copies', () => {
    const names = [EAST, WEST, WITNESS].flatMap((one) => resourcesIn(one, 'AWS::KMS::Alias'));
    expect(names.map(({ Properties }) => Properties.AliasName)).toEqual(Array(3).fill('alias/picl-idp/prod/ring'));
  });

  test('has no wildcard principal, and neither does any other resource in the data stacks', () => {
    for (const { template } of [EAST, WEST, WITNESS, ...LOADTEST_DATA]) {
      expect(JSON.stringify(template)).toContain('"Principal"');
      expect(JSON.stringify(template)).not.toMatch(/"Principal":("\*"|\{"AWS":("\*"|\["\*"))/);
    }
  });
});

describe('the configuration association', () => {
  test("runs only on schedule, on one of the environment's nodes at a time, and stops at the first error", () => {
    const [association] = resourcesIn(EAST, 'AWS::SSM::Association');
    expect(association?.Properties).toMatchObject({
      Targets: [
        { Key: 'tag:picl-idp:role', Values: ['ring-node'] },
        { Key: 'tag:picl-idp:environment', Values: ['prod'] },
      ],
      ScheduleExpression: 'cron(0/30 * * * ? *)',
      ApplyOnlyAtCronInterval: true,
      MaxConcurrency: '1',
      MaxErrors: '0',
    });
    const templates = resourcesIn(EAST, 'AWS::EC2::LaunchTemplate');
    for (const { Properties } of templates) {
      const [machines] = Properties.LaunchTemplateData.TagSpecifications;
      expect(machines.Tags).toContainEqual({ Key: 'picl-idp:role', Value: 'ring-node' });
      expect(machines.Tags).toContainEqual({ Key: 'picl-idp:environment', Value: 'prod' });
    }
  });

  test('runs only the configuration command, and restarts no service', () => {
    const [document] = resourcesIn(EAST, 'AWS::SSM::Document');
    const [step, ...others] = document?.Properties.Content.mainSteps ?? [];
    expect(others).toEqual([]);
    expect(step.inputs.runCommand).toEqual([
      '/opt/picl-idp/node/bin/node --env-file=/etc/picl-idp/ring-node.env /opt/picl-idp/release/cassandra-node.js configuration correct',
    ]);
    expect(document?.Properties).toMatchObject({ DocumentType: 'Command', UpdateMethod: 'NewVersion' });
  });
});

describe('backups', () => {
  test('run daily, are kept for 35 days and are copied to the other serving region', () => {
    const [plan] = resourcesIn(EAST, 'AWS::Backup::BackupPlan');
    const [rule, ...others] = plan?.Properties.BackupPlan.BackupPlanRule ?? [];
    expect(others).toEqual([]);
    expect(rule).toMatchObject({
      ScheduleExpression: 'cron(0 9 * * ? *)',
      RecoveryPointTags: { 'picl-idp:backup': 'prod/ring' },
      Lifecycle: { DeleteAfterDays: 35 },
      CopyActions: [
        {
          DestinationBackupVaultArn: 'arn:aws:backup:us-west-2:333333333333:backup-vault:prod-ring',
          Lifecycle: { DeleteAfterDays: 35 },
        },
      ],
    });
    const [vault] = resourcesIn(WEST, 'AWS::Backup::BackupVault');
    expect(vault?.Properties.BackupVaultName).toBe('prod-ring');
  });

  test('are stored in a vault with a governance-mode lock', () => {
    const [vault] = resourcesIn(EAST, 'AWS::Backup::BackupVault');
    expect(vault?.Properties.LockConfiguration).toEqual({ MinRetentionDays: 7, MaxRetentionDays: 90 });
  });

  test("select exactly the region's Cassandra volumes", () => {
    const [selection] = resourcesIn(EAST, 'AWS::Backup::BackupSelection');
    const [{ ConditionKey, ConditionValue }, ...others] = selection?.Properties.BackupSelection.ListOfTags ?? [];
    expect(others).toEqual([]);
    const tag = JSON.stringify({ Key: ConditionKey, Value: ConditionValue });
    const tagged = Object.values(EAST.template.Resources).filter(({ Properties: properties }) =>
      JSON.stringify(properties ?? {}).includes(tag),
    );
    expect(tagged.map(({ Type }) => Type)).toEqual(Array(3).fill('AWS::EC2::Volume'));
  });

  test('use a role that cannot access other volumes, keys or vaults', () => {
    const role = prod.roles.find(({ stack, description }) => stack === EAST && /snapshots/.test(description));
    if (role === undefined) throw new Error('no role takes snapshots');
    const caller = policiesIn(prod.stacks).callerOf(role);

    const volume = 'arn:aws:ec2:us-east-1:333333333333:volume/vol-1';
    const snapshot = (tag: string) =>
      access(caller, 'ec2:CreateSnapshot', volume, { tags: { 'picl-idp:backup': tag } });
    expect(snapshot('prod/ring')).toBe('allowed');
    expect(snapshot('loadtest/ring')).toBe('not allowed by identity');

    const copy = (vault: string) =>
      access(caller, 'backup:CopyIntoBackupVault', `arn:aws:backup:us-west-2:333333333333:backup-vault:${vault}`);
    expect(copy('prod-ring')).toBe('allowed');
    expect(copy('another')).toBe('not allowed by identity');

    const encrypt = (alias: string) =>
      access(caller, 'kms:ReEncryptTo', 'arn:aws:kms:us-west-2:333333333333:key/1', {
        context: { 'kms:ViaService': 'ec2.us-west-2.amazonaws.com', 'kms:ResourceAliases': alias },
      });
    expect(encrypt('alias/picl-idp/prod/ring')).toBe('allowed');
    expect(encrypt('alias/another')).toBe('not allowed by identity');

    const recoveryPoint = 'arn:aws:ec2:us-east-1::snapshot/1';
    expect(access(caller, 'backup:DeleteRecoveryPoint', recoveryPoint)).toBe('not allowed by identity');
  });

  test('are disabled for the witness and for loadtest', () => {
    expect(JSON.stringify(EAST.template)).toContain('picl-idp:backup');
    for (const { template } of [WITNESS, ...LOADTEST_DATA]) {
      expect(Object.values(template.Resources).filter(({ Type }) => Type.startsWith('AWS::Backup::'))).toEqual([]);
      expect(JSON.stringify(template)).not.toContain('picl-idp:backup');
    }
  });
});
