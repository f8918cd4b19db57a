/** A place for temporary files where `fsync` and deletion cost nothing. On a virtual disk they take most of the time of many tests. */

import { accessSync, constants, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

const SHARED_MEMORY = '/dev/shm';
/** Containers get 64 MiB by default, which parallel tests would fill. */
const SIZE_BYTES_MIN = 2 ** 31;

/** @returns `/dev/shm` if the host has a large one, else `os.tmpdir()`. Programs may not be executable there. */
export function memoryTmpdir(): string {
  try {
    accessSync(SHARED_MEMORY, constants.W_OK);
  } catch {
    return tmpdir();
  }
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  return bavail * bsize >= SIZE_BYTES_MIN ? SHARED_MEMORY : tmpdir();
}
