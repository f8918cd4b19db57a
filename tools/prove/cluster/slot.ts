/**
 * Allocates slots (address range and namespaces), so that several test clusters can share a host. A slot is locked
 * while its process runs, and cleaned up after a crash.
 */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { lockForWriting } from '../../../app/storage/sql/dialect/sqlite.ts';
import { removeNetwork } from './network.ts';
import { SLOTS_MAX } from './plan.ts';

const FOLDER = '/run/picl-idp-rings';
/** Cleanup deletes a slot's run directory only if its name has this prefix. */
export const RUN_FOLDER_PREFIX = 'picl-idp-ring-';

interface Slot {
  readonly number: number;
  /** Removes the network and run directory, and unlocks the slot. */
  release(): void;
}

/**
 * Takes the first free slot, and cleans up all abandoned slots.
 * @throws Error if all slots are taken, with the last lock error as its cause.
 */
export function takeSlot(runFolder: string): Slot {
  mkdirSync(FOLDER, { recursive: true });
  let taken: Slot | undefined;
  let lockError: unknown;
  for (let number = 0; number < SLOTS_MAX; number += 1) {
    // After acquiring a slot, the loop continues only to clean up abandoned slots.
    if (taken !== undefined && !existsSync(slotFile(number))) continue;
    const unlock = lockOf(number);
    if (unlock instanceof Error) {
      lockError = unlock;
      continue;
    }
    removeLeftovers(number);
    if (taken !== undefined) {
      unlock();
      continue;
    }
    writeFileSync(slotFile(number), runFolder);
    const release = () => {
      removeLeftovers(number);
      unlock();
    };
    taken = { number, release };
  }
  if (taken === undefined) throw new Error(`all ${SLOTS_MAX} test cluster slots are in use`, { cause: lockError });
  return taken;
}

function slotFile(number: number): string {
  return join(FOLDER, String(number));
}

/**
 * Returns the unlock function, or an error if the slot cannot be locked. The OS releases the lock when the process
 * exits, even on a crash.
 */
function lockOf(number: number): (() => void) | Error {
  try {
    return lockForWriting(slotFile(number));
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function removeLeftovers(number: number): void {
  removeNetwork(number);
  if (!existsSync(slotFile(number))) return;
  const folder = readFileSync(slotFile(number), 'utf8');
  if (basename(folder).startsWith(RUN_FOLDER_PREFIX)) rmSync(folder, { recursive: true, force: true });
  rmSync(slotFile(number));
}
