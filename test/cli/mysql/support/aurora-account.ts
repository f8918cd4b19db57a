/** An AWS account on loopback with mysqltest's database stacks: moto, the emulated global database and SSM tunnels. */

import { execFile } from 'node:child_process';
import { delimiter, dirname, resolve } from 'node:path';
import { startMoto } from '../../../../tools/moto/moto.ts';
import { backupOperations } from '../../../../tools/rehearse/aurora/backups.ts';
import { readAuroraClusters } from '../../../../tools/rehearse/aurora/declared.ts';
import { GlobalDatabase } from '../../../../tools/rehearse/aurora/global-database.ts';
import { trustRehearsalCa } from '../../../../tools/rehearse/aurora/logins.ts';
import { rdsOperations } from '../../../../tools/rehearse/aurora/operations.ts';
import type { Operations } from '../../../../tools/rehearse/aws/api-proxy.ts';
import { AwsApiError } from '../../../../tools/rehearse/aws/response.ts';
import { createRehearsalCa } from '../../../../tools/rehearse/ca.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { createDeployment } from '../../../../tools/trial/deploy.ts';
import { prepareAccount } from '../../../../tools/trial/try-deploy.ts';
import { copyFixtureRegions } from '../../../fixtures/copy-regions.ts';
import { mysqltest } from '../../../fixtures/regions/mysqltest.ts';
import { startAwsApi } from '../../../support/aws-api.ts';
import { checkout, type RunResult, temporaryFolder } from '../../../support/stacks/checkout.ts';
import { stacksAfter } from '../../../support/topology/synthesized.ts';

export async function startAuroraAccount(cleanup: AsyncDisposableStack) {
  const root = checkout(cleanup.adopt(temporaryFolder(), (folder) => folder.remove()).path);
  copyFixtureRegions(root, ['mysqltest']);
  const stacks = stacksAfter({ mysqltest }, 'mysqltest');
  const moto = cleanup.adopt(await startMoto({ accountId: mysqltest.account }), (started) => started.stop());
  const authority = await createRehearsalCa();
  const ca = { certificatePem: authority.certificate, privateKeyPem: authority.privateKey };
  const database = cleanup.adopt(new GlobalDatabase({ ca, folder: memoryTmpdir() }), (opened) => opened.close());
  const restored = cleanup.adopt(new GlobalDatabase({ ca, folder: memoryTmpdir() }), (opened) => opened.close());
  const { deploy, remove, registry } = createDeployment(moto);
  /** Tests change these. `restoredPort` is the port of the server behind a temporary cluster's endpoint. */
  const state = { lostRegion: '', restoredPort: 0, unpatchedRegion: '' };
  const operations: Operations = {
    ...rdsOperations(database, console.error),
    ...backupOperations({
      moto,
      database,
      restored,
      onRestored: async ({ server }) => {
        state.restoredPort = server.port;
      },
    }),
    'rds:DescribePendingMaintenanceActions': ({ region }) => {
      const actions = ['ca-certificate-rotation', ...(region === state.unpatchedRegion ? ['system-update'] : [])];
      const PendingMaintenanceActionDetails = { PendingMaintenanceAction: actions.map((Action) => ({ Action })) };
      return { PendingMaintenanceActions: { ResourcePendingMaintenanceActions: { PendingMaintenanceActionDetails } } };
    },
    'ec2:DescribeInstances': () => {
      const item = ['i-offline', 'i-online'].map((instanceId) => ({ instanceId, instanceState: { name: 'running' } }));
      return { reservationSet: { item: { instancesSet: { item } } } };
    },
    'ssm:StartSession': ({ region, parameters: { Target: instance, Parameters: forward } }) => {
      const host = String(Object(forward).host);
      const hasWriter = [database.writer?.region, database.detached?.region].includes(region);
      const isInactive = !host.includes('.cluster-ro-') && !hasWriter;
      const member = database.members.find((candidate) => candidate.region === region);
      const port = host.includes('-restore-') ? state.restoredPort : member?.server.port;
      if (instance === 'i-offline' || isInactive || !port)
        throw new AwsApiError('TargetNotConnected', `no route to ${host}`);
      return { SessionId: 'session', StreamUrl: String(port) };
    },
    'ssm:TerminateSession': () => ({}),
  };
  const unlessLost = new Proxy(operations, {
    get:
      (_, name: string): Operations[string] =>
      (call, caller) => {
        if (call.region === state.lostRegion) throw new AwsApiError('RegionLost', `${call.region} is lost`);
        return operations[name]?.(call, caller);
      },
  });
  const aws = await startAwsApi(moto, unlessLost);
  cleanup.defer(aws.stop);
  const env = {
    ...aws.env,
    PATH: [resolve('test/cli/mysql/support'), dirname(process.execPath), process.env['PATH']].join(delimiter),
  };
  /** Runs `picl-idp` as a process, which must exit by itself. */
  const piclIdp = (line: string) =>
    new Promise<RunResult>((done) =>
      execFile(
        process.execPath,
        ['bin/picl-idp.cjs', ...line.split(' ')],
        { cwd: root, env },
        (error, stdout, stderr) => done({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
      ),
    );
  const deployLayers = async (...layers: string[]) => {
    const [failure] = await deploy(stacks.filter(({ layer = '' }) => layers.includes(layer)));
    if (failure !== undefined) throw new Error(JSON.stringify(failure));
  };
  const deployDatabase = async () => {
    await deployLayers('mysql');
    await trustRehearsalCa({ account: mysqltest.account, moto, registry, authority });
    for (const cluster of readAuroraClusters(registry)) await database.add(cluster);
  };
  const removeLayers = async (...layers: string[]) => {
    for (const stack of layers.flatMap((name) => stacks.filter(({ layer }) => layer === name).toReversed()))
      await remove(stack);
  };

  await prepareAccount(moto, stacks, [mysqltest.publicZone]);
  await deployLayers('lifetime', 'secrets', 'network', 'data');
  const { code, stderr } = await piclIdp('keys init mysqltest');
  if (code !== 0) throw new Error(stderr);
  await deployDatabase();
  return {
    root,
    stacks,
    moto,
    registry,
    ca,
    database,
    state,
    operations,
    env,
    piclIdp,
    deployLayers,
    deployDatabase,
    removeLayers,
  };
}
