/** Supervises the stretcher (the password hashing process) from the webhead's primary, restarting it if it exits. */

import { fork } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Log } from '../../../platform/log/log.ts';
import { startChild } from '../../../platform/process/child.ts';

export interface StretcherProcess {
  readonly socketPath: string;
  stop(): Promise<void>;
}

const HUGE_PAGE_SIZE_FILE = '/sys/kernel/mm/transparent_hugepage/hpage_pmd_size';
/**
 * The largest huge page size for which huge pages are enabled. 2 MiB is the size on x86-64, and on arm64 with 4 KiB
 * pages. With 64 KiB pages, a huge page is 512 MiB, so even a small heap would use that much memory.
 */
const HUGE_PAGE_BYTES_MAX = 2_097_152;

/**
 * Returns GLIBC_TUNABLES for the stretcher. Each scrypt call maps a fresh 64 MiB, and the 16,384 page faults take a
 * quarter of its CPU time. This tunable makes glibc 2.35+ request transparent huge pages, which reduces that to 32
 * faults. Memory is still released after each hash. Other C libraries ignore the variable.
 */
export function allocatorTunables(hugePageSizeFile = HUGE_PAGE_SIZE_FILE): string | undefined {
  try {
    return Number(readFileSync(hugePageSizeFile, 'utf8')) <= HUGE_PAGE_BYTES_MAX ? 'glibc.malloc.hugetlb=1' : undefined;
  } catch {
    // Not Linux, or a kernel without transparent huge pages.
    return undefined;
  }
}

/** Starts the stretcher with its socket in a new private directory. */
export async function startStretcher({
  program,
  threads,
  waitingMax,
  maxWaitMs,
  log,
}: {
  /** Path of the stretcher's entry point. */
  program: string;
  threads: number;
  waitingMax: number;
  maxWaitMs: number;
  log: Log;
}): Promise<StretcherProcess> {
  const folder = await mkdtemp(join(tmpdir(), 'picl-idp-stretcher-'));
  const socketPath = join(folder, 'socket');
  // Hashing runs on the libuv thread pool, whose size must be set before Node starts.
  const environment = {
    PATH: process.env['PATH'],
    LOGS_DIRECTORY: process.env['LOGS_DIRECTORY'],
    UV_THREADPOOL_SIZE: String(threads),
    GLIBC_TUNABLES: allocatorTunables(),
    STRETCHER_SOCKET: socketPath,
    STRETCHER_THREADS: String(threads),
    STRETCHER_WAITING_MAX: String(waitingMax),
    STRETCHER_WAIT_MS_MAX: String(maxWaitMs),
  };
  const child = startChild({
    name: 'stretcher',
    start: () => {
      rmSync(socketPath, { force: true });
      return fork(program, { env: environment, execArgv: process.execArgv });
    },
    log,
  });
  return {
    socketPath,
    stop: async () => {
      await child.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
