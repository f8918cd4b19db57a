/** Tests log segment deletion: sent segments after a day, and unsent ones only when space runs out. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { cleanLogs, segmentsToDelete } from '../../../../app/host/log-agent/cleaner.ts';
import type { Segment } from '../../../../app/host/log-agent/segments.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import type { Log } from '../../../../app/platform/log/log.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const MIB = 2 ** 20;
const NOW = Date.UTC(2026, 11, 22, 10);
/** A segment whose PID is above the kernel's maximum, so its writer counts as exited. */
const CLOSED_SEGMENT = '20261221T101500123Z-999999999.log';
const HALF_EMPTY_DISK = { bytes: 100_000 * MIB, freeBytes: 50_000 * MIB };

describe('segmentsToDelete', () => {
  const segment = (
    path: string,
    given: { hours: number; mebibytes?: number; isSent?: boolean; inUse?: boolean },
  ): Segment => {
    const bytes = (given.mebibytes ?? 64) * MIB;
    const writtenAt = NOW - given.hours * HOUR_MS;
    return {
      path,
      bytes,
      writtenAt,
      sentBytes: given.isSent === false ? bytes - 1 : bytes,
      inUse: given.inUse ?? false,
    };
  };
  const chosen = (segments: readonly Segment[], disk = HALF_EMPTY_DISK) =>
    segmentsToDelete(segments, { disk, now: NOW }).map(({ path }) => path);

  test('selects sent segments older than a day', () =>
    expect(
      chosen([
        segment('unsent', { hours: 90, isSent: false }),
        segment('in use', { hours: 50, inUse: true }),
        segment('old', { hours: 25 }),
        segment('new', { hours: 23 }),
      ]),
    ).toEqual(['old']));

  test('selects the oldest sent segments until the total is at most 2 GiB', () =>
    expect(
      chosen([
        segment('unsent', { hours: 9, mebibytes: 900, isSent: false }),
        segment('first', { hours: 8, mebibytes: 300 }),
        segment('second', { hours: 7, mebibytes: 300 }),
        segment('third', { hours: 6, mebibytes: 300 }),
        segment('last', { hours: 0, mebibytes: 700, inUse: true }),
      ]),
    ).toEqual(['first', 'second']));

  test('limits sent segments to 1,000 and unsent segments to 7,500', () => {
    const files = (count: number, isSent: boolean) =>
      Array.from({ length: count }, (_, index) =>
        segment(`${isSent} ${index}`, { hours: 9, mebibytes: 0.001, isSent }),
      );
    expect(chosen(files(1003, true))).toEqual(['true 0', 'true 1', 'true 2']);
    expect(chosen([...files(7501, false), ...files(1, true)])).toEqual(['true 0', 'false 0']);
    expect(chosen(files(7500, false))).toEqual([]);
  });

  test('selects unsent segments last, and never a segment in use', () =>
    expect(
      chosen(
        [
          segment('oldest unsent', { hours: 9, isSent: false }),
          segment('unsent', { hours: 8, isSent: false }),
          segment('sent', { hours: 1 }),
          segment('in use', { hours: 0, isSent: false, inUse: true }),
        ],
        { bytes: 1000 * MIB, freeBytes: 10 * MIB },
      ),
    ).toEqual(['sent', 'oldest unsent']));
});

describe('the cleaner', () => {
  let folder: string;
  let folders: Parameters<typeof cleanLogs>[0]['folders'];
  let logged: unknown[];
  beforeEach(() => {
    folder = tempDir();
    folders = { segments: join(folder, 'logs'), positions: join(folder, 'notes'), configuration: folder };
    mkdirSync(join(folder, 'logs/webhead'), { recursive: true });
    mkdirSync(folders.positions);
    logged = [];
  });

  const log = { error: (fields: unknown) => logged.push(fields) } as unknown as Log;
  const left = () => readdirSync(join(folder, 'logs/webhead')).toSorted();
  const clean = (options: { hasAgent?: boolean; freeBytes?: number } = {}) =>
    cleanLogs({
      folders,
      log,
      now: () => NOW,
      hasAgent: options.hasAgent ?? true,
      disk: { ...HALF_EMPTY_DISK, freeBytes: options.freeBytes ?? HALF_EMPTY_DISK.freeBytes },
    });
  const write = (
    name: string,
    { text, sentBytes, hours = 25 }: { text: string; sentBytes: number; hours?: number },
  ) => {
    const path = join(folder, 'logs/webhead', name);
    writeFileSync(path, text);
    utimesSync(path, NOW / 1000 - hours * 3600, NOW / 1000 - hours * 3600);
    writeFileSync(
      join(folders.positions, `imfile-state:${name}`),
      JSON.stringify({ filename: path, curr_offs: sentBytes }),
    );
  };

  test("keeps a process's newest segment until the process exits", async () => {
    const child = spawn(process.execPath, ['--eval', 'process.stdin.resume()'], {
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    const own = [1, 2].map((time) => `2026122${time}T101500123Z-${child.pid}.log`);
    for (const name of own) write(name, { text: 'a line\n', sentBytes: 7 });
    await clean();
    expect(left()).toEqual(own.slice(1));
    child.stdin?.end();
    await once(child, 'exit');
    await clean();
    expect(left()).toEqual([]);
  });

  test('keeps the newest file if file names contain no PID', async () => {
    // Cassandra's file names, in which the number is not a PID.
    for (const [name, hours] of [
      ['20261220-9.log', 27],
      ['20261220-10.log', 26],
      ['20261220-8.log', 28],
    ] as const)
      write(name, { text: 'a line\n', sentBytes: 7, hours });
    await clean();
    expect(left()).toEqual(['20261220-10.log']);
  });

  test('reports the number of unsent lines that it deleted', async () => {
    write(CLOSED_SEGMENT, { text: 'sent\nlost\nlost, too\n', sentBytes: 5 });
    await clean();
    expect(left()).toEqual([CLOSED_SEGMENT]);
    await clean({ freeBytes: 0 });
    expect(left()).toEqual([]);
    expect(logged).toEqual([{ lostLines: 2 }]);
  });

  test('tolerates a file that is deleted concurrently', async () => {
    write(CLOSED_SEGMENT, { text: 'a line\n', sentBytes: 0, hours: 26 });
    write('20261221T101500124Z-999999999.log', { text: 'a line\n', sentBytes: 0 });
    const now = () => {
      rmSync(join(folder, 'logs/webhead', CLOSED_SEGMENT));
      return NOW;
    };
    await cleanLogs({ folders, log, now, hasAgent: false, disk: { ...HALF_EMPTY_DISK, freeBytes: 0 } });
    expect(left()).toEqual([]);
  });

  test('reports no lost lines on a host without an agent', async () => {
    write(CLOSED_SEGMENT, { text: 'a line\n', sentBytes: 0 });
    await clean({ hasAgent: false, freeBytes: 0 });
    expect([left(), logged]).toEqual([[], []]);
  });
});
