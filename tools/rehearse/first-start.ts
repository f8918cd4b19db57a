/**
 * The startup steps of a rehearsal (the local emulation of AWS). They take an empty AWS account to a working service,
 * in the order of `docs/aws.md`. `cdk deploy` is emulated, and the `picl-idp` commands are real.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type AssembledStack, asObject } from '../../cli/assembly.ts';
import { internalName } from '../../lib/names.ts';
import { CQL_PORT } from '../../lib/ports.ts';
import type { Environment } from '../../regions/schema.ts';
import type { Rehearsal } from './rehearsal.ts';
import { restoreSecrets, startCassandraNodes } from './saved-state.ts';
import type { EmulatedAccount } from './world.ts';

/** How many Cassandra nodes start concurrently after the first. Five covers all remaining nodes of two regions. */
const AT_ONCE = '5';
const HEALTHY_TIMEOUT_MS = 180_000;
const RESPONSE_TIMEOUT_MS = 5000;
const POLL_MS = 1000;

export interface Step {
  /** The command as an operator would type it. */
  readonly name: string;
  readonly run: (say: (line: string) => void) => Promise<unknown>;
}

interface StartOptions {
  readonly environment: Environment;
  readonly wanted: readonly AssembledStack[];
  /** The cloud assembly directory that the stacks were read from. */
  readonly assembly: string;
  /** The directory with the volumes and secrets of a previous rehearsal, if any. */
  readonly folder: string;
  /** If set, services run only in this region. */
  readonly only: string | undefined;
}

export function firstStart(
  { world, stacks, operator, searchStarted }: Rehearsal,
  { environment, wanted, assembly, folder, only }: StartOptions,
): readonly Step[] {
  const { name } = environment;
  const secrets = wanted.filter(({ layer }) => layer === 'secrets');
  const needed = new Set(secrets.flatMap((stack) => [stack.name, ...stack.dependencies]));
  const [first, others] = [true, false].map((isNeeded) =>
    wanted.filter((stack) => needed.has(stack.name) === isNeeded),
  );
  let hasData = false;
  const deploy = (pattern: string, chosen: readonly AssembledStack[] = []): Step => ({
    name: `npx cdk deploy "${name}-${pattern}"`,
    run: (say) => stacks.deploy(chosen, say),
  });
  const doctor: Step = {
    name: `npx picl-idp doctor ${name} --fix`,
    run: (say) => operator.picl(['doctor', name, '--fix', '--assembly', assembly], say),
  };
  // A single-instance environment has no secrets stacks, and needs no initialization commands.
  if (secrets.length === 0) {
    const heartbeat = `https://${environment.accountsName}/__heartbeat__`;
    return [
      doctor,
      deploy('*', wanted),
      { name: 'wait for the instance to respond', run: () => waitUntilHealthy([heartbeat]) },
    ];
  }
  return [
    doctor,
    deploy('*-secrets', first),
    {
      name: `npx picl-idp keys init ${name}`,
      run: async (say) => {
        hasData = await restoreSecrets(world, folder);
        await operator.picl(['keys', 'init', name], say);
      },
    },
    deploy('*', others),
    {
      name: `npx picl-idp logs init ${name}`,
      run: async (say) => {
        // On AWS, the deploy itself waits for the OpenSearch domain.
        await searchStarted();
        await operator.picl(['logs', 'init', name], say);
      },
    },
    {
      name: `npx picl-idp cluster init ${name} --at-once ${AT_ONCE}`,
      run: async (say) => {
        if (hasData) await startCassandraNodes(world);
        const target = { role: 'dbwriter', host: internalName(environment, 'ring'), port: CQL_PORT };
        const contact = await operator.session(target);
        await operator.picl(['cluster', 'init', name, '--contact', contact, '--at-once', AT_ONCE], say);
      },
    },
    { name: 'wait for the services to connect to Cassandra', run: () => waitUntilHealthy(checkedUrls(world, only)) },
  ];
}

/** Returns the URLs of the Route 53 health checks. */
function checkedUrls({ registry }: EmulatedAccount, only = ''): readonly string[] {
  return registry.ofType('AWS::Route53::HealthCheck').flatMap(({ declared }) => {
    const { FullyQualifiedDomainName: host, ResourcePath: path } = asObject(declared['HealthCheckConfig']);
    return typeof host === 'string' && host.startsWith(only) ? `https://${host}${path}` : [];
  });
}

async function waitUntilHealthy(urls: readonly string[]): Promise<void> {
  const deadline = Date.now() + HEALTHY_TIMEOUT_MS;
  for (const url of new Set(urls)) {
    while (!(await isHealthy(url))) {
      if (Date.now() > deadline) throw new Error(`timed out waiting for ${url} to return 200`);
      await sleep(POLL_MS);
    }
  }
}

async function isHealthy(url: string): Promise<boolean> {
  const response = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) }).catch(() => undefined);
  await response?.arrayBuffer();
  return response?.status === 200;
}
