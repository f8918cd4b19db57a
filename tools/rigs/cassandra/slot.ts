/**
 * Allocates slots, so that several Cassandra test clusters can share a host. A slot is a number that reserves an IP
 * address range and a set of network namespaces. The process that runs a cluster holds a file lock on its slot. If that
 * process crashes, the next process that acquires any slot cleans up the abandoned slot.
 */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { lockForWriting } from '../../../app/storage/sql/dialect/sqlite.ts';
import { removeNetwork } from './network.ts';
import { MAX_SLOTS } from './plan.ts';

const SLOTS_FOLDER = '/run/picl-idp-rings';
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
export function acquireSlot(runFolder: string): Slot {
  mkdirSync(SLOTS_FOLDER, { recursive: true });
  let acquired: Slot | undefined;
  let lockError: unknown;
  for (let slotNumber = 0; slotNumber < MAX_SLOTS; slotNumber += 1) {
    // After acquiring a slot, the loop continues only to clean up abandoned slots.
    if (acquired !== undefined && !existsSync(slotFile(slotNumber))) continue;
    const unlock = tryLock(slotNumber);
    if (unlock instanceof Error) {
      lockError = unlock;
      continue;
    }
    removeLeftovers(slotNumber);
    if (acquired !== undefined) {
      unlock();
      continue;
    }
    writeFileSync(slotFile(slotNumber), runFolder);
    const release = () => {
      removeLeftovers(slotNumber);
      unlock();
    };
    acquired = { number: slotNumber, release };
  }
  if (acquired === undefined) throw new Error(`all ${MAX_SLOTS} test cluster slots are in use`, { cause: lockError });
  return acquired;
}

function slotFile(slotNumber: number): string {
  return join(SLOTS_FOLDER, String(slotNumber));
}

/**
 * Returns the unlock function, or an error if the slot cannot be locked. The OS releases the lock when the process
 * exits, even on a crash.
 */
function tryLock(slotNumber: number): (() => void) | Error {
  try {
    return lockForWriting(slotFile(slotNumber));
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function removeLeftovers(slotNumber: number): void {
  removeNetwork(slotNumber);
  if (!existsSync(slotFile(slotNumber))) return;
  const folder = readFileSync(slotFile(slotNumber), 'utf8');
  if (basename(folder).startsWith(RUN_FOLDER_PREFIX)) rmSync(folder, { recursive: true, force: true });
  rmSync(slotFile(slotNumber));
}
