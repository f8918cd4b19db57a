/** Tests `picl-idp backups fetch` and doctor's check of the copies, with moto's EC2 and a stand-in for AWS Backup. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { type FetchOptions, fetchCopies } from '../../../cli/backups/fetch.ts';
import { readBackups } from '../../../cli/cassandra/cluster/aws-backups.ts';
import { backupSets } from '../../../cli/cassandra/ring/restore/backup-sets.ts';
import { backupCopiesCheck } from '../../../cli/doctor/backups.ts';
import { ringPlan } from '../../../lib/model/ring-plan.ts';
import type { Environment } from '../../../regions/schema.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { captureCommand } from '../../support/cli/picl-idp.ts';
import { tempDir } from '../../support/temp-dir.ts';

const environment = fixtureEnvironment('hardened');
const SECOND_ACCOUNT = '777777777777';
const AURORA_COPY = 'arn:aws:rds:us-east-1:333333333333:cluster-snapshot:awsbackup:copyjob-1';
const seconds = (time: string) => Date.parse(time) / 1000;
const copyOf = (ResourceArn: string, time: string, fields = {}) => ({
  ResourceArn,
  RecoveryPointArn: ResourceArn,
  CreationDate: seconds(time),
  Status: 'COMPLETED',
  ...fields,
});
/**
 * The recovery points in the second account, by vault. The daily backup of ring-2 failed, so `backups start` took
 * snapshots of both nodes after midnight.
 */
const COPIES: Readonly<Record<string, readonly object[]>> = {
  'hardened-ring': [
    copyOf('ring-1', '2025-03-05T00:30:00Z', { RecoveryPointArn: 'ring-1-on-demand' }),
    copyOf('ring-1', '2025-03-04T09:12:07Z'),
    copyOf('ring-2', '2025-03-05T00:30:00Z'),
    copyOf('ring-3', '2025-03-05T09:12:07Z', { Status: 'CREATING' }),
  ],
  'hardened-mysql': [copyOf('aurora', '2025-03-04T09:40:00Z')],
};
/** An original and an untagged copy. Unlike EC2, moto gives a copy the volume id of its original. */
const SNAPSHOTS = ['0a1b2c3d', 'ffffffff'].map(
  (id) => `<item><snapshotId>snap-${id}</snapshotId><volumeId>vol-${id}</volumeId></item>`,
);

let moto: Moto;
let jobs: Record<string, unknown>[] = [];
/** The recovery point whose copy jobs fail. */
let failing = '';

const callEc2 = async (operation: string, parameters: object) =>
  (await moto.call({ service: 'ec2', region: 'us-east-1', operation, parameters })) as Record<string, string>;

async function startJob(request: Record<string, string>) {
  const source = request['RecoveryPointArn'] ?? '';
  let destination = AURORA_COPY;
  if (source !== 'aurora' && source !== failing) {
    const { VolumeId } = await callEc2('CreateVolume', { AvailabilityZone: 'us-east-1a', Size: 1 });
    const Tags = [{ Key: 'picl-idp:volume', Value: `hardened/${source}` }];
    const TagSpecifications = [{ ResourceType: 'snapshot', Tags }];
    const { SnapshotId } = await callEc2('CreateSnapshot', { VolumeId, TagSpecifications });
    destination = `arn:aws:ec2:us-east-1::snapshot/${SnapshotId}`;
  }
  const outcome = source === failing ? { State: 'FAILED', StatusMessage: 'Access denied' } : { State: 'RUNNING' };
  const job = { ...request, ...outcome, SourceRecoveryPointArn: source, DestinationRecoveryPointArn: destination };
  jobs.push({ ...job, CopyJobId: String(jobs.length) });
  return { CopyJobId: String(jobs.length - 1) };
}

/** Each running job completes after it has been described once. */
function describeJob(id: string) {
  const job = jobs[Number(id)] ?? {};
  const described = { ...job };
  if (job['State'] === 'RUNNING') job['State'] = 'COMPLETED';
  return { CopyJob: described };
}

const server = createServer(async (request, reply) => {
  const body = await text(request);
  const url = new URL(request.url ?? '', 'http://aws');
  const [, collection, id = ''] = url.pathname.split('/');
  const isSecond = request.headers.authorization?.includes('Credential=second/') === true;
  const send = (result: object) => reply.end(JSON.stringify(result));
  const account = isSecond ? SECOND_ACCOUNT : environment.account;
  const vault = url.searchParams.get('destinationVaultArn');
  if (body.includes('Action=DescribeSnapshots')) reply.end(`<R><snapshotSet>${SNAPSHOTS.join('')}</snapshotSet></R>`);
  else if (collection === '')
    reply.end(`<R><GetCallerIdentityResult><Account>${account}</Account></GetCallerIdentityResult></R>`);
  else if (vault !== null) send({ CopyJobs: jobs.filter((job) => job['DestinationBackupVaultArn'] === vault) });
  else if (!isSecond) reply.writeHead(403).end('{"__type":"AccessDeniedException"}');
  else if (collection === 'backup-vaults') send({ RecoveryPoints: COPIES[id] });
  else send(request.method === 'PUT' ? await startJob(JSON.parse(body)) : describeJob(id));
});

const credentialsFile = join(tempDir(), 'credentials');
beforeAll(async () => {
  moto = await startMoto({ accountId: environment.account });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const profile = (name: string) => `[${name}]\naws_access_key_id=${name}\naws_secret_access_key=test\n`;
  writeFileSync(credentialsFile, profile('second') + profile('other'));
  Object.assign(process.env, moto.environment, {
    AWS_ENDPOINT_URL_BACKUP: url,
    AWS_ENDPOINT_URL_STS: url,
    AWS_SHARED_CREDENTIALS_FILE: credentialsFile,
  });
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  server.close().closeAllConnections();
  await moto.stop();
});
beforeEach(() => {
  jobs = [];
  failing = '';
});

function fetch(options: Partial<FetchOptions>, target: Environment = environment) {
  const clock = { now: Date.now, sleep: async () => undefined };
  return captureCommand(async (output) => {
    await fetchCopies(target, { profile: 'second', region: 'us-east-1', json: false, ...options }, { output, clock });
    return 0;
  });
}

async function doctor(target: Environment) {
  const findings = await backupCopiesCheck.run({
    environment: target,
    stacks: [],
    fix: false,
    resolveNs: async () => [],
  });
  return findings.map(({ subject, verdict }) => `${subject}: ${verdict}`);
}

test('lists the first completed copy of each resource by the day on which their backup run started', async () => {
  expect((await fetch({})).stdout.split('\n').slice(2)).toEqual([
    '2025-03-04  cassandra  us-east-1  2',
    '2025-03-04  mysql      us-east-1  1',
    '',
  ]);
});

test('a second run repeats only the failed copy, and ring restore then finds the backup under its original day', async () => {
  failing = 'ring-2';
  await expect(fetch({ backup: '2025-03-04' })).rejects.toMatchObject({
    message: 'ring-2 was not fetched; run this command again before you restore',
    cause: { message: 'Access denied' },
  });
  failing = '';
  const { stdout } = await fetch({ backup: '2025-03-04' });
  expect(jobs.map((job) => job['RecoveryPointArn']).sort()).toEqual(['aurora', 'ring-1', 'ring-2', 'ring-2']);
  expect(jobs.at(-1)).toMatchObject({
    SourceBackupVaultName: 'hardened-ring',
    DestinationBackupVaultArn: 'arn:aws:backup:us-east-1:333333333333:backup-vault:hardened-ring',
    IamRoleArn: 'arn:aws:iam::777777777777:role/picl-idp-hardened-fetch-us-east-1',
  });
  expect(stdout.split('\n').slice(1)).toEqual([
    '  npx picl-idp ring restore hardened --backup 2025-03-04T09:00:00Z --all',
    `  npx picl-idp cluster restore hardened --snapshot ${AURORA_COPY}`,
    '',
  ]);
  const sets = backupSets(await readBackups(environment, ringPlan(environment)));
  expect(sets.map(({ name, backups }) => [name, [...backups.keys()]])).toEqual([
    ['2025-03-04T09:00:00Z', ['ring-1', 'ring-2']],
  ]);
}, 60_000);

test('ring restore ignores a copy that an interrupted run did not tag, and warns about it', async () => {
  const warn = jest.spyOn(console, 'error').mockImplementation(() => undefined);
  process.env['AWS_ENDPOINT_URL_EC2'] = process.env['AWS_ENDPOINT_URL_BACKUP'];
  const backups = await readBackups(environment, ringPlan(environment)).finally(() => {
    delete process.env['AWS_ENDPOINT_URL_EC2'];
  });
  expect(backups.get('ring-1')?.map(({ id }) => id)).toEqual(['snap-0a1b2c3d']);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('snap-ffffffff in us-east-1 is ignored'));
  warn.mockRestore();
});

test.each([
  [{ backup: '2025-03-05' }, '--backup: got "2025-03-05", allowed: 2025-03-04'],
  [{ region: 'us-east-2' }, '--region: got "us-east-2", allowed: us-east-1, us-west-2'],
  [{ profile: 'other' }, 'credentials of profile other: got account 333333333333, expected account 777777777777'],
])('rejects %j before it starts a job', async (options, message) => {
  await expect(fetch({ backup: '2025-03-04', ...options })).rejects.toThrow(message);
  expect(jobs).toEqual([]);
});

test('doctor warns while an environment that keeps data has no second account', async () => {
  expect(await doctor(fixtureEnvironment('prod'))).toEqual(['backups in a second account: warning']);
  expect(await doctor(fixtureEnvironment('loadtest'))).toEqual([]);
  await expect(fetch({}, fixtureEnvironment('prod'))).rejects.toThrow('set backups.copyToAccount');
});

test("doctor judges each vault by its resources' newest copy jobs", async () => {
  const job = (vault: string, ResourceArn: string, State: string, CreationDate: number) => {
    const DestinationBackupVaultArn = `arn:aws:backup:us-east-1:${SECOND_ACCOUNT}:backup-vault:${vault}`;
    return { DestinationBackupVaultArn, ResourceArn, State, CreationDate };
  };
  jobs = [
    job('hardened-ring', 'ring-1', 'COMPLETED', 2),
    job('hardened-ring', 'ring-2', 'FAILED', 1),
    job('hardened-mysql', 'cluster', 'COMPLETED', 2),
    job('hardened-mysql', 'cluster', 'FAILED', 1),
  ];
  expect(await doctor(environment)).toEqual([
    'backups in a second account: cassandra us-east-1: fault',
    'backups in a second account: mysql us-east-1: ok',
    'backups in a second account: cassandra us-west-2: warning',
    'backups in a second account: mysql us-west-2: warning',
  ]);
});
