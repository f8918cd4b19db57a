/** Tests `picl-idp keys renew` and doctor's certificate check against moto's Secrets Manager. */

import { X509Certificate } from 'node:crypto';
import { EC2Client, RunInstancesCommand } from '@aws-sdk/client-ec2';
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import * as z from 'zod';
import { createLogCertificate } from '../../../app/cli/keys/log-certificates.ts';
import { createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { DAY_MS } from '../../../app/platform/durations.ts';
import { declaredSecrets } from '../../../cli/aws/secrets/declared-secrets.ts';
import { environmentKeysTarget } from '../../../cli/aws/secrets/keys-target.ts';
import { openSecretStore } from '../../../cli/aws/secrets/secret-store.ts';
import { certificatesCheck } from '../../../cli/doctor/certificates.ts';
import { initKeys } from '../../../cli/keys/init.ts';
import { type RenewOptions, renewCertificates } from '../../../cli/keys/renew.ts';
import type { Environment } from '../../../regions/schema.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { smallEnvironment } from '../../support/cli/environment.ts';
import { captureCommand } from '../../support/cli/picl-idp.ts';
import { DEV } from '../../support/construct-stack.ts';

const TEST_TIMEOUT_MS = 60_000;
const WITH_CERTIFICATES = [
  'authority log-authority',
  'certificate log-router',
  'authority ring-authority/nodes',
  'authority ring-authority/clients',
  'certificate log-agent',
  'certificate ring-node/ring-1',
  'certificate ring-node/ring-7',
];

let moto: Moto;
let client: SecretsManagerClient;
let other: SecretsManagerClient;
/** Has a unique name per test, to isolate the tests. */
let environment: Environment;
let tests = 0;

beforeAll(async () => {
  moto = await startMoto({ accountId: '333333333333' });
  const settings = { endpoint: moto.url, credentials: { accessKeyId: 'moto', secretAccessKey: 'moto' } };
  client = new SecretsManagerClient({ ...settings, region: 'us-east-1' });
  other = new SecretsManagerClient({ ...settings, region: 'us-west-2' });
  Object.assign(process.env, moto.environment);
}, MOTO_START_TIMEOUT_MS);
afterAll(() => moto.stop());

beforeEach(() => {
  tests += 1;
  environment = smallEnvironment(`renew${tests}`);
});

const nameOf = (secret: string) => `picl-idp/${environment.name}/${secret}`;
const renew = (options: Partial<RenewOptions> = {}) =>
  captureCommand((output) =>
    renewCertificates(environmentKeysTarget(environment), { json: false, ...options }, output),
  );
const examined = () =>
  certificatesCheck.run({ environment, stacks: [], fix: false, resolveNs: async () => [], contact: undefined });
const inDays = (days: number) => new Date(Date.now() + days * DAY_MS).toISOString().slice(0, 10);

/** Simulates deploying the secrets stack: creates empty secrets and their replicas. */
async function deploy(): Promise<void> {
  for (const { name, replicaRegions } of declaredSecrets(environment)) {
    const replicas = replicaRegions.map((region) => ({ Region: region }));
    await client.send(new CreateSecretCommand({ Name: name, AddReplicaRegions: replicas }));
  }
}

async function init(): Promise<void> {
  await captureCommand((output) => initKeys(environment, { dryRun: false, json: false }, output));
}

async function storedValue(secret: string, from = client) {
  const { SecretString: text } = await from.send(new GetSecretValueCommand({ SecretId: nameOf(secret) }));
  return JSON.parse(text ?? '');
}

async function put(secret: string, value: unknown): Promise<void> {
  await client.send(new PutSecretValueCommand({ SecretId: nameOf(secret), SecretString: JSON.stringify(value) }));
}

/** Replaces a node's client-facing certificate with one issued `days` ago. */
async function age(node: string, days: number): Promise<void> {
  const authority = await storedValue('ring-authority/clients');
  const identity = { address: '10.20.40.20', domainNames: [`${node}.internal.idp.example.org`] } as const;
  const clients = await createNodeCertificate(authority, identity, Date.now() - days * DAY_MS);
  await put(`ring-node/${node}`, { ...(await storedValue(`ring-node/${node}`)), clients });
}

test(
  'doctor reports missing, valid and expiring certificates with the command to run',
  async () => {
    expect((await examined()).map(({ verdict }) => verdict)).toEqual(WITH_CERTIFICATES.map(() => 'cannot-tell'));
    await deploy();
    const missing = { verdict: 'fault', detail: 'is missing', remedy: `npx picl-idp keys init ${environment.name}` };
    expect(await examined()).toEqual(
      WITH_CERTIFICATES.map((name) => ({ subject: name.replace(' ', ` ${nameOf('')}`), ...missing })),
    );
    await init();
    expect((await examined()).map(({ verdict }) => verdict)).toEqual(WITH_CERTIFICATES.map(() => 'ok'));
    const authority = await storedValue('log-authority');
    await put(
      'log-router',
      await createLogCertificate(authority, 'logs.internal.idp.example.org', Date.now() - 675 * DAY_MS),
    );
    await age('ring-1', 731);
    const remedy = `npx picl-idp keys renew ${environment.name}`;
    expect((await examined()).filter(({ verdict }) => verdict !== 'ok')).toEqual([
      {
        subject: `certificate ${nameOf('log-router')}`,
        verdict: 'fault',
        remedy,
        detail: expect.stringMatching(/^expires on \d{4}-\d\d-\d\d, in 5[45] days$/),
      },
      {
        subject: `certificate ${nameOf('ring-node/ring-1')}`,
        verdict: 'fault',
        remedy,
        detail: `expired on ${inDays(-1)}`,
      },
    ]);
  },
  TEST_TIMEOUT_MS,
);

test(
  'renews certificates with the same CA and names, and skips recently issued ones',
  async () => {
    await deploy();
    await init();
    await age('ring-1', 560);
    const before = await storedValue('ring-node/ring-1');
    const sorted = (text: string) => text.trimEnd().split('\n').sort();
    const kept = ['log-agent', 'log-router', 'ring-node/ring-7'].map(
      (name) => `${nameOf(name)}: unchanged, valid until ${inDays(730)}`,
    );
    const wouldRenew = `${nameOf('ring-node/ring-1')}: would be renewed, expires on ${inDays(170)}`;
    expect(sorted((await renew({ dryRun: true })).stdout)).toEqual([...kept, wouldRenew].sort());
    expect(await storedValue('ring-node/ring-1')).toEqual(before);
    const renewed = `${nameOf('ring-node/ring-1')}: renewed, valid until ${inDays(730)}`;
    const copies = '2 replicas in other regions are in sync';
    const { code, stdout } = await renew();
    expect({ code, lines: sorted(stdout) }).toEqual({ code: 0, lines: [...kept, renewed, copies].sort() });
    const after = await storedValue('ring-node/ring-1', other);
    expect(after).toMatchObject({
      nodesAuthorityPem: before.nodesAuthorityPem,
      clientsAuthorityPem: before.clientsAuthorityPem,
    });
    for (const use of ['internode', 'clients'] as const) {
      const [old, made] = [before[use], after[use]].map(({ certificatePem }) => new X509Certificate(certificatePem));
      expect(made?.serialNumber).not.toBe(old?.serialNumber);
      expect(made?.checkIP('10.20.40.20')).toBe('10.20.40.20');
    }
    expect((await renew()).stdout).not.toContain('renewed');
  },
  TEST_TIMEOUT_MS,
);

test(
  'one of two concurrent replacements wins, and the previous value stays readable',
  async () => {
    await deploy();
    await init();
    const store = await openSecretStore();
    const [secret] = declaredSecrets(environment);
    if (secret === undefined) throw new RangeError('there is no secret');
    expect(await store.readPrevious(secret, z.unknown())).toBeUndefined();
    const first = await store.read(secret, z.unknown());
    const version = (await store.stateOf(secret))?.currentVersion ?? '';
    const made = await Promise.all(['one', 'other'].map((value) => store.replaceVersion(secret, version, { value })));
    expect([...made].sort()).toEqual(['made', 'there']);
    expect(await store.read(secret, z.unknown())).toEqual({ value: made[0] === 'made' ? 'one' : 'other' });
    expect(await store.readPrevious(secret, z.unknown())).toEqual(first);
    const then = { at: await store.changedAt(secret), value: await store.read(secret, z.unknown()) };
    for (const value of ['later', 'latest']) await store.replace(secret, { value });
    expect(await store.readPrevious(secret, z.unknown(), then.at)).toEqual(then.value);
    expect(await store.readPrevious(secret, z.unknown(), Date.now() + 60_000)).toEqual({ value: 'later' });
    store.close();
  },
  TEST_TIMEOUT_MS,
);

test(
  'finds instances by role and launch time',
  async () => {
    const ec2 = new EC2Client({
      endpoint: moto.url,
      region: 'us-west-2',
      credentials: { accessKeyId: 'moto', secretAccessKey: 'moto' },
    });
    const Tags = Object.entries({ 'picl-idp:environment': environment.name, 'picl-idp:role': 'webhead' }).map(
      ([Key, Value]) => ({ Key, Value }),
    );
    const { Instances: [instance] = [] } = await ec2.send(
      new RunInstancesCommand({
        ImageId: 'ami-00000000',
        MinCount: 1,
        MaxCount: 1,
        InstanceType: 'm7g.large',
        TagSpecifications: [{ ResourceType: 'instance', Tags }],
      }),
    );
    ec2.destroy();
    const { startedBefore } = environmentKeysTarget(environment);
    expect(await startedBefore('webhead', Date.now() + DAY_MS)).toEqual([`${instance?.InstanceId} in us-west-2`]);
    expect(await startedBefore('webhead', Date.now() - DAY_MS)).toEqual([]);
    expect(await startedBefore('dbwriter', Date.now() + DAY_MS)).toEqual([]);
  },
  TEST_TIMEOUT_MS,
);

test(
  'nothing is renewed while a secret has no value',
  async () => {
    await deploy();
    await expect(renew()).rejects.toThrow(
      `secret ${nameOf('log-router')} has no value: npx picl-idp keys init ${environment.name}`,
    );
  },
  TEST_TIMEOUT_MS,
);

test('a single-instance environment has no certificates to renew', () =>
  expect(() => environmentKeysTarget(DEV)).toThrow(
    'environment: got dev, expected a two-region environment; a single instance generates its own secrets',
  ));
