/**
 * Runs the instances of a rehearsal (the local emulation of AWS): one container per EC2 instance in moto (the AWS API
 * mock). A single reconciliation loop applies all changes to instances, interfaces and volumes, whether they come from
 * an instance, an operator or Auto Scaling.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../waiting.ts';
import type { EmulatedAccount, InstanceManager, LoadBalancers, Network } from '../types.ts';
import { isNeededWithVm, isVmImage } from '../vm/virtual-instance.ts';
import { backUp } from './back-up.ts';
import { createFleet } from './fleet.ts';
import { resolveInstanceName } from './instance-name.ts';
import type { Instance } from './instances.ts';
import { createContainerFactory } from './prepare.ts';
import { createVolumes } from './volumes.ts';

/** The pause between reconciliations. Listing a region's instances costs moto about 20 ms of CPU time. */
const RECONCILE_INTERVAL_MS = 500;
/** How long to wait for an instance to start or stop. It covers the longest stop timeout, which is Cassandra's. */
const STEP_WAIT = { timeoutMs: 120_000, intervalMs: 50 };
/** Systemd uses about seven inotify instances per container, so the default of 128 is too low for twenty containers. */
const INOTIFY_INSTANCES_MIN = 1024;
const INOTIFY_FILE = '/proc/sys/fs/inotify/max_user_instances';
/**
 * The tmpfs directory for root file systems. Anything that an instance writes outside its volumes is discarded with the
 * instance.
 */
const TMPFS_DIRECTORY = '/run/machines';

interface InstanceManagerOptions {
  readonly network: Network;
  readonly balancers: LoadBalancers;
  /** Image directories by the SSM parameter that launch templates reference. */
  readonly images: ReadonlyMap<string, string>;
  /** The directory for volume files. Volumes of a previous rehearsal are reused. */
  readonly folder: string;
  /** Runs services only in this region. Other regions run only Cassandra nodes. @default - all regions */
  readonly only?: string | undefined;
  /** Called after an instance has started, stopped or gained an interface. */
  readonly onChange: () => void;
}

export async function startInstanceManager(
  emulator: EmulatedAccount,
  options: InstanceManagerOptions,
): Promise<InstanceManager> {
  const { network, balancers, images, folder, only: onlyRegion, onChange } = options;
  // The limit is not restored afterwards, because another rehearsal may depend on it.
  if (Number(readFileSync(INOTIFY_FILE, 'utf8')) < INOTIFY_INSTANCES_MIN) {
    writeFileSync(INOTIFY_FILE, String(INOTIFY_INSTANCES_MIN));
  }
  await mkdir(TMPFS_DIRECTORY, { recursive: true });

  const volumes = createVolumes(emulator, join(folder, 'volumes'));
  const prepare = createContainerFactory(emulator, { network, volumes, images, folder: TMPFS_DIRECTORY });
  const closing = new AbortController();
  const fleet = createFleet(emulator, {
    network,
    balancers,
    shouldRun: [...images.values()].some(isVmImage) ? isNeededWithVm : (instance) => runsIn(instance, onlyRegion),
    prepare,
    onStep: () => !closing.signal.aborted && onChange(),
  });
  const loop = reconcileLoop(fleet.reconcile, closing.signal);

  const memberByName = (name: string) => {
    const member = fleet.members.get(resolveInstanceName([...fleet.members.keys()], name));
    if (member === undefined) throw new RangeError(`${name} is gone`);
    return member;
  };
  const containers = () => [...fleet.members.values()].flatMap(({ container }) => container ?? []);
  const callEc2 = async (operation: 'StartInstances' | 'StopInstances', name: string) => {
    const { id, region } = memberByName(name).instance;
    await emulator.moto.call({ service: 'ec2', region, operation, parameters: { InstanceIds: [id] } });
  };

  return {
    get running() {
      return containers().flatMap(({ isOnNetwork, description }) => (isOnNetwork ? description : []));
    },
    run: async (instanceId, command, timeoutSeconds) => {
      const container = containers().find(({ description }) => description.instanceId === instanceId);
      if (container === undefined) throw new RangeError(`instance ${instanceId} is not running`);
      return container.run(command, timeoutSeconds);
    },
    kill: async (name) => memberByName(name).container?.stop('killed'),
    stop: async (name) => {
      const member = memberByName(name);
      member.isHeld = true;
      await callEc2('StopInstances', name);
      await until(`${name} to shut down`, () => member.isDown && member.pendingStep === undefined, STEP_WAIT);
    },
    start: async (name) => {
      const member = memberByName(name);
      await callEc2('StartInstances', name);
      await until(`${name} to start`, () => !member.isDown && member.pendingStep === undefined, STEP_WAIT);
      member.isHeld = false;
    },
    backUp: () => backUp(fleet, { moto: emulator.moto, volumes }),
    close: async () => {
      closing.abort();
      await loop;
      await fleet.close();
      await rm(TMPFS_DIRECTORY, { recursive: true, force: true });
    },
  };
}

function runsIn({ region, tags }: Instance, onlyRegion: string | undefined): boolean {
  return onlyRegion === undefined || region === onlyRegion || tags['picl-idp:role'] === 'ring-node';
}

/** Reconciles until aborted. An error is logged once and does not stop the loop. */
async function reconcileLoop(reconcile: () => Promise<void>, signal: AbortSignal): Promise<void> {
  let lastError = '';
  while (!signal.aborted) {
    await reconcile().catch((error: unknown) => {
      if (!signal.aborted && String(error) !== lastError) process.stderr.write(`instances: ${String(error)}\n`);
      lastError = String(error);
    });
    await sleep(RECONCILE_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}
