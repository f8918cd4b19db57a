/**
 * The sandbox program of the destroy test. It deploys loadtest to moto without booting instances, runs
 * `npm run destroy -- loadtest`, and prints the result and the remaining stacks as JSON.
 */

import { execFile } from 'node:child_process';
import { stacksOf } from '../../../../cli/topology/assembly.ts';
import { startMoto } from '../../../../tools/moto/moto.ts';
import { startAwsEndpoints } from '../../../../tools/rehearse/aws/aws.ts';
import { createRehearsalCa } from '../../../../tools/rehearse/ca.ts';
import { startDns } from '../../../../tools/rehearse/dns/dns.ts';
import { openNetwork } from '../../../../tools/rehearse/network/network.ts';
import { openOperatorWorkstation } from '../../../../tools/rehearse/operator-workstation.ts';
import { configureSandbox } from '../../../../tools/rehearse/sandbox.ts';
import { createStacks } from '../../../../tools/rehearse/stacks.ts';
import { createDeployment } from '../../../../tools/trial/deploy.ts';
import { prepareAccount } from '../../../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../../../fixtures/environments.ts';
import { sharedAssembly, sharedStacks } from '../../../support/topology/assembly.ts';

const LOADTEST = fixtureEnvironment('loadtest');
/** The command polls its stacks every five seconds, so it takes about a minute. */
const DESTROY_TIMEOUT_MS = 600_000;
const NO_MACHINES = { running: [], run: () => Promise.reject(new RangeError('this test runs no instances')) };
const NO_HEALTH = { health: () => [] };

const wanted = stacksOf(sharedStacks(), 'loadtest');
const moto = await startMoto({ accountId: LOADTEST.account, managedPolicies: true });
await prepareAccount(moto, wanted, [LOADTEST.publicZone]);
const deployment = createDeployment(moto);
const stacks = createStacks(deployment, async () => undefined);
await stacks.deploy(wanted);
const authority = await createRehearsalCa();
const world = { account: LOADTEST.account, moto, registry: deployment.registry, authority };
const authorityFile = configureSandbox(authority);
await openNetwork(world);
await startDns(world, { balancers: NO_HEALTH });
await startAwsEndpoints(world, { machines: NO_MACHINES, balancers: NO_HEALTH, deployment: stacks });
const { environment } = openOperatorWorkstation(world, { instances: NO_MACHINES, caBundleFile: authorityFile });

// Run it asynchronously, because this process serves its API calls.
const ended = await new Promise<object>((resolve) => {
  const command = ['cli/picl-idp.ts', 'destroy', 'loadtest', '--yes', '--assembly', sharedAssembly()];
  const options = { env: { ...process.env, ...environment }, timeout: DESTROY_TIMEOUT_MS };
  execFile(process.execPath, command, options, (error, stdout, stderr) =>
    resolve({ code: error?.code ?? 0, stdout, stderr }),
  );
});
const left = stacks.stacks.filter((one) => one.status !== 'DELETE_COMPLETE').map(({ name }) => name);
console.log(JSON.stringify({ ...ended, left, resources: deployment.registry.resources.length }));
process.exit();
