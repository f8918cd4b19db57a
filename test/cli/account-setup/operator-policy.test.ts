/** Tests that the operator policy covers every AWS call of the commands and the runbook, and no more than it should. */

import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { operatorPolicy } from '../../../cli/account-setup/operator-policy.ts';
import { matches } from '../../../cli/account-setup/policy-document.ts';
import { pascal } from '../../../lib/model/names.ts';
import packageJson from '../../../package.json' with { type: 'json' };
import type { AwsCall } from '../../../tools/rehearse/aws/call.ts';
import { evaluateRequest, parseStatements } from '../../../tools/rehearse/aws/policy.ts';
import { type PermissionContext, requiredPermissions } from '../../../tools/rehearse/aws/required-permissions.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { access, administrator } from '../../support/iam.ts';
import { runbookSections } from '../../support/runbook.ts';

const ACCOUNT = '333333333333';
const INLINE_POLICY_CHARACTERS_MAX = 10_240;
const HARDENED = fixtureEnvironment('hardened');
const OPTIONS = { deploys: true, qualifier: 'piclidp' };
const GRANTED = operatorPolicy(HARDENED, OPTIONS).Statement.flatMap(({ Effect, Action }) =>
  Effect === 'Allow' ? Action : [],
);

/** The code that runs with an operator's credentials. */
const SOURCES = ['cli', 'app/cli', 'app/storage/journal', 'tools/loadtest'];
/** IAM prefixes that differ from the name of the SDK package or of the AWS CLI's command, without hyphens. */
const PREFIXES: Readonly<Record<string, string>> = {
  cloudwatchlogs: 'logs',
  elasticloadbalancingv2: 'elasticloadbalancing',
  elbv2: 'elasticloadbalancing',
  opensearch: 'es',
  sesv2: 'ses',
};
/** Calls whose action has another name, or that need none. */
const OTHER_ACTIONS = [
  'budgets:DescribeBudgets',
  's3:HeadBucket',
  's3:ListObjectsV2',
  's3:ListObjectVersions',
  's3:Sync',
  'sts:GetCallerIdentity',
];
/** Calls that only an administrator makes, by file. docs/aws/access-control.md lists these tasks. */
const ADMINISTRATOR_CALLS: Readonly<Record<string, readonly string[]>> = {
  // A box makes these calls with its own role.
  'app/box/backup/archive/s3.ts': ['s3:*Upload*'],
  'cli/account-setup/iam.ts': ['iam:CreatePolicy*', 'iam:*PolicyVersion', 'iam:ListPolicyVersions'],
  'cli/aws/remove-guardduty.ts': ['*'],
  'cli/deploy/leftovers.ts': ['*'],
  'cli/destroy/': ['*'],
  'cli/doctor/linked-roles.ts': ['iam:CreateServiceLinkedRole'],
  'cli/doctor/shared-images.ts': ['kms:CreateGrant'],
  'cli/escrow/secrets-manager.ts': ['secretsmanager:CreateSecret'],
  'cli/prune/prune.ts': ['ec2:DeregisterImage'],
};
/** The calls of the runbook's steps that are not commands, by the words that name them. */
const CALLS_OF_PROSE: Readonly<Record<string, readonly string[]>> = {
  'CloudWatch dashboard': ['cloudwatch:GetDashboard', 'cloudwatch:GetMetricData'],
  'Logs Insights': ['logs:DescribeLogGroups', 'logs:StartQuery', 'logs:GetQueryResults', 'logs:StopQuery'],
  'Search CloudTrail': ['cloudtrail:LookupEvents'],
  'remove the tag': ['ec2:DeleteTags'],
  'Cost Explorer': ['ce:GetCostAndUsage'],
  'support case': ['support:CreateCase'],
  'raise (a|the signing) quota': ['servicequotas:RequestServiceQuotaIncrease'],
  'correct the DNS records': ['route53:ChangeResourceRecordSets'],
  'force its detachment': ['ec2:DetachVolume'],
  'resize a': ['ec2:ModifyVolume'],
  'restore a changed rule': ['ec2:AuthorizeSecurityGroupIngress'],
  'key policy|policy of a key': ['kms:PutKeyPolicy'],
  'copy it, because': ['rds:CopyDBClusterSnapshot'],
  'IAM console': ['iam:PutRolePolicy'],
  'In the RDS console': ['rds:ModifyDBInstance'],
};

const prefixOf = (name: string) => PREFIXES[name.replaceAll('-', '')] ?? name.replaceAll('-', '');
const isCovered = (action: string) => matches([...GRANTED, ...OTHER_ACTIONS], action);

/** The SDK packages that have an operation, by its name. */
const packagesByOperation = Map.groupBy(
  Object.keys(packageJson.dependencies)
    .filter((name) => name.startsWith('@aws-sdk/client-'))
    .flatMap((name) =>
      readdirSync(`node_modules/${name}/dist-es/commands`).map((file) => ({
        name,
        operation: file.replace('Command.js', ''),
      })),
    ),
  ({ operation }) => operation,
);

/** Finds `XCommand`, `paginateX` and `.x(`. Each call has one action per package that it may belong to. */
function callsIn(file: string): readonly (readonly string[])[] {
  const text = readFileSync(file, 'utf8');
  const usesSdk = /@aws-sdk|timeoutOptions/.test(text);
  const found = usesSdk ? [...text.matchAll(/\b([A-Z]\w+)Command\b|\bpaginate(\w+)|\.([a-z]+[A-Z]\w+)\(/g)] : [];
  return found.flatMap(([, command, paginator, method = '']) => {
    const candidates = packagesByOperation.get(command ?? paginator ?? pascal(method)) ?? [];
    const imported = candidates.filter(({ name }) => text.includes(`'${name}'`));
    const actions = (imported.length > 0 ? imported : candidates).map(
      ({ name, operation }) => `${prefixOf(name.replace('@aws-sdk/client-', ''))}:${operation}`,
    );
    return actions.length === 0 ? [] : [actions];
  });
}

test('allows every AWS call in the commands: extend cli/account-setup/operator-policy.ts, or ADMINISTRATOR_CALLS', () => {
  const files = SOURCES.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((name) =>
      name.endsWith('.ts') ? `${folder}/${name}` : [],
    ),
  );
  const calls = files.flatMap((file) => callsIn(file).map((actions) => ({ file, actions })));
  const missing = calls.filter(({ file, actions }) => {
    const exempt = Object.entries(ADMINISTRATOR_CALLS).flatMap(([path, patterns]) =>
      file.startsWith(path) ? patterns : [],
    );
    return !actions.some((action) => isCovered(action) || matches(exempt, action));
  });
  expect(calls.length).toBeGreaterThan(100);
  expect([...new Set(missing.map(({ file, actions }) => `${file}: ${actions.join(' or ')}`))]).toEqual([]);
});

/** The `picl-idp` commands of a step are covered by the test above. */
function callsOfStep(text: string): readonly string[] {
  const commands = [...text.matchAll(/\baws ([a-z0-9-]+) ([a-z][a-z-]+)/g)];
  return [
    ...commands.map(([, service = '', command = '']) => `${prefixOf(service)}:${pascal(command)}`),
    ...(text.includes('npx cdk ') ? ['sts:AssumeRole'] : []),
    ...Object.entries(CALLS_OF_PROSE).flatMap(([words, actions]) => (new RegExp(words).test(text) ? actions : [])),
  ];
}

test("allows each of the runbook's steps, unless its sentence or the first paragraph of its procedure asks for an administrator", () => {
  const calls = [...runbookSections()].flatMap(([heading, section]) => {
    const [, first = '', ...others] = section.split('\n\n').map((paragraph) => paragraph.replaceAll(/\s+/g, ' '));
    const sentences = [first, ...others].flatMap((paragraph) => paragraph.split(/(?<=\.) (?=[A-Z`])/));
    const steps = sentences.filter((step) => !`${first} ${step}`.includes('administrator'));
    return steps.flatMap(callsOfStep).map((action) => ({ heading, action }));
  });
  expect(calls.length).toBeGreaterThan(20);
  expect(calls.filter(({ action }) => !isCovered(action))).toEqual([]);
});

test.each(Object.keys(CALLS_OF_PROSE))('the runbook still has the step "%s"', (words) =>
  expect([...runbookSections().values()].join().replaceAll(/\s+/g, ' ')).toMatch(new RegExp(words)),
);

test("fits into a role's inline policies, even with the longest environment name", () => {
  const text = JSON.stringify(operatorPolicy({ ...HARDENED, name: 'a'.repeat(16) }, OPTIONS));
  expect(text.length).toBeLessThanOrEqual(INLINE_POLICY_CHARACTERS_MAX);
});

describe('an operator', () => {
  const arn = (service: string, resource: string) => `arn:aws:${service}:us-west-2:${ACCOUNT}:${resource}`;
  const role = (name: string) => `arn:aws:iam::${ACCOUNT}:role/${name}`;
  const may = (action: string, resource: string, Name = 'hardened dbwriter', options = OPTIONS) => {
    const identity = parseStatements(JSON.stringify(operatorPolicy(HARDENED, options)));
    const context = {
      'ssm:SessionDocumentAccessCheck': undefined,
      'ec2:CreateAction': undefined,
      'iam:PassedToService': 'backup.amazonaws.com',
      'kms:ViaService': undefined,
    };
    return access({ ...administrator(ACCOUNT), identity }, action, resource, { context, tags: { Name } }) === 'allowed';
  };

  test.each([
    ['secretsmanager:GetSecretValue', arn('secretsmanager', 'secret:picl-idp/hardened/sealing-keyring-AbCdEf')],
    ['logs:StartQuery', arn('logs', 'log-group:aws-waf-logs-hardened-accounts:*')],
    ['ssm:PutParameter', arn('ssm', 'parameter/picl-idp/hardened/deploy-lock')],
    ['logs:PutLogEvents', arn('logs', 'log-group:/picl-idp/hardened/journal:log-stream:entries')],
    [
      'autoscaling:SetDesiredCapacity',
      arn('autoscaling', 'autoScalingGroup:1:autoScalingGroupName/hardened-us-west-2-data-A'),
    ],
    ['rds:FailoverGlobalCluster', `arn:aws:rds::${ACCOUNT}:global-cluster:picl-idp-hardened`],
    ['rds:RestoreDBClusterToPointInTime', arn('rds', 'cluster:picl-idp-hardened-us-west-2')],
    ['rds:DeleteDBCluster', arn('rds', 'cluster:picl-idp-hardened-restore-20261222t100000z')],
    ['iam:PassRole', role('hardened-us-west-2-data-RingBackupRole')],
    ['s3:PutObject', `arn:aws:s3:::cdk-piclidp-assets-${ACCOUNT}-us-east-1/picl-idp.deploys/hardened.json.gz`],
  ])('may call %s in the environment, but not in another one', (action, resource) => {
    expect(may(action, resource)).toBe(true);
    expect(may(action, resource.replace('hardened', 'hardened2'))).toBe(false);
  });

  test.each([
    ['ssm:StartSession', 'instance/i-1'],
    ['ssm:SendCommand', 'instance/i-1'],
    ['ec2:TerminateInstances', 'instance/i-1'],
    ['ec2:CreateTags', 'volume/vol-1'],
  ])("may call %s only on the environment's own %s", (action, resource) => {
    expect(may(action, arn('ec2', resource))).toBe(true);
    expect(may(action, arn('ec2', resource), 'hardened2 dbwriter')).toBe(false);
  });

  test('can open tunnels and recorded shells, but no other session', () => {
    const names = ['picl-idp-hardened-shell', 'SSM-SessionManagerRunShell'].map((name) =>
      arn('ssm', `document/${name}`),
    );
    const ofAws = ['StartPortForwardingSessionToRemoteHost', 'StartInteractiveCommand', 'StartSSHSession'];
    const documents = [...names, ...ofAws.map((name) => `arn:aws:ssm:us-west-2::document/AWS-${name}`)];
    expect(documents.map((document) => may('ssm:StartSession', document))).toEqual([true, false, true, false, false]);
  });

  const operator = {
    id: role('idp-operator'),
    identity: parseStatements(JSON.stringify(operatorPolicy(HARDENED, OPTIONS))),
  };

  test.each(['ssm:ResumeSession', 'ssm:TerminateSession'])('may call %s only on their own sessions', (action) => {
    const onSessionOf = (owner: string) =>
      access(operator, action, arn('ssm', `session/${owner}-0123`), {
        context: { 'aws:userid': 'AROA1:ana', 'ssm:resourceTag/aws:ssmmessages:session-id': `AROA1:${owner}` },
      });
    expect([onSessionOf('ana'), onSessionOf('ben')]).toEqual(['allowed', 'not allowed by identity']);
  });

  test('can close a tunnel in a rehearsal', async () => {
    const call = { service: 'ssm', operation: 'TerminateSession', accessKeyId: 'operator' } as AwsCall;
    const permissions = await requiredPermissions(call, { account: ACCOUNT } as PermissionContext);
    expect(permissions.map((permission) => evaluateRequest(operator, permission, operator))).toEqual(['allowed']);
  });

  test('has no permission to change IAM, delete volumes, clusters or backups, or turn off auditing', () => {
    const attempts = [
      ['iam:PutRolePolicy', role('idp-operator')],
      ['iam:CreatePolicyVersion', `arn:aws:iam::${ACCOUNT}:policy/picl-idp-boundary`],
      ['sts:AssumeRole', role(`cdk-piclidp-cfn-exec-role-${ACCOUNT}-us-east-1`)],
      ['ec2:CreateTags', arn('ec2', 'instance/i-1')],
      ['ec2:DeleteVolume', arn('ec2', 'volume/vol-1')],
      ['ec2:DeleteSnapshot', 'arn:aws:ec2:us-west-2::snapshot/snap-1'],
      ['backup:DeleteRecoveryPoint', '*'],
      ['rds:DeleteDBCluster', arn('rds', 'cluster:picl-idp-hardened-us-west-2')],
      ['rds:ModifyDBCluster', arn('rds', 'cluster:picl-idp-hardened-us-west-2')],
      ['kms:Decrypt', arn('kms', 'key/1')],
      ['kms:ScheduleKeyDeletion', arn('kms', 'key/1')],
      ['secretsmanager:DeleteSecret', arn('secretsmanager', 'secret:picl-idp/hardened/sealing-keyring-AbCdEf')],
      ['secretsmanager:DeleteResourcePolicy', arn('secretsmanager', 'secret:picl-idp/hardened/sealing-keyring-AbCdEf')],
      ['logs:PutLogEvents', arn('logs', 'log-group:/picl-idp/hardened/sessions:log-stream:1')],
      ['cloudtrail:StopLogging', '*'],
      ['cloudwatch:DisableAlarmActions', '*'],
    ] as const;
    expect(attempts.filter(([action, resource]) => may(action, resource))).toEqual([]);
  });

  test('can deploy unless the policy leaves that out', () => {
    const deployRole = role(`cdk-piclidp-deploy-role-${ACCOUNT}-us-east-1`);
    expect(may('sts:AssumeRole', deployRole)).toBe(true);
    expect(may('sts:AssumeRole', deployRole, '', { ...OPTIONS, deploys: false })).toBe(false);
  });

  test('who cannot deploy can read the deploy record, but not write it', () => {
    const record = `arn:aws:s3:::cdk-piclidp-assets-${ACCOUNT}-us-east-1/picl-idp.deploys/hardened.json.gz`;
    const mayCall = (action: string) => may(action, record, '', { ...OPTIONS, deploys: false });
    expect(['s3:GetObject', 's3:PutObject'].map(mayCall)).toEqual([true, false]);
  });
});

test('picl-idp operator-policy prints the policy', async () => {
  const { stdout } = await piclIdp(['operator-policy', 'prod', '--no-deploy']);
  expect(JSON.parse(stdout)).toEqual(operatorPolicy(fixtureEnvironment('prod'), { ...OPTIONS, deploys: false }));
});
