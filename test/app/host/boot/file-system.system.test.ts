/** Tests that only provably blank devices are formatted. The disks are regular files, so root is not needed. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream, readFileSync } from 'node:fs';
import { open, symlink, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { describe, expect, test } from '@jest/globals';
import { findWrittenBlock, readRange } from '../../../../app/host/boot/blank-device.ts';
import { ensureFileSystem, waitForDevice } from '../../../../app/host/boot/file-system.ts';
import { systemClock } from '../../../../app/platform/concurrency/waiting.ts';
import { writeNewVolume } from '../../../../tools/rehearse/instances/volume-files.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { blankDisk, nameDevice } from './rig.ts';

const MEBIBYTE = 1_048_576;
const TEXT_SECTOR = Buffer.alloc(512, 'a row of a table');
/** The disk size in sectors, one partition with the id `RAW`, three inactive entries, and an empty list of bad sectors. */
const ATARI_TABLE = Buffer.from(
  [
    '00004000',
    '015241570000000200001000',
    '2e9c71f4a8365bd0e7128fc3',
    '946dba05f12c78e943ad1e60',
    'c85a3f97e20b64d18c7935fe',
    '0000000000000000',
  ].join(''),
  'hex',
);
const ATARI_OFFSET = 450;
/** An MBR partition table (from byte 446) with one 1 MiB Linux partition at offset 1 MiB. */
const PARTITION_TABLE = Buffer.from(`0000000083000000${'00080000'.repeat(2)}${'00'.repeat(48)}55aa`, 'hex');
const SYSTEM_PATH = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };

const folder = tempDir();

describe('a new volume gets XFS once', () => {
  const SIZE = 320 * MEBIBYTE;
  const everyMebibyte = Array.from({ length: 320 }, (_, index) => ({ offset: index * MEBIBYTE, length: MEBIBYTE }));

  test.each([
    ['zeros', []],
    ['random bytes', everyMebibyte],
    ['random bytes and zeros', everyMebibyte.slice(0, 1)],
  ])('if it reads as %s', async (_, ranges) => {
    const disk = join(folder, 'new');
    writeNewVolume(disk, SIZE, ranges);
    expect(await ensureFileSystem(disk)).toBe(true);
    const uuid = probe(disk, 'UUID');
    expect(uuid).toMatch(/^[0-9a-f-]{36}$/);
    expect(await ensureFileSystem(disk)).toBe(false);
    expect(probe(disk, 'UUID')).toBe(uuid);
  });

  test('if its random bytes look like an Atari partition table', async () => {
    const disk = blankDisk(join(folder, 'atari'));
    await write(disk, ATARI_OFFSET, ATARI_TABLE);
    expect(probe(disk, 'PTTYPE')).toBe('atari');
    expect(await ensureFileSystem(disk)).toBe(true);
    expect(probe(disk, 'TYPE')).toBe('xfs');
  });

  test('if mkfs was interrupted after it had only zeroed the start', async () => {
    const disk = blankDisk(join(folder, 'zeroed'));
    await write(disk, 0, Buffer.alloc(128 * 1024));
    expect(await ensureFileSystem(disk)).toBe(true);
  });
});

test.each([
  ['ext4', 'TYPE=ext4', (disk: string) => system('mkfs.ext4', '-q', disk)],
  ['a partition table', 'PTTYPE=dos', (disk: string) => write(disk, 446, PARTITION_TABLE)],
  ['a LUKS header', 'TYPE=crypto_LUKS', (disk: string) => write(disk, 0, Buffer.from('LUKS\xba\xbe\0\x01', 'latin1'))],
  [
    'a real Atari partition table',
    'the block at byte 0 ',
    (disk: string) => write(disk, 0, Buffer.concat([Buffer.alloc(ATARI_OFFSET), ATARI_TABLE])),
  ],
  ['text without a signature', 'the block at byte 4096 ', (disk: string) => write(disk, 4096, TEXT_SECTOR)],
  [
    'one byte among zeros',
    'the block at byte 1044480 ',
    (disk: string) => write(disk, 0, new Uint8Array(MEBIBYTE).with(MEBIBYTE - 1, 1)),
  ],
  [
    'data in its last sector',
    'the block at byte 8384512 ',
    (disk: string) => write(disk, 8 * MEBIBYTE - 512, TEXT_SECTOR),
  ],
] as const)('a volume that holds %s is refused and left unchanged', async (_, reason, fill) => {
  const disk = blankDisk(join(folder, 'filled'), 8);
  await fill(disk);
  const before = await hashOf(disk);
  await expect(ensureFileSystem(disk)).rejects.toMatchObject({
    code: 'DEVICE_NOT_BLANK',
    message: expect.stringContaining(reason),
  });
  expect(await hashOf(disk)).toBe(before);
});

describe.each([
  ['zeroed', () => Buffer.alloc(MEBIBYTE)],
  ['overwritten with random bytes', () => readFileSync(blankDisk(join(folder, 'random'), 1))],
])('an XFS whose first MiB was %s is refused', (_, damage) => {
  test.each([
    ['4 allocation groups', { mebibytes: 320, groups: 4, grownTo: 320, foundAt: 80 }],
    ['16 allocation groups', { mebibytes: 3072, groups: 16, grownTo: 3072, foundAt: 192 }],
    ['4 allocation groups, on a volume that has grown', { mebibytes: 3072, groups: 4, grownTo: 7168, foundAt: 768 }],
  ])('with %s', async (_, { mebibytes, groups, grownTo, foundAt }) => {
    const disk = blankDisk(join(folder, 'damaged'), mebibytes);
    system('mkfs.xfs', '-q', '-K', '-d', `agcount=${groups}`, disk);
    await truncate(disk, grownTo * MEBIBYTE);
    await write(disk, 0, damage());
    await expect(ensureFileSystem(disk)).rejects.toMatchObject({
      code: 'DEVICE_NOT_BLANK',
      message:
        `${disk} has no XFS file system and is not formatted, because it may hold data: the block at byte ${foundAt * MEBIBYTE} ` +
        `is neither zeros nor random. Take a snapshot, then repair it (xfs_repair ${disk}) or replace the volume`,
    });
  });
});

test('an XFS that mkfs did not finish is reported with the command that formats it, and is left unchanged', async () => {
  const disk = blankDisk(join(folder, 'unfinished'));
  await ensureFileSystem(disk);
  const uuid = probe(disk, 'UUID');
  system('xfs_db', '-x', '-c', 'sb 0', '-c', 'write -d inprogress 1', disk);
  await expect(ensureFileSystem(disk)).rejects.toMatchObject({
    code: 'FILE_SYSTEM_INCOMPLETE',
    message: expect.stringContaining(`If the volume has never held data, run "mkfs.xfs -f ${disk}"`),
  });
  expect(probe(disk, 'UUID')).toBe(uuid);
});

describe('a device is not treated as blank', () => {
  test('if it is shorter than a sample', async () => {
    const disk = join(folder, 'short');
    writeNewVolume(disk, 4096, []);
    await expect(ensureFileSystem(disk)).rejects.toMatchObject({
      code: 'DEVICE_UNREADABLE',
      message: `cannot read ${disk}, so it is left unchanged: it has 4096 bytes, expected at least 1048576`,
    });
  });

  test('if it cannot be opened', () =>
    expect(findWrittenBlock(join(folder, 'missing'))).rejects.toMatchObject({
      code: 'DEVICE_UNREADABLE',
      cause: { code: 'ENOENT' },
    }));

  test('if a read fails', () =>
    expect(readRange(folder, { offset: 0, length: 4096 })).rejects.toMatchObject({
      code: 'DEVICE_UNREADABLE',
      cause: { code: 'EISDIR' },
    }));

  test('if a read returns too few bytes', () =>
    expect(readRange(blankDisk(join(folder, 'cut'), 1), { offset: MEBIBYTE - 512, length: 4096 })).rejects.toThrow(
      'got 512 of 4096 bytes at offset 1048064',
    ));
});

test('a mkfs failure is reported with its error output', async () => {
  const disk = blankDisk(join(folder, 'small'), 64);
  await expect(ensureFileSystem(disk)).rejects.toMatchObject({
    code: 'COMMAND_FAILED',
    message: expect.stringMatching(/^mkfs\.xfs -q -K \S+ exited with 1: Filesystem must be larger than 300MB/),
  });
});

describe('the device of a volume', () => {
  const soon = (waitMs: number) => ({ timeoutMs: waitMs, intervalMs: 5, clock: systemClock });

  test('is found by volume id once it appears', async () => {
    const devices = join(folder, 'devices');
    const device = waitForDevice('vol-0123', devices, soon(10_000));
    nameDevice(devices, 'vol-0124', '/dev/null');
    nameDevice(devices, 'vol-0123', '/dev/zero');
    expect(await device).toBe('/dev/zero');
  });

  test('is reported as missing if its link is still dangling at the deadline', async () => {
    const link = join(folder, 'nvme-Amazon_Elastic_Block_Store_vol0125');
    await symlink('/dev/gone', link);
    await expect(waitForDevice('vol-0125', folder, soon(20))).rejects.toMatchObject({
      code: 'DEVICE_MISSING',
      message: `${link} did not appear in time`,
    });
  });
});

function system(name: string, ...parameters: string[]): void {
  execFileSync(name, parameters, { env: SYSTEM_PATH, stdio: ['ignore', 'ignore', 'pipe'] });
}

async function write(disk: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await open(disk, 'r+');
  await file.write(bytes, 0, bytes.length, position);
  await file.close();
}

function probe(disk: string, tag: string): string {
  const parameters = ['--probe', '--match-tag', tag, '--output', 'value', disk];
  return execFileSync('blkid', parameters, { env: SYSTEM_PATH, encoding: 'utf8' }).trim();
}

async function hashOf(disk: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(disk), hash);
  return hash.digest('hex');
}
