/** Turns on the access controls of a running environment, and then operates it with only the operator policy. */

import { execFile } from 'node:child_process';
import { EC2 } from '@aws-sdk/client-ec2';
import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import { SSM } from '@aws-sdk/client-ssm';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { asObject } from '../../../cli/topology/assembly.ts';
import { withKind } from '../../../regions/schema.ts';
import { ADMINISTRATOR_KEY, OPERATOR_KEY } from '../../../tools/rehearse/aws/operator.ts';
import { single } from '../../fixtures/regions/single.ts';
import { runIn } from '../../support/stacks/checkout.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project } from './support/project.ts';

jest.setTimeout(900_000);

const SERVICES = 'single-us-east-1-services';
const BOUNDARY = `arn:aws:iam::${single.account}:policy/picl-idp-boundary`;
const SECURITY = "security: { roles: { operators: ['idp-operator'] }, permissionsBoundary: true },";
let project: Project;

beforeAll(async () => {
  project = await openProject(withKind(single));
});
afterAll(() => project.close());

const deployAs = (AWS_ACCESS_KEY_ID: string, ...options: string[]) =>
  project.deploy(['--yes', '--defer-restarts', ...options], {}, { AWS_ACCESS_KEY_ID });
const refusal = (cause: RegExp) => ({ code: 1, outcome: 'refused', cause: expect.stringMatching(cause) });

/** Runs the checks of `doctor` with a stub in place of public DNS. */
function doctorAsOperator(): Promise<Record<string, { verdict: string; detail: string }>> {
  const program = `
    const { examine } = await import('./cli/doctor/examine.ts');
    const { loadEnvironment } = await import('./regions/environments.ts');
    const resolve = async () => [];
    await examine(loadEnvironment('single'), { assembly: 'on', json: true, fix: false }, { output: console, resolveNs: resolve, resolveCaa: resolve });`;
  const options = { cwd: project.root, env: { ...project.account.env, AWS_ACCESS_KEY_ID: OPERATOR_KEY } };
  return new Promise((resolve, reject) =>
    execFile(process.execPath, ['--input-type=module', '--eval', program], options, (error, stdout) => {
      if (error !== null) return reject(error);
      resolve(Object.fromEntries(JSON.parse(stdout).findings.map((one: { subject: string }) => [one.subject, one])));
    }),
  );
}

test('a deploy that would lock out its caller, or that needs an administrator, changes nothing', async () => {
  expect((await deployAs(ADMINISTRATOR_KEY, ...project.assembly('off'))).result).toEqual(DEPLOYED);
  project.edit('regions/single.ts', (source) => source.replace('keepsData:', `${SECURITY} keepsData:`));
  const environment = { CDK_VALIDATION: 'false' };
  expect(runIn(project.root, ['cli/picl-idp.ts', 'synth', '--output', 'on'], { environment })).toMatchObject({
    code: 0,
  });
  expect(await deployAs('stranger', '--assembly', 'on')).toMatchObject({
    result: refusal(/^the secrets' resource policies would lock out arn:\S+:user\/moto\./),
    writes: LOCK_WRITES,
  });
  expect((await deployAs(OPERATOR_KEY, '--assembly', 'on')).result).toEqual(
    refusal(/only an administrator can create the permissions boundary/),
  );
});

test('the deploy policy requires the boundary only after every role has it', async () => {
  const first = await deployAs(ADMINISTRATOR_KEY, '--assembly', 'on');
  expect(first.result).toEqual(DEPLOYED);
  expect(first.steps).not.toContain('update the deploy policy');
  expect((await doctorAsOperator())['permissions boundary']?.detail).toBe('the deploy policy does not require it yet');
  expect((await deployAs(OPERATOR_KEY, '--assembly', 'on')).result.outcome).toBe('unchanged');

  const second = await deployAs(ADMINISTRATOR_KEY, '--assembly', 'on');
  expect(second.result).toEqual(DEPLOYED);
  expect(second.steps).toContain('update the deploy policy');
  expect(await doctorAsOperator()).toMatchObject({
    'permissions boundary': { verdict: 'ok' },
    'secret policies': { verdict: 'ok' },
  });
  expect((await deployAs(OPERATOR_KEY, '--assembly', 'off')).result).toEqual(
    refusal(/requires the permissions boundary/),
  );
});

test('an operator can roll back and deploy, and the older release keeps the required boundary', async () => {
  const rollback = await project.deploy(['--yes', '--rollback'], {}, { AWS_ACCESS_KEY_ID: OPERATOR_KEY });
  expect(rollback.result).toEqual({ code: 0, outcome: 'rolled-back' });
  expect(project.templateOf(SERVICES)).not.toContain('secret-reader');
  const roles = project.account.registry.ofType('AWS::IAM::Role').filter(({ stack }) => stack.environment === 'single');
  expect(new Set(roles.map(({ declared }) => asObject(declared)['PermissionsBoundary']))).toEqual(new Set([BOUNDARY]));
  expect((await deployAs(OPERATOR_KEY, '--assembly', 'on', '--retry')).result).toEqual(DEPLOYED);
});

test('no call of the operator was denied', () =>
  expect(project.account.calls.flatMap(({ refusal: message }) => message ?? [])).toEqual([]));

test("the operator reaches the environment's instances, volumes and secrets, but can delete none of its data", async () => {
  const credentials = { accessKeyId: OPERATOR_KEY, secretAccessKey: OPERATOR_KEY };
  const options = { region: 'us-east-1', endpoint: project.account.env.AWS_ENDPOINT_URL, credentials };
  const ec2 = new EC2(options);
  const ssm = new SSM(options);
  const secrets = new SecretsManager(options);
  const named = (name: string) => ({ Filters: [{ Name: 'tag:Name', Values: [`single ${name}`] }] });
  const instanceId =
    (await ec2.describeInstances(named('dbwriter'))).Reservations?.[0]?.Instances?.[0]?.InstanceId ?? '';
  const VolumeId = (await ec2.describeVolumes(named('ring-1'))).Volumes?.[0]?.VolumeId ?? '';
  const SecretId = 'picl-idp/single/sealing-keyring';
  const run = (DocumentName: string) => ssm.sendCommand({ DocumentName, InstanceIds: [instanceId] });

  await run('AWS-RunShellScript');
  await ec2.createTags({ Resources: [VolumeId], Tags: [{ Key: 'note', Value: 'checked' }] });
  expect((await secrets.getSecretValue({ SecretId })).Name).toBe(SecretId);
  await expect(run('AWS-RunPatchBaseline')).rejects.toThrow('no identity-based policy allows');
  await expect(ec2.deleteVolume({ VolumeId })).rejects.toThrow('no identity-based policy allows');
  await expect(secrets.deleteSecret({ SecretId })).rejects.toThrow('no identity-based policy allows');
});
