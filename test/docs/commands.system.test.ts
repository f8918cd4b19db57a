/** Runs every AWS CLI command in the docs against moto, populated with the templates' resources. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { operatorPolicy } from '../../cli/account-setup/operator-policy.ts';
import { resourcesOf } from '../../cli/topology/assembly.ts';
import { assumedBy } from '../../lib/machine/policy.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../tools/moto/moto.ts';
import type { Operation } from '../../tools/rehearse/aws/api-proxy.ts';
import { fixtureEnvironment } from '../fixtures/environments.ts';
import { type AwsApi, startAwsApi } from '../support/aws-api.ts';
import { type AwsShell, startAwsShell } from '../support/aws-shell.ts';
import { sharedStacks } from '../support/topology/assembly.ts';
import { createFakeDeployment } from './support/fake-deployment.ts';
import { pageCommands, shellFunctions } from './support/page-commands.ts';

const ACCOUNT = '333333333333';
const STACKS = [
  ...['data', 'edge', 'logs', 'services', 'sync'].map((layer) => `prod-us-east-1-${layer}`),
  'loadtest-us-east-1-generators',
];
/** Placeholders in the docs, and the values that this test substitutes. */
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  ROLE: 'webhead',
  'INSTANCE-ID': '"$(machine webhead)"',
  'i-0123456789abcdef0': '"$(machine ring-1)"',
  'YOUR-ZONE': 'idp.example.org',
  '222222222222': ACCOUNT,
  'file://operator-policy.json': `'${JSON.stringify(operatorPolicy(fixtureEnvironment('prod'), { deploys: true, qualifier: 'piclidp' }))}'`,
};
const RECOVERY_POINT = 'arn:aws:ec2:us-east-1::snapshot/snap-0123456789abcdef0';
/** For the calls that moto lacks. */
const RESPONSES = {
  'autoscaling:CancelInstanceRefresh': {},
  'autoscaling:StartInstanceRefresh': {},
  'backup:StartBackupJob': {},
  'backup:StartCopyJob': {},
  'backup:ListRecoveryPointsByBackupVault': {
    RecoveryPoints: [{ RecoveryPointArn: RECOVERY_POINT, CreationDate: 1_780_000_000 }],
  },
  'cloudformation:ContinueUpdateRollback': {},
  'cloudtrail:LookupEvents': { Events: [] },
  'ec2:DescribeVolumeStatus': { volumeStatusSet: {} },
  'ec2:ResetImageAttribute': {},
  'sqs:StartMessageMoveTask': {},
  'ssm:StartSession': { SessionId: 'operator-1', TokenValue: 'AAEAA', StreamUrl: 'wss://localhost/1' },
};
const operations: Record<string, Operation> = Object.fromEntries(
  Object.entries(RESPONSES).map(([name, output]) => [name, () => output]),
);
const INSTANCE = expect.stringMatching(/^i-\w+$/);

interface CommandResult {
  readonly code: string;
  readonly text: string;
}

const stacks = sharedStacks().filter(({ name }) => STACKS.includes(name));
const RING_VOLUMES = resourcesOf(stacks, 'AWS::EC2::Volume').filter(({ stack }) => stack.layer === 'data');
const commands = pageCommands().map(({ line }) => line);
let moto: Moto;
let aws: AwsApi;
let shell: AwsShell;
let results: ReadonlyMap<string, CommandResult>;

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  aws = await startAwsApi(moto, operations);
  // Use a different default region, so that a command without `--region` finds nothing.
  shell = await startAwsShell({ ...aws.env, AWS_DEFAULT_REGION: 'us-west-2' });
  const certificate = await shell.run(
    'aws acm request-certificate --region us-east-1 --domain-name accounts.idp.example.org --output text',
  );
  await createFakeDeployment({ url: moto.url, stacks, certificateArn: certificate.stdout.trim() });
  await shell.run(
    'aws secretsmanager create-secret --region us-east-1 --name picl-idp/prod/sealing-keyring --secret-string {}',
  );
  await shell.run(
    `aws iam create-role --role-name idp-operator --assume-role-policy-document '${JSON.stringify(assumedBy('ec2.amazonaws.com'))}'`,
  );
  await shell.run(
    'aws cloudwatch put-metric-alarm --region us-east-1 --alarm-name "prod us-east-1 / Webhead 5xx rate is high" --namespace Test --metric-name Errors --statistic Sum --period 60 --evaluation-periods 1 --threshold 1 --comparison-operator GreaterThanThreshold',
  );
  results = await runLines(commands);
}, 3 * MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  await shell.stop();
  aws.stop();
  await moto.stop();
});

/** Runs each line in its own subshell, with the runbook's shell functions defined. */
async function runLines(lines: readonly string[]): Promise<ReadonlyMap<string, CommandResult>> {
  const fillIn = (line: string) =>
    Object.entries(PLACEHOLDERS).reduce((text, [word, put]) => text.replaceAll(word, put), line);
  const script = lines.map((line) => `( ${fillIn(line)}\n) 2>&1; printf '\\0%s\\0' $?`).join('\n');
  const parts = (await shell.run(`${fillIn(shellFunctions())}\n${script}`)).stdout.split('\0');
  return new Map(lines.map((line, at) => [line, { text: parts[2 * at] ?? '', code: parts[2 * at + 1] ?? 'not run' }]));
}

const runLine = async (line: string) => (await runLines([line])).get(line);

test.each(pageCommands())('$page: $line', ({ line }) => {
  expect(results.get(line)?.code).toBe('0');
  // The AWS CLI prints None when a query matches nothing.
  expect(results.get(line)?.text).not.toMatch(/\bNone\b/);
});

test('covers every page that contains AWS CLI commands', () =>
  expect([...new Set(pageCommands().map(({ page }) => page))].sort()).toEqual([
    'aws.md',
    'aws/access-control.md',
    'aws/company-account.md',
    'aws/topology.md',
    'operations/disaster-recovery.md',
    'operations/patching.md',
    'operations/store-move.md',
    'runbook.md',
  ]));

describe('clients', () => {
  const linesOf = (result: CommandResult | undefined) => result?.text.trim().split('\n').sort();

  test('are routed away from a region and back by inverting all its health checks', async () => {
    expect(linesOf(await runLine('update_checks --inverted'))).toEqual([
      'us-east-1.accounts.idp.example.org\tTrue',
      'us-east-1.tokens.idp.example.org\tTrue',
    ]);
    expect(linesOf(await runLine('update_checks --no-inverted'))).toEqual([
      'us-east-1.accounts.idp.example.org\tFalse',
      'us-east-1.tokens.idp.example.org\tFalse',
    ]);
  });

  test("are routed away without the region's stacks, and checks of alarms, Sync and other environments stay", async () => {
    const checks = [
      ['us-west-2.accounts.idp.example.org', 10],
      ['us-west-2.accounts.idp.example.org', 30],
      ['us-west-2.tokens.idp.example.org', 10],
      ['us-west-2.accounts.loadtest.idp.example.org', 10],
      ['direct.us-west-2.sync.idp.example.org', 10],
    ];
    for (const [index, [name, interval]] of checks.entries())
      await shell.run(
        `aws route53 create-health-check --caller-reference west-${index} --health-check-config Type=HTTPS,FullyQualifiedDomainName=${name},RequestInterval=${interval}`,
      );
    expect((await runLine('R=us-west-2; update_checks --disabled --inverted'))?.code).toBe('0');
    const query = 'HealthChecks[].HealthCheckConfig | [?Inverted].[FullyQualifiedDomainName,RequestInterval,Disabled]';
    expect(linesOf(await runLine(`aws route53 list-health-checks --output text --query '${query}'`))).toEqual([
      'us-west-2.accounts.idp.example.org\t10\tTrue',
      'us-west-2.tokens.idp.example.org\t10\tTrue',
    ]);
  });

  test('are not routed away if one of the checks is not found', async () => {
    expect(await runLine('TOKENS=token.idp.example.org; update_checks --inverted')).toEqual({
      code: '1',
      text: 'found no health check of us-east-1.token.idp.example.org\n',
    });
    expect((await runLine('check_states'))?.text).not.toContain('True');
  });

  test('are not routed away if Route 53 fails, and its error is the only one shown', async () =>
    expect(await runLine('aws() { echo AccessDenied >&2; return 254; }; update_checks --inverted')).toEqual({
      code: '254',
      text: 'AccessDenied\n',
    }));

  test('are not routed away by an invalid option', async () => {
    expect((await runLine('update_checks inverted'))?.text).toContain('Unknown options: inverted');
    expect((await runLine('check_states'))?.text).not.toContain('True');
  });
});

describe('calls that moto does not implement', () => {
  const services = { StackName: 'prod-us-east-1-services' };
  const role = expect.stringMatching(/^arn:aws:iam::333333333333:role\/\S*RingBackupRole\S*$/);

  test.each([
    ['ContinueUpdateRollback', [services]],
    [
      'StartMessageMoveTask',
      ['prod-account-events-tokens-dead', 'prod-mail-bounces-dead'].map((queue) => ({
        SourceArn: `arn:aws:sqs:us-east-1:333333333333:${queue}`,
      })),
    ],
    [
      'StartBackupJob',
      [
        expect.objectContaining({
          BackupVaultName: 'prod-ring',
          ResourceArn: expect.stringMatching(/^arn:aws:ec2:us-east-1:333333333333:volume\/vol-\w+$/),
          IamRoleArn: role,
        }),
      ],
    ],
    [
      'StartCopyJob',
      RING_VOLUMES.map(() =>
        expect.objectContaining({
          RecoveryPointArn: RECOVERY_POINT,
          SourceBackupVaultName: 'prod-ring',
          DestinationBackupVaultArn: 'arn:aws:backup:us-west-2:333333333333:backup-vault:prod-ring',
          IamRoleArn: role,
        }),
      ),
    ],
  ] as const)('%s uses the resource names from the templates', (call, parameters) =>
    expect(aws.parametersOf(call)).toEqual(parameters),
  );

  test('instance refreshes are canceled only while the stack is being updated', async () => {
    const member = { ResourceType: 'AWS::AutoScaling::AutoScalingGroup', PhysicalResourceId: 'webheads' };
    operations['cloudformation:ListStackResources'] = () => ({ StackResourceSummaries: { member } });
    for (const StackStatus of ['UPDATE_IN_PROGRESS', 'UPDATE_ROLLBACK_IN_PROGRESS']) {
      operations['cloudformation:DescribeStacks'] = () => ({ Stacks: { member: { StackStatus } } });
      await runLines(commands.filter((line) => line.includes('cancel-instance-refresh')));
    }
    delete operations['cloudformation:ListStackResources'];
    expect(aws.parametersOf('CancelInstanceRefresh')).toEqual([{ AutoScalingGroupName: 'webheads' }]);
  });

  test('the newest backup is looked up for each volume in the region', () => {
    const volumes = aws.parametersOf('ListRecoveryPointsByBackupVault').map(({ resourceArn }) => resourceArn);
    expect(new Set(volumes).size).toBe(RING_VOLUMES.length);
    for (const volume of volumes) expect(volume).toMatch(/^arn:aws:ec2:us-east-1:333333333333:volume\/vol-\w+$/);
  });

  test('every SSM session targets an instance', () => {
    const sessions = aws.parametersOf('StartSession');
    expect(sessions.length).toBeGreaterThan(5);
    for (const session of sessions) expect(session).toMatchObject({ Target: INSTANCE });
    expect(sessions).toContainEqual({
      Target: INSTANCE,
      DocumentName: 'AWS-StartPortForwardingSessionToRemoteHost',
      Parameters: { host: ['search.internal.idp.example.org'], portNumber: ['443'], localPortNumber: ['9443'] },
    });
  });

  test('the queue and vault names exist in the templates', () => {
    const names = resourcesOf(stacks, 'AWS::SQS::Queue', 'AWS::Backup::BackupVault').map(
      ({ resource }) => resource.Properties?.['QueueName'] ?? resource.Properties?.['BackupVaultName'],
    );
    expect(names).toEqual(
      expect.arrayContaining(['prod-account-events-tokens-dead', 'prod-mail-bounces-dead', 'prod-ring']),
    );
  });
});

describe('a shell function without a match', () => {
  test('prints None instead of an unrelated instance', async () =>
    expect(await runLine('machine nobody')).toEqual({ code: '0', text: 'None\n' }));

  test('fails if the stack does not exist', async () => {
    const result = await runLine('E=nobody; resource_id services WebheadBalancerTargets');
    expect(result?.text).toContain('does not exist');
    expect(result?.code).not.toBe('0');
  });
});
