/**
 * Assembles a rehearsal (the local emulation of AWS) from its emulated services. The result is an empty AWS account,
 * into which `first-start.ts` deploys an environment.
 */

import { EventEmitter } from 'node:events';
import pLimit from 'p-limit';
import { explain } from '../../app/platform/text/explain.ts';
import { type AssembledStack, accountAndRegionOf } from '../../cli/topology/assembly.ts';
import type { Environment } from '../../regions/schema.ts';
import { startMoto } from '../moto/moto.ts';
import { createDeployment, type Deployment } from '../trial/deploy.ts';
import { createPublicZone } from '../trial/try-deploy.ts';
import { startAcmeCa } from './acme-ca.ts';
import { type RehearsedAurora, startAurora } from './aurora/aurora.ts';
import { type AwsEndpoints, startAwsEndpoints } from './aws/aws.ts';
import { changeSetOperations } from './aws/change-set-operations.ts';
import { withInstanceCache } from './aws/instance-cache.ts';
import { createRehearsalCa } from './ca.ts';
import { type Dns, startDns } from './dns/dns.ts';
import { startInstanceManager } from './instances/instance-manager.ts';
import { startLoadBalancers } from './load-balancers/load-balancers.ts';
import { openNetwork } from './network/network.ts';
import { startOpenSearchDomain } from './opensearch/domain.ts';
import { type OperatorWorkstation, openOperatorWorkstation } from './operator-workstation.ts';
import { createRefreshes, type Refreshes } from './refresh/refresh.ts';
import { configureSandbox } from './sandbox.ts';
import { createStateRestorer, saveSecrets } from './saved-state.ts';
import { createStacks, type RehearsedStacks } from './stacks.ts';
import type { EmulatedAccount, InstanceManager, LoadBalancers, Network } from './types.ts';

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
  readonly emulator: EmulatedAccount;
  readonly network: Network;
  readonly machines: InstanceManager;
  readonly balancers: LoadBalancers;
  readonly dns: Dns;
  readonly aurora: RehearsedAurora;
  readonly aws: AwsEndpoints;
  readonly operator: OperatorWorkstation;
  readonly stacks: RehearsedStacks;
  /** Emits the progress of instance refreshes. */
  readonly progress: EventEmitter<{ line: [string] }>;
  close(): Promise<void>;
}

/**
 * Starts the emulated account without any stacks. Must run inside the sandbox (the rehearsal's private Linux
 * namespaces).
 */
export async function openRehearsal({
  environment,
  stacks: stacksToDeploy,
  images,
  folder,
  only: onlyRegion,
}: RehearsalOptions): Promise<Rehearsal> {
  const { account } = accountAndRegionOf(stacksToDeploy);
  const moto = withInstanceCache(await startMoto({ accountId: account, managedPolicies: true }));
  await createPublicZone(moto, environment.publicZone);
  const deployment = createDeployment(moto, (changed) => refreshes.applyUpdatePolicy(changed));
  const ca = await createRehearsalCa();
  const caBundleFile = configureSandbox(ca);
  const emulator: EmulatedAccount = { account, moto, registry: deployment.registry, authority: ca };
  const network = await openNetwork(emulator);
  const balancers = await startLoadBalancers(emulator, { network });
  const aurora = await startAurora(emulator, { network, folder, onError: logError });
  const dns = await startDns(emulator, { balancers, undeclaredDomains: aurora.restoredEndpoints });
  const acmeCa = await startAcmeCa(ca, images.values());
  const openSearch = manageOpenSearch(emulator, network);
  const refreshRouting = coalesce(async () => {
    await balancers.refresh();
    await dns.refresh();
  });
  const instances = await startInstanceManager(emulator, {
    network,
    balancers,
    images,
    only: onlyRegion,
    folder,
    onChange: () => void refreshRouting().catch(logError),
  });
  const syncNetwork = async () => {
    await network.refresh();
    openSearch.follow();
    await aurora.follow();
    await refreshRouting();
  };
  const restoreState = createStateRestorer(emulator, folder, stacksToDeploy);
  const { stacks, syncBetweenCreations } = connectStacks(deployment, syncNetwork, restoreState);
  const progress: Rehearsal['progress'] = new EventEmitter();
  const refreshes: Refreshes = createRefreshes(emulator, {
    balancers,
    network,
    syncNetwork: syncBetweenCreations,
    report: (line) => progress.emit('line', line),
    only: onlyRegion,
  });
  const persistSecrets = coalesce(() => saveSecrets(emulator, folder));
  const aws = await startAwsEndpoints(emulator, {
    machines: instances,
    balancers,
    deployment: stacks,
    environment,
    refreshes,
    operations: { ...aurora.operations, ...changeSetOperations(emulator, stacks) },
    onCall: (call) => {
      moto.noteCall(call);
      if (call.operation === 'PutSecretValue') persistSecrets().catch(logError);
    },
  });
  const operator = openOperatorWorkstation(emulator, { instances, caBundleFile });
  return {
    emulator,
    network,
    machines: instances,
    balancers,
    dns,
    aurora,
    aws,
    operator,
    stacks,
    progress,
    close: async () => {
      for (const component of [operator, instances, aws, aurora, openSearch, acmeCa, dns, balancers, network])
        await component.close();
      await moto.stop();
    },
  };
}

/**
 * The emulated services cannot follow a half-created stack, so creations run one at a time. Updates run concurrently,
 * because they wait for instance refreshes.
 */
function connectStacks(
  deployment: Deployment,
  syncNetwork: () => Promise<void>,
  onCreated: (stack: AssembledStack) => Promise<void>,
) {
  const exclusively = pLimit(1);
  const syncBetweenCreations = () => exclusively(syncNetwork);
  const apply: Deployment['apply'] = (stack, id, options) => {
    const exists = deployment.registry.resources.some((resource) => resource.stack.name === stack.name);
    if (exists) return deployment.apply(stack, id, options);
    return exclusively(async () => {
      const failures = await deployment.apply(stack, id, options);
      // The stack's instances boot immediately, and need its network and DNS records.
      if (failures.length === 0) await syncNetwork().then(() => onCreated(stack));
      return failures;
    });
  };
  const stacks = createStacks({ ...deployment, apply }, async ({ status }) => {
    if (status !== 'CREATE_IN_PROGRESS') await syncBetweenCreations();
  });
  return { stacks, syncBetweenCreations };
}

/**
 * Starts and stops OpenSearch with its stack. Deploys do not wait for OpenSearch to start, because the log routers and
 * `picl-idp deploy` retry until it responds.
 */
function manageOpenSearch(emulator: EmulatedAccount, network: Network) {
  let domain: ReturnType<typeof startOpenSearchDomain> | undefined;
  const close = async () => {
    const opened = await domain?.catch(() => undefined);
    domain = undefined;
    await opened?.close();
  };
  return {
    // Starts or stops OpenSearch, depending on whether a deployed stack declares a domain.
    follow: () => {
      const isDeclared = emulator.registry.ofType('AWS::OpenSearchService::Domain').length > 0;
      if (isDeclared && domain === undefined) {
        domain = startOpenSearchDomain(emulator, { network });
        domain.catch(logError);
      } else if (!isDeclared && domain !== undefined) void close().catch(logError);
    },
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
