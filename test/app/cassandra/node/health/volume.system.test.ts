/** Tests that a missing, read-only or hung volume is detected without blocking the caller. */

import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { hintBytes, readVolumeState } from '../../../../../app/cassandra/node/health/volume.ts';
import { singleFlight } from '../../../../../app/platform/concurrency/bounded-calls.ts';

const MEBIBYTE = 1_048_576;
/** Mounting requires root. CI runs as root, so it does not skip these tests. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can mount a volume; run this file of tests as root\n');

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picl-idp-test-'));
});
afterAll(() => rm(folder, { recursive: true }));

(isRoot ? describe : describe.skip)('a mounted volume', () => {
  let mounted = '';
  beforeAll(async () => {
    mounted = join(folder, 'mounted');
    await mkdir(mounted);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'picl-idp-test', mounted]);
  });
  afterAll(() => {
    execFileSync('umount', [mounted]);
  });

  const look = () => readVolumeState(mounted, { mayBeFolder: false });

  test('reports its usage', async () => {
    await writeFile(join(mounted, 'rows'), Buffer.alloc(2 * MEBIBYTE, 1));
    const state = await look();
    expect(state).toMatchObject({ mounted: true, usedPercent: 26 });
    expect(state.usedBytes + state.freeBytes).toBe(8 * MEBIBYTE);
  });

  test('fails the check when it is read-only', async () => {
    execFileSync('mount', ['-o', 'remount,ro', mounted]);
    try {
      await expect(look()).rejects.toThrow('EROFS');
    } finally {
      execFileSync('mount', ['-o', 'remount,rw', mounted]);
    }
  });

  test('reports 100% when it is full', async () => {
    await writeFile(join(mounted, 'rows'), Buffer.alloc(9 * MEBIBYTE, 1)).catch(() => undefined);
    expect(await look()).toMatchObject({ freeBytes: 0, usedPercent: 100 });
  });
});

test('reports a plain directory as not mounted, and does not write to it', async () => {
  expect(await readVolumeState(folder, { mayBeFolder: false })).toMatchObject({ mounted: false });
  expect(await readdir(folder)).not.toContain('written-by-health');
});

test('sums hint file sizes, and returns 0 without a hints directory', async () => {
  const hints = join(folder, 'hints');
  expect(await hintBytes(hints)).toBe(0);
  await mkdir(hints);
  await writeFile(join(hints, '3e399b62-8bad-48ec-838c-3e2aec3da269-1795574024-2.hints'), Buffer.alloc(100));
  await writeFile(join(hints, '3e399b62-8bad-48ec-838c-3e2aec3da269-1795574024-2.crc32'), Buffer.alloc(8));
  expect(await hintBytes(hints)).toBe(108);
});

describe('a call that hangs', () => {
  test('runs once for all callers, and times out for each', async () => {
    let asked = 0;
    const ask = singleFlight(20, () => {
      asked += 1;
      return new Promise<never>(() => undefined);
    });
    for (let times = 0; times < 3; times += 1) await expect(ask()).rejects.toThrow('no response within 20 ms');
    expect(asked).toBe(1);
  });

  test('runs again after it finally completes', async () => {
    const answers = [Promise.withResolvers<number>(), Promise.withResolvers<number>()];
    let asked = 0;
    const ask = singleFlight(20, () => {
      asked += 1;
      return answers[asked - 1]?.promise ?? Promise.reject(new RangeError('asked too often'));
    });
    await expect(ask()).rejects.toThrow('no response');
    answers[0]?.resolve(1);
    await answers[0]?.promise;
    answers[1]?.resolve(2);
    await new Promise((resolve) => setImmediate(resolve));
    expect(await ask()).toBe(2);
  });
});
