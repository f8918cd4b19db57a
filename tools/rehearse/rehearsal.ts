/**
 * Assembles a rehearsal (the local emulation of AWS) from its emulated services. The result is an empty AWS account,
 * into which `first-start.ts` deploys an environment.
 */

import { explain } from '../../app/cli/explain.ts';
import { type AssembledStack, accountAndRegionOf } from '../../cli/assembly.ts';
import type { Environment } from '../../regions/schema.ts';
import { startMoto } from '../moto/moto.ts';
import { createDeployment } from '../trial/deploy.ts';
import { prepareAccount } from '../trial/try-deploy.ts';
import { startAcmeCa } from './acme-ca.ts';
import { type Aws, openAws } from './aws/aws.ts';
import { withInstanceCache } from './aws/instance-cache.ts';
import { createRehearsalCa } from './ca.ts';
import { type Dns, startDns } from './dns/dns.ts';
import { openMachines } from './instances/machines.ts';
import { startLoadBalancers } from './load-balancers/load-balancers.ts';
import { openNetwork } from './network/network.ts';
import { startOpenSearchDomain } from './opensearch/search.ts';
import { type OperatorWorkstation, openOperatorWorkstation } from './operator-workstation.ts';
import { createRefreshes, type Refreshes } from './refresh/refresh.ts';
import { configureSandbox } from './sandbox.ts';
import { saveSecrets } from './saved-state.ts';
import { createStacks, type RehearsedStacks } from './stacks.ts';
import type { EmulatedAccount, LoadBalancers, Machines, Network } from './world.ts';

export interface RehearsalOptions {
  readonly environment: Environment;
  readonly stacks: readonly AssembledStack[];
  /** Image directories by SSM parameter name. The map is read at every launch, because a deploy adds entries. */
  readonly images: ReadonlyMap<string, string>;
  /** The directory for volumes and secrets. */
  readonly folder: string;
  /** If set, services run only in this region. Other regions run only Cassandra nodes. */
  readonly only: string | undefined;
}

export interface Rehearsal {
  readonly world: EmulatedAccount;
  readonly network: Network;
  readonly machines: Machines;
  readonly balancers: LoadBalancers;
  readonly names: Dns;
  readonly aws: Aws;
  readonly operator: OperatorWorkstation;
  readonly stacks: RehearsedStacks;
  /**
   * Resolves when OpenSearch has started, or immediately if no stack declares it.
   * @throws Error if OpenSearch failed to start.
   */
  searchStarted(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Starts the emulated account without any stacks. Must run inside the sandbox (the rehearsal's private Linux
 * namespaces).
 */
export async function openRehearsal({
  environment,
  stacks: wanted,
  images,
  folder,
  only,
}: RehearsalOptions): Promise<Rehearsal> {
  const { account } = accountAndRegionOf(wanted);
  const moto = withInstanceCache(await startMoto({ accountId: account, managedPolicies: true }));
  await prepareAccount(moto, wanted, [environment.publicZone]);
  const deployment = createDeployment(moto, (changed) => refreshes.follow(changed));
  const authority = await createRehearsalCa();
  const authorityFile = configureSandbox(authority);
  const world: EmulatedAccount = { account, moto, registry: deployment.registry, authority };
  const network = await openNetwork(world);
  const balancers = await startLoadBalancers(world, { network });
  const names = await startDns(world, { balancers });
  const acmeCa = await startAcmeCa(authority, images.values());
  const search = manageOpenSearch(world, network);
  const refreshRouting = coalesce(async () => {
    await balancers.refresh();
    await names.refresh();
  });
  const machines = await openMachines(world, {
    network,
    balancers,
    images,
    only,
    folder,
    onChange: () => void refreshRouting().catch(logError),
  });
  const settle = async () => {
    await network.refresh();
    search.follow();
    await refreshRouting();
  };
  const stacks = createStacks(deployment, settle);
  const refreshes: Refreshes = createRefreshes(world, { balancers, network, settle, say: stacks.say, only });
  const persistSecrets = coalesce(() => saveSecrets(world, folder));
  const aws = await openAws(world, {
    machines,
    balancers,
    deployment: stacks,
    refreshes,
    onCall: (call) => {
      moto.noteCall(call);
      if (call.operation === 'PutSecretValue') persistSecrets().catch(logError);
    },
  });
  const operator = openOperatorWorkstation(world, { machines, authorityFile });
  return {
    ...{ world, network, machines, balancers, names, aws, operator, stacks },
    searchStarted: search.started,
    close: async () => {
      for (const part of [operator, machines, aws, search, acmeCa, names, balancers, network]) await part.close();
      await moto.stop();
    },
  };
}

/**
 * Starts and stops OpenSearch with its stack. Deploys do not wait for it, because log routers retry until it responds.
 */
function manageOpenSearch(world: EmulatedAccount, network: Network) {
  let domain: ReturnType<typeof startOpenSearchDomain> | undefined;
  const close = async () => {
    const opened = await domain?.catch(() => undefined);
    domain = undefined;
    await opened?.close();
  };
  return {
    follow: () => {
      const isDeclared = world.registry.ofType('AWS::OpenSearchService::Domain').length > 0;
      if (isDeclared && domain === undefined) {
        domain = startOpenSearchDomain(world, { network });
        domain.catch(logError);
      } else if (!isDeclared && domain !== undefined) void close().catch(logError);
    },
    started: async () => void (await domain),
    close,
  };
}

/** Only logs the error, because the next refresh may succeed. */
function logError(error: unknown): void {
  process.stderr.write(`rehearsal: ${explain(error)}\n`);
}

/** Prevents concurrent runs. All calls made during a run share one follow-up run. */
function coalesce(run: () => Promise<void>): () => Promise<void> {
  let running = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    next ??= running
      .catch(() => undefined)
      .then(() => {
        next = undefined;
        running = run();
        return running;
      });
    return next;
  };
}
