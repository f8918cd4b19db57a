/** Brings a rehearsal (the local emulation of AWS) from an empty account to a working service with `picl-idp deploy`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { asObject } from '../../cli/topology/assembly.ts';
import type { Rehearsal } from './rehearsal.ts';
import type { EmulatedAccount } from './types.ts';

/** Two regions have six Cassandra nodes, so all but the first start together. */
const CONCURRENT_NODE_STARTS = '5';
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

interface DeployTarget {
  readonly environment: string;
  /** The cloud assembly directory. */
  readonly assembly: string | undefined;
  /** If set, services run only in this region. */
  readonly only?: string | undefined;
  /** The checkout whose command runs the first deploy. @default this one */
  readonly checkout?: string | undefined;
}

/** Returns the arguments of `picl-idp`. In a rehearsal, alarms never fire and the nightly deletion never runs. */
export function deployArguments({ environment, assembly, only }: DeployTarget): readonly string[] {
  return [
    'deploy',
    environment,
    '--yes',
    ...(assembly === undefined ? [] : ['--assembly', assembly]),
    ...(only === undefined ? [] : ['--smoke-test-regions', only]),
    '--skip-check',
    'nightly-deletion',
    '--at-once',
    CONCURRENT_NODE_STARTS,
    '--watch',
    '0',
  ];
}

export function createStartupSteps({ emulator, operator }: Rehearsal, target: DeployTarget): readonly Step[] {
  const parameters = deployArguments(target);
  return [
    // Only an administrator can set up an empty account.
    {
      name: `npx picl-idp ${parameters.join(' ')}`,
      run: (report) => operator.runCliAsAdministrator(parameters, report, target.checkout),
    },
    {
      name: 'wait for the services to connect to the database',
      run: () => waitUntilHealthy(healthCheckUrls(emulator, target.only)),
    },
  ];
}

/**
 * Returns the URLs of the Route 53 health checks. `onlyRegion` selects those whose host name starts with that region.
 */
function healthCheckUrls({ registry }: EmulatedAccount, onlyRegion = ''): readonly string[] {
  return registry.ofType('AWS::Route53::HealthCheck').flatMap(({ declared }) => {
    const { FullyQualifiedDomainName: host, ResourcePath: path } = asObject(declared['HealthCheckConfig']);
    // A storage node's direct name has no certificate, and `sync init` has already waited for that node.
    if (typeof host !== 'string' || host.startsWith('direct.')) return [];
    return host.startsWith(onlyRegion) ? `https://${host}${path}` : [];
  });
}

/** Waits until all URLs have returned 200 in `HEALTHY_ROUNDS` consecutive polls. */
async function waitUntilHealthy(urls: readonly string[]): Promise<void> {
  const deadline = Date.now() + HEALTHY_TIMEOUT_MS;
  for (let healthyRounds = 0; urls.length > 0 && healthyRounds < HEALTHY_ROUNDS;) {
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
