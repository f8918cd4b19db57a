/** Starts QEMU with hardware like that of a Nitro instance, and hot-plugs its volumes and network interfaces. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { waitWhile } from '../../waiting.ts';
import { SHARED_FOLDER } from '../sandbox.ts';
import type { CommandResult } from '../types.ts';
import { tapName } from './guest-network.ts';
import { qemuSockets, runInGuest, sendToMonitor } from './qemu-client.ts';
import { ROOT_LABEL } from './root-disk.ts';

/** The PCI slot of the primary interface, which gives it the name `ens5`. */
export const PRIMARY_SLOT = 5;
/** cloud-init recognizes EC2 by the prefix of these two values. */
const SYSTEM_UUID = 'ec2e1916-9099-7caf-fd21-012345abcdef';
const START_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;
/** Longer than the longest stop timeout of a unit that runs in a virtual machine. */
const SHUT_DOWN_TIMEOUT_MS = 90_000;

interface QemuOptions {
  /** The name of the instance and of its network namespace. */
  readonly name: string;
  /** The directory of the image, which holds the kernel. */
  readonly image: string;
  readonly rootDisk: string;
  readonly macAddress: string;
  readonly memoryMiB: number;
}

export interface Qemu {
  readonly pid: number;
  readonly exited: Promise<unknown>;
  addInterface(slot: number, macAddress: string): Promise<void>;
  addVolume(volumeId: string, file: string): Promise<void>;
  run(command: string, timeoutSeconds: number): Promise<CommandResult>;
  stop(mode: 'shut down' | 'killed'): Promise<void>;
}

export async function startQemu(options: QemuOptions): Promise<Qemu> {
  const { name } = options;
  const { monitor, agent } = qemuSockets(SHARED_FOLDER, name);
  const removeSockets = () => Promise.all([monitor, agent].map((path) => rm(path, { force: true })));
  await removeSockets();
  // The guest's only network is the tap device in the instance's namespace, which has no route out of the sandbox.
  const command = [`--net=/run/netns/${name}`, 'qemu-system-x86_64', '-nodefaults', ...qemuArguments(options)];
  const child = spawn('nsenter', command, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit').then(removeSockets);
  await waitWhile({ timeoutMs: START_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, () => {
    if (child.exitCode !== null) throw new Error(`QEMU exited with ${child.exitCode}`);
    return existsSync(monitor) ? undefined : 'QEMU did not open its monitor';
  });
  return {
    pid: Number(child.pid),
    exited,
    addInterface: (slot, mac) => {
      const id = tapName(slot);
      return sendToMonitor(monitor, [
        { execute: 'netdev_add', arguments: { type: 'tap', id, ifname: id, script: 'no', downscript: 'no' } },
        {
          execute: 'device_add',
          arguments: { driver: 'virtio-net-pci', netdev: id, mac, addr: `${slot}`, romfile: '' },
        },
      ]);
    },
    addVolume: (volumeId, filename) => {
      // An EBS volume's serial number is its id without the hyphen.
      const serial = volumeId.replace('-', '');
      return sendToMonitor(monitor, [
        { execute: 'blockdev-add', arguments: { driver: 'file', 'node-name': serial, filename } },
        { execute: 'device_add', arguments: { driver: 'nvme', drive: serial, serial, addr: '1f' } },
      ]);
    },
    run: (script, timeoutSeconds) => runInGuest(agent, ['/bin/sh', '-c', script], timeoutSeconds),
    stop: async (mode) => {
      const timer = setTimeout(() => child.kill('SIGKILL'), mode === 'killed' ? 0 : SHUT_DOWN_TIMEOUT_MS);
      // If the request fails, the timer still ends the machine.
      if (mode === 'shut down') await sendToMonitor(monitor, [{ execute: 'system_powerdown' }]).catch(() => undefined);
      await exited;
      clearTimeout(timer);
    },
  };
}

function qemuArguments({ name, image, rootDisk, macAddress, memoryMiB }: QemuOptions): readonly string[] {
  const { monitor, agent } = qemuSockets(SHARED_FOLDER, name);
  const tap = tapName(PRIMARY_SLOT);
  return [
    ['-display', 'none'],
    ['-accel', hasHardwareKvm() ? 'kvm' : 'tcg'],
    // This model has AES instructions but no AVX, which is slow to emulate.
    ['-cpu', 'Westmere'],
    ['-smp', '2'],
    ['-m', String(memoryMiB)],
    ['-smbios', `type=1,manufacturer=Amazon EC2,uuid=${SYSTEM_UUID},serial=${SYSTEM_UUID}`],
    ['-kernel', join(image, 'vmlinuz')],
    ['-initrd', join(image, 'initrd.img')],
    // The mitigations of CPU flaws would flush the emulator's address cache at every system call.
    ['-append', `root=LABEL=${ROOT_LABEL} ro console=ttyS0 mitigations=off`],
    ['-serial', `file:${join(SHARED_FOLDER, `${name}.console`)}`],
    ['-qmp', `unix:${monitor},server=on,wait=off`],
    ['-drive', `file=${rootDisk},format=raw,if=none,id=root,cache=unsafe`],
    ['-device', 'nvme,drive=root,serial=vol00000000000000000,addr=4'],
    ['-netdev', `tap,id=${tap},ifname=${tap},script=no,downscript=no`],
    ['-device', `virtio-net-pci,netdev=${tap},mac=${macAddress},addr=${PRIMARY_SLOT},romfile=`],
    ['-device', 'virtio-rng-pci'],
    ['-device', 'virtio-serial-pci'],
    ['-chardev', `socket,id=agent,path=${agent},server=on,wait=off`],
    ['-device', 'virtserialport,chardev=agent,name=org.qemu.guest_agent.0'],
  ].flat();
}

/** With the software backend PVM, `/dev/kvm` exists too, but boots only kernels that were built for it. */
function hasHardwareKvm(): boolean {
  return existsSync('/dev/kvm') && /\b(vmx|svm)\b/.test(readFileSync('/proc/cpuinfo', 'utf8'));
}
