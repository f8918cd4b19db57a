/**
 * Manages one EC2 instance in a rehearsal (the local emulation of AWS): its container, root file system, network
 * interfaces and volumes.
 */

import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Link, Machine, Network } from '../world.ts';
import { command } from './command.ts';
import { type Container, startContainer } from './container.ts';
import type { Instance, Interface, Launch } from './instances.ts';
import { mountRoot, writeMachineFiles } from './root-file-system.ts';
import type { Volumes } from './volumes.ts';

/**
 * Systemd starts in about a second, or about ten while twenty containers boot. After this timeout, `boot` returns
 * anyway.
 */
const BOOT_TIMEOUT_MS = 60_000;
const POLL_MS = 100;

interface MachineOptions {
  readonly name: string;
  readonly instance: Instance;
  readonly launch: Launch;
  readonly image: readonly string[];
  readonly nameServer: string;
  readonly memoryMiB: number;
}

interface MachineDeps {
  readonly network: Network;
  readonly volumes: Volumes;
  /** A tmpfs directory that disappears with the sandbox. */
  readonly folder: string;
}

/** Methods must be called sequentially, except that the container may be stopped at any time. */
export interface InstanceContainer {
  readonly description: Machine;
  /** True from just before boot (when the container fetches its metadata) until its network namespace is removed. */
  readonly isOnNetwork: boolean;
  /** The init PID. Undefined if the container is not running or is being stopped. */
  readonly leader: number | undefined;
  /** The last boot time, in ms since the epoch. */
  readonly bootedAt: number;
  readonly volumeIds: readonly string[];
  /**
   * Boots the container, reusing its disk if it ran before. Resolves when the user data is about to run.
   * @param onEnd called when the container exits for any reason.
   */
  boot(instance: Instance, onEnd: () => void): Promise<void>;
  /** Updates the interfaces, volumes and Elastic IP to match the instance in moto (the AWS API mock). */
  adjust(instance: Instance): Promise<void>;
  /** Stops the container. `killed` emulates a hardware failure, so peers receive no further packets. */
  end(how: 'shut down' | 'killed'): Promise<void>;
  /** Deletes the root file system of a stopped container. */
  remove(): Promise<void>;
}

export function createInstanceContainer(
  options: MachineOptions,
  { network, volumes, folder }: MachineDeps,
): InstanceContainer {
  const { name, instance: first, launch, image } = options;
  const [directory, upper] = [join(folder, name), join(folder, name, 'upper')];
  let links: readonly Link[] = [];
  let volumeIds: readonly string[] = [];
  let container: Container | undefined;
  let hasHost = false;
  let ending: Promise<void> | undefined;
  let bootedAt = Date.now();

  // The primary interface takes its security groups and public IP setting from the launch template.
  const linkOf = ({ index, ...link }: Interface): Link => {
    if (index > 0) return link;
    const securityGroupIds = launch.securityGroupIds.length > 0 ? launch.securityGroupIds : link.securityGroupIds;
    return { ...link, securityGroupIds, isPublic: link.isPublic || launch.isPublic };
  };

  async function root(): Promise<string> {
    if (existsSync(join(directory, 'root'))) return join(directory, 'root');
    await mkdir(directory, { recursive: true });
    const address = first.interfaces[0]?.address ?? '';
    await writeMachineFiles(upper, { ...options, hostname: first.hostname, address });
    return mountRoot(image, { folder: directory, upper });
  }

  async function attachInterface(link: Link): Promise<void> {
    const before = links.find(({ macAddress }) => macAddress === link.macAddress);
    if (before === undefined) {
      await network.addLink(name, link);
      links = [...links, link];
    } else if (before.elasticAddress !== link.elasticAddress) {
      await network.associate(link.macAddress, link.elasticAddress);
      links = links.map((one) => (one === before ? link : one));
    }
  }

  async function removeHost(): Promise<void> {
    if (hasHost) await network.removeHost(name);
    hasHost = false;
    links = [];
  }

  async function end(how: 'shut down' | 'killed'): Promise<void> {
    if (how === 'killed') await removeHost();
    await (how === 'killed' ? container?.kill() : container?.shutDown());
    await removeHost();
    await volumes.release(name);
    volumeIds = [];
  }

  const machine: InstanceContainer = {
    get description() {
      const { id: instanceId, region, zone, tags } = first;
      const { userData, roleName } = launch;
      const role = tags['picl-idp:role'] ?? '';
      return { name, instanceId, region, zone, role, links, userData, roleName, pid: machine.leader };
    },
    get isOnNetwork() {
      return hasHost;
    },
    get leader() {
      return ending === undefined ? container?.leader : undefined;
    },
    get bootedAt() {
      return bootedAt;
    },
    get volumeIds() {
      return volumeIds;
    },
    boot: async (instance, onEnd) => {
      bootedAt = Date.now();
      const primary = instance.interfaces.slice(0, 1).map(linkOf);
      // Set the state first, so that a partial failure is cleaned up and metadata requests succeed as soon as the
      // container boots.
      hasHost = true;
      links = primary;
      await network.addHost(name, primary);
      const consoleFile = join(directory, 'console');
      const started = await startContainer({ name, hostname: first.hostname, root: await root(), consoleFile });
      container = started;
      void started.ended.then(() => {
        if (container === started) container = undefined;
        onEnd();
      });
      await machine.adjust(instance);
      while (
        Date.now() < bootedAt + BOOT_TIMEOUT_MS &&
        container &&
        !existsSync(join(upper, 'var/lib/rehearsal/user-data'))
      ) {
        await sleep(POLL_MS);
      }
    },
    adjust: async (instance) => {
      for (const link of instance.interfaces.map(linkOf)) await attachInterface(link);
      if (container === undefined) return;
      const target = { name, leader: container.leader, region: first.region };
      for (const id of volumeIds.filter((one) => !instance.volumeIds.includes(one))) {
        await volumes.detach(id, target);
        volumeIds = volumeIds.filter((one) => one !== id);
      }
      for (const id of instance.volumeIds.filter((one) => !volumeIds.includes(one))) {
        if (await volumes.attach(id, target)) volumeIds = [...volumeIds, id];
      }
    },
    end: (how) => {
      ending ??= end(how).finally(() => {
        ending = undefined;
      });
      return ending;
    },
    remove: async () => {
      if (existsSync(join(directory, 'root'))) await command('umount', '--lazy', join(directory, 'root'));
      await rm(directory, { recursive: true, force: true });
    },
  };
  return machine;
}
