/**
 * Manages one EC2 instance in a rehearsal (the local emulation of AWS): its container, root file system, network
 * interfaces and volumes.
 */

import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandResult, Network, RunningInstance } from '../types.ts';
import { runInContainer, runOnHost } from './command.ts';
import { type Container, startContainer } from './container.ts';
import { createInstanceLinks } from './instance-links.ts';
import type { Instance, LaunchSettings } from './instances.ts';
import { mountRoot, writeInstanceFiles } from './root-file-system.ts';
import type { Volumes } from './volumes.ts';

/**
 * Systemd starts in about a second, or about ten while twenty containers boot. After this timeout, `boot` returns
 * anyway.
 */
const BOOT_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;

interface InstanceContainerOptions {
  readonly name: string;
  readonly instance: Instance;
  readonly launch: LaunchSettings;
  /** The directories of the read-only overlay layers, topmost first. */
  readonly image: readonly string[];
  readonly nameServer: string;
  readonly memoryMiB: number;
}

interface InstanceContainerDeps {
  readonly network: Network;
  readonly volumes: Volumes;
  /** A tmpfs directory that is discarded when the rehearsal exits. */
  readonly folder: string;
}

/** Methods must be called sequentially, except that the container may be stopped at any time. */
export interface InstanceContainer {
  readonly description: RunningInstance;
  /** True from just before boot (when the container fetches its metadata) until its network namespace is removed. */
  readonly isOnNetwork: boolean;
  /** The init PID. Undefined if the container is not running or is being stopped. */
  readonly initPid: number | undefined;
  /** The last boot time, in ms since the epoch. */
  readonly bootedAt: number;
  readonly volumeIds: readonly string[];
  /**
   * Boots the container, reusing its disk if it ran before. Resolves when the user data is about to run.
   * @param onExit called when the container exits for any reason.
   */
  boot(instance: Instance, onExit: () => void): Promise<void>;
  /** Updates the interfaces, volumes and Elastic IP to match the instance in moto (the AWS API mock). */
  adjust(instance: Instance): Promise<void>;
  /** Runs a shell command as root. @throws RangeError if the instance is not running. */
  run(command: string, timeoutSeconds: number): Promise<CommandResult>;
  /** Stops the container. `killed` emulates a hardware failure, so peers receive no further packets. */
  stop(mode: 'shut down' | 'killed'): Promise<void>;
  /** Deletes the root file system of a stopped container. */
  remove(): Promise<void>;
}

export function createInstanceContainer(
  options: InstanceContainerOptions,
  { network, volumes, folder }: InstanceContainerDeps,
): InstanceContainer {
  const { name, instance: initialInstance, image } = options;
  const directory = join(folder, name);
  const writableLayer = join(folder, name, 'upper');
  const links = createInstanceLinks(options, network);
  let volumeIds: readonly string[] = [];
  let container: Container | undefined;
  let pendingStop: Promise<void> | undefined;
  let bootedAt = Date.now();

  async function ensureRootMounted(): Promise<string> {
    if (existsSync(join(directory, 'root'))) return join(directory, 'root');
    await mkdir(directory, { recursive: true });
    const address = initialInstance.interfaces[0]?.address ?? '';
    await writeInstanceFiles(writableLayer, { ...options, hostname: initialInstance.hostname, address });
    return mountRoot(image, { folder: directory, upper: writableLayer });
  }

  async function stop(mode: 'shut down' | 'killed'): Promise<void> {
    if (mode === 'killed') await links.disconnect();
    await (mode === 'killed' ? container?.kill() : container?.shutDown());
    await links.disconnect();
    await volumes.release(name);
    volumeIds = [];
  }

  const instanceContainer: InstanceContainer = {
    get description() {
      return links.describe(instanceContainer.initPid);
    },
    get isOnNetwork() {
      return links.isConnected;
    },
    get initPid() {
      return pendingStop === undefined ? container?.initPid : undefined;
    },
    get bootedAt() {
      return bootedAt;
    },
    get volumeIds() {
      return volumeIds;
    },
    boot: async (instance, onExit) => {
      bootedAt = Date.now();
      await links.connect(instance);
      const consoleFile = join(directory, 'console');
      const started = await startContainer({
        name,
        hostname: initialInstance.hostname,
        root: await ensureRootMounted(),
        consoleFile,
      });
      container = started;
      void started.exited.then(() => {
        if (container === started) container = undefined;
        onExit();
      });
      await instanceContainer.adjust(instance);
      // The container creates this file just before it runs the user data.
      while (
        Date.now() < bootedAt + BOOT_TIMEOUT_MS &&
        container &&
        !existsSync(join(writableLayer, 'var/lib/rehearsal/user-data'))
      ) {
        await sleep(POLL_INTERVAL_MS);
      }
    },
    adjust: async (instance) => {
      await links.adjust(instance);
      if (container === undefined) return;
      const target = { name, initPid: container.initPid, region: initialInstance.region };
      for (const id of volumeIds.filter((volumeId) => !instance.volumeIds.includes(volumeId))) {
        await volumes.detach(id, target);
        volumeIds = volumeIds.filter((volumeId) => volumeId !== id);
      }
      for (const id of instance.volumeIds.filter((volumeId) => !volumeIds.includes(volumeId))) {
        if (await volumes.attach(id, target)) volumeIds = [...volumeIds, id];
      }
    },
    run: async (command, timeoutSeconds) => {
      const { initPid } = instanceContainer;
      if (initPid === undefined) throw new RangeError(`instance ${initialInstance.id} is not running`);
      return runInContainer(initPid, command, timeoutSeconds);
    },
    stop: (mode) => {
      pendingStop ??= stop(mode).finally(() => {
        pendingStop = undefined;
      });
      return pendingStop;
    },
    remove: async () => {
      if (existsSync(join(directory, 'root'))) await runOnHost('umount', '--lazy', join(directory, 'root'));
      await rm(directory, { recursive: true, force: true });
    },
  };
  return instanceContainer;
}
