/**
 * The startup steps of a rehearsal (the local emulation of AWS). They take an empty AWS account to a working service,
 * in the order of `docs/aws.md`. `cdk deploy` is emulated, and the `picl-idp` commands are real.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type AssembledStack, asObject } from '../../cli/assembly.ts';
import { internalName, regionalName } from '../../lib/names.ts';
import { CQL_PORT } from '../../lib/ports.ts';
import { hasStore, primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import type { Rehearsal } from './rehearsal.ts';
import { restoreSecrets, startCassandraNodes } from './saved-state.ts';
import type { EmulatedAccount } from './types.ts';

/**
 * How many Cassandra nodes start concurrently after the first. Two regions have six nodes, so the other five start
 * together.
 */
const CONCURRENT_NODE_STARTS = '5';
/** With MySQL, this includes most of the instances' boot time. */
const HEALTHY_TIMEOUT_MS = 600_000;
const RESPONSE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 1000;
/** A health check reaches only one instance of each service, and each retries its connection to Cassandra every 5 s. */
const HEALTHY_ROUNDS = 10;

export interface Step {
  /** The command as an operator would type it. */
  readonly name: string;
  readonly run: (report: (line: string) => void) => Promise<unknown>;
}

interface StartOptions {
  readonly environment: Environment;
  readonly stacksToDeploy: readonly AssembledStack[];
  /** The cloud assembly directory that the stacks were read from. */
  readonly assembly: string;
  /** The directory with the volumes and secrets of a previous rehearsal, if any. */
  readonly folder: string;
  /** If set, services run only in this region. */
  readonly only: string | undefined;
}

export function createStartupSteps(
  { emulator, stacks, operator, waitForOpenSearch }: Rehearsal,
  { environment, stacksToDeploy, assembly, folder, only: onlyRegion }: StartOptions,
): readonly Step[] {
  const { name } = environment;
  const secretsStacks = stacksToDeploy.filter(({ layer }) => layer === 'secrets');
  const earlyStackNames = new Set(secretsStacks.flatMap((stack) => [stack.name, ...stack.dependencies]));
  const [earlyStacks, remainingStacks] = [true, false].map((isEarly) =>
    stacksToDeploy.filter((stack) => earlyStackNames.has(stack.name) === isEarly),
  );
  let hasSavedState = false;
  const deployStep = (pattern: string, chosen: readonly AssembledStack[] = []): Step => ({
    name: `npx cdk deploy "${name}-${pattern}"`,
    run: (report) => stacks.deploy(chosen, report),
  });
  const doctorStep: Step = {
    name: `npx picl-idp doctor ${name} --fix`,
    run: (report) => operator.runCli(['doctor', name, '--fix', '--assembly', assembly], report),
  };
  // A single-instance environment has no secrets stacks, and needs no initialization commands.
  if (secretsStacks.length === 0) {
    const heartbeat = `https://${environment.accountsName}/__heartbeat__`;
    return [
      doctorStep,
      deployStep('*', stacksToDeploy),
      { name: 'wait for the instance to respond', run: () => waitUntilHealthy([heartbeat]) },
    ];
  }
  const cassandraStep: Step = {
    name: `npx picl-idp cluster init ${name} --at-once ${CONCURRENT_NODE_STARTS}`,
    run: async (report) => {
      if (hasSavedState) await startCassandraNodes(emulator);
      // Open an SSM tunnel to Cassandra (internal DNS name `ring`) through a dbwriter instance.
      const target = { role: 'dbwriter', host: internalName(environment, 'ring'), port: CQL_PORT };
      const tunnelAddress = await operator.session(target);
      await operator.runCli(
        [
          'cluster',
          'init',
          name,
          '--store',
          'cassandra',
          '--contact',
          tunnelAddress,
          '--at-once',
          CONCURRENT_NODE_STARTS,
        ],
        report,
      );
    },
  };
  const mysqlStep: Step = {
    name: `npx picl-idp cluster init ${name} --store mysql`,
    run: async (report) => {
      // The command connects through a service instance, which may still be booting.
      await waitUntilHealthy([
        `https://${regionalName(environment.accountsName, primaryRegion(environment))}/__lbheartbeat__`,
      ]);
      await operator.runCli(['cluster', 'init', name, '--store', 'mysql'], report);
    },
  };
  return [
    doctorStep,
    deployStep('*-secrets', earlyStacks),
    {
      name: `npx picl-idp keys init ${name}`,
      run: async (report) => {
        hasSavedState = await restoreSecrets(emulator, folder);
        await operator.runCli(['keys', 'init', name], report);
      },
    },
    deployStep('*', remainingStacks),
    {
      name: `npx picl-idp logs init ${name}`,
      run: async (report) => {
        // On AWS, the deploy itself waits for the OpenSearch domain.
        await waitForOpenSearch();
        await operator.runCli(['logs', 'init', name], report);
      },
    },
    ...(hasStore(environment, 'cassandra') ? [cassandraStep] : []),
    ...(hasStore(environment, 'mysql') ? [mysqlStep] : []),
    {
      name: 'wait for the services to connect to the database',
      run: () => waitUntilHealthy(healthCheckUrls(emulator, onlyRegion), HEALTHY_ROUNDS),
    },
  ];
}

/**
 * Returns the URLs of the Route 53 health checks. `onlyRegion` selects those whose host name starts with that region.
 */
function healthCheckUrls({ registry }: EmulatedAccount, onlyRegion = ''): readonly string[] {
  return registry.ofType('AWS::Route53::HealthCheck').flatMap(({ declared }) => {
    const { FullyQualifiedDomainName: host, ResourcePath: path } = asObject(declared['HealthCheckConfig']);
    return typeof host === 'string' && host.startsWith(onlyRegion) ? `https://${host}${path}` : [];
  });
}

/** Waits until all URLs have returned 200 in `rounds` consecutive polls. */
async function waitUntilHealthy(urls: readonly string[], rounds = 1): Promise<void> {
  const deadline = Date.now() + HEALTHY_TIMEOUT_MS;
  for (let healthyRounds = 0; healthyRounds < rounds; ) {
    await sleep(POLL_INTERVAL_MS);
    const results = await Promise.all(urls.map(isHealthy));
    const failing = urls.find((_url, index) => !results[index]);
    if (failing !== undefined && Date.now() > deadline)
      throw new Error(`timed out waiting for ${failing} to return 200`);
    healthyRounds = failing === undefined ? healthyRounds + 1 : 0;
  }
}

async function isHealthy(url: string): Promise<boolean> {
  const response = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) }).catch(() => undefined);
  await response?.arrayBuffer();
  return response?.status === 200;
}
