/** Tests the moto launcher: concurrent servers, startup errors, and exiting with the parent process. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../tools/moto/moto.ts';

let motos: readonly Moto[];

// Start two concurrently, as parallel test files do. The first one creates the Python environment.
beforeAll(async () => {
  motos = await Promise.all([startMoto(), startMoto({ accountId: '210987654321' })]);
}, MOTO_START_TIMEOUT_MS);
afterAll(() => Promise.all(motos.map((moto) => moto.stop())));

test('two servers run side by side with separate accounts', async () =>
  expect(await Promise.all(motos.map(accountOf))).toEqual(['123456789012', '210987654321']));

describe('a generic API call', () => {
  const call = (service: string, operation: string, parameters: object, more = {}) =>
    motos[0]?.call({ service, region: 'us-east-1', operation, parameters, ...more });

  test('creates resources from CloudFormation-style names and numbers', async () => {
    expect(await call('sqs', 'CreateQueue', { queueName: 'mails', attributes: { VisibilityTimeout: 30 } })).toEqual({
      QueueUrl: expect.stringMatching(/\/mails$/),
    });
    expect(await call('sqs', 'ListQueues', {})).toEqual({ QueueUrls: [expect.stringMatching(/\/mails$/)] });
  });

  test('creates a hosted zone with a given id', async () => {
    const parameters = { Name: 'idp.example.org', CallerReference: '1' };
    await call('route53', 'CreateHostedZone', parameters, { zoneId: 'Z0PUBLIC' });
    expect(await call('route53', 'GetHostedZone', { Id: 'Z0PUBLIC' })).toMatchObject({
      HostedZone: { Name: 'idp.example.org.' },
    });
  });

  test("rejects with the service's error", async () => {
    await expect(call('ec2', 'DescribeVpcs', { VpcIds: ['vpc-0'] })).rejects.toMatchObject({
      name: 'InvalidVpcID.NotFound',
      message: "VpcID {'vpc-0'} does not exist.",
    });
    await expect(call('ec2', 'CreateVpc', { CidrBlok: '' })).rejects.toThrow('Unknown parameter in input: "CidrBlok"');
  });

  test('that moto lacks is validated against the service model or rejected, and never sent to AWS', async () => {
    const parameters = { name: 'one', semanticVersion: '1.0.0', platform: 'Linux', clientToken: '1' };
    expect(await call('imagebuilder', 'CreateComponent', parameters, { checkOnly: true })).toEqual(parameters);
    const nameless = call('imagebuilder', 'CreateComponent', { ...parameters, name: undefined }, { checkOnly: true });
    await expect(nameless).rejects.toThrow('Missing required parameter in input: "name"');
    await expect(call('imagebuilder', 'ListImages', {})).rejects.toThrow('Not yet implemented');
  });
});

test('a stopped server rejects requests', async () => {
  const moto = await startMoto();
  await moto.stop();
  await expect(fetch(moto.url)).rejects.toThrow('fetch failed');
  const call = { service: 'sqs', region: 'us-east-1', operation: 'ListQueues', parameters: {} };
  await expect(moto.call(call)).rejects.toThrow('moto has exited');
});

test('the server exits when its parent process is killed', async () => {
  const program = `import { startMoto } from './tools/moto/moto.ts';
    const { url } = await startMoto();
    console.log(url);
    process.kill(process.pid, 'SIGKILL');`;
  const killed = promisify(execFile)(process.execPath, ['--input-type=module-typescript', '--eval', program]);
  const { stdout } = await killed.catch((error: { stdout: string }) => error);
  await expect(untilGone(stdout.trim())).resolves.toBe(true);
});

test('the error for a missing python3 says what to install', async () => {
  const path = process.env['PATH'];
  process.env['PATH'] = '/nonexistent';
  const start = startMoto();
  process.env['PATH'] = path;
  await expect(start).rejects.toThrow(
    'moto 5.2.7 did not start: it needs python3 >= 3.10 with venv (tools/install-test-packages.sh) ' +
      'and PyPI on its first start. Output:\nspawn python3 ENOENT',
  );
});

async function accountOf({ environment }: Moto): Promise<string | undefined> {
  const client = new STSClient({
    region: 'us-east-1',
    endpoint: environment.AWS_ENDPOINT_URL,
    credentials: { accessKeyId: environment.AWS_ACCESS_KEY_ID, secretAccessKey: environment.AWS_SECRET_ACCESS_KEY },
  });
  return (await client.send(new GetCallerIdentityCommand())).Account;
}

async function untilGone(url: string): Promise<boolean> {
  const tries = 100;
  for (let tried = 0; tried < tries; tried += 1) {
    const answered = await fetch(url).then(
      () => true,
      () => false,
    );
    if (!answered) return true;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return false;
}
