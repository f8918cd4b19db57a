/** What a rehearsal needs of the machine that it runs on, said before anything is begun. */

import { spawnSync } from 'node:child_process';
import { accessSync, constants, statfsSync } from 'node:fs';
import { totalmem } from 'node:os';
import { delimiter, join } from 'node:path';

/** Debian's packages, each by a file or a program that it brings: whoever has that from elsewhere needs no package. */
export const PACKAGES = {
  'debian-archive-keyring': '/usr/share/keyrings/debian-archive-keyring.gpg',
  haproxy: 'haproxy',
  iproute2: 'ip',
  maven: 'mvn',
  mmdebstrap: 'mmdebstrap',
  nftables: 'nft',
  'openjdk-17-jre-headless': 'java',
  procps: 'sysctl',
  'systemd-container': 'systemd-nspawn',
  'util-linux': 'nsenter',
  xfsprogs: 'mkfs.xfs',
} as const;
/** Moto runs in a virtual environment, which Debian's own Python cannot make. As `tools/install-test-packages.sh` asks. */
const VENV = 'python3-venv';
const HAS_VENV = 'import sys, ensurepip, fcntl, venv; sys.exit(sys.version_info < (3, 10))';

const GIB = 2 ** 30;
/** A machine of 12 GiB says that it has a little less. */
const MEMORY_BYTES_MIN = 11.5 * GIB;
/** Four images with what they begin with, and the volumes of six ring nodes. */
const DISK_BYTES_MIN = 10 * GIB;
/** Not every shell of root looks there. */
const SYSTEM_FOLDERS = ['/usr/local/sbin', '/usr/sbin', '/sbin'];

export interface Host {
  readonly platform: string;
  readonly isRoot: boolean;
  readonly memoryBytes: number;
  readonly freeDiskBytes: number;
  readonly missingPackages: readonly string[];
}

/** Has this process, and all that it starts, find the programs that `readHost` finds. */
export function addSystemFolders(): void {
  process.env['PATH'] = programFolders().join(delimiter);
}

/** @param folder an existing one, on the disk that the rehearsal writes to. */
export function readHost(folder: string): Host {
  const { bavail, bsize } = statfsSync(folder);
  return {
    platform: process.platform,
    isRoot: process.getuid?.() === 0,
    memoryBytes: totalmem(),
    freeDiskBytes: bavail * bsize,
    missingPackages: [
      ...Object.entries(PACKAGES).flatMap(([name, brought]) => (isThere(brought) ? [] : [name])),
      ...(spawnSync('python3', ['-c', HAS_VENV]).status === 0 ? [] : [VENV]),
    ],
  };
}

/** @returns a line for people for each thing that a machine lacks, with what helps; none when all is well. */
export function unmetNeeds({ platform, isRoot, memoryBytes, freeDiskBytes, missingPackages }: Host): readonly string[] {
  // Nothing else would help.
  if (platform !== 'linux') return [`a rehearsal runs on Linux alone, and this is ${platform}`];
  return [
    ...(isRoot ? [] : ['a rehearsal makes machines and networks, as root alone may: sudo npm run rehearse']),
    ...(missingPackages.length === 0 ? [] : [`packages are missing: ${installLine(missingPackages)}`]),
    ...(memoryBytes >= MEMORY_BYTES_MIN ? [] : [`12 GiB of memory are needed, and here are ${inGiB(memoryBytes)}`]),
    ...(freeDiskBytes >= DISK_BYTES_MIN
      ? []
      : [`10 GiB of free disk are needed, and here are ${inGiB(freeDiskBytes)}`]),
  ];
}

function installLine(packages: readonly string[]): string {
  return `apt-get update && apt-get install --yes --no-install-recommends ${packages.join(' ')}`;
}

function inGiB(bytes: number): string {
  return (bytes / GIB).toFixed(1);
}

function programFolders(): readonly string[] {
  return [...new Set([...(process.env['PATH'] ?? '').split(delimiter), ...SYSTEM_FOLDERS])];
}

function isThere(brought: string): boolean {
  return brought.startsWith('/')
    ? isReadable(brought)
    : programFolders().some((folder) => isReadable(join(folder, brought)));
}

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
