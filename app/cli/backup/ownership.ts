/** Keeps the files that a backup or a restore creates usable by the service, also when root runs the command. */

import { chmodSync, existsSync, lchownSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isRoot, ownerOfFolder } from '../../platform/file-owner.ts';
import { DATABASES, realPathOf, writeMethodOf } from './layout.ts';

const GROUP_WRITE = 0o020;
const STICKY_BIT = 0o1000;

export interface Owner {
  readonly uid: number;
  readonly gid: number;
  /** The service's user is unknown, and has access through the group of a group-writable volume. */
  readonly isGroup: boolean;
}

/**
 * Finds the user that the service runs as. A volume often belongs to root while the files in it belong to the service.
 * @returns undefined where the user of this process is the right owner: it is not root, or the service runs as root
 */
export function ownerOf(folder: string): Owner | undefined {
  if (!isRoot()) return undefined;
  if (!existsSync(folder)) return ownerOf(dirname(folder));
  const { gid, mode } = statSync(folder);
  // A shared folder, such as /tmp, says nothing about the service.
  if ((mode & STICKY_BIT) !== 0) return undefined;
  const databases = DATABASES.flatMap((name) => statSync(join(folder, name), { throwIfNoEntry: false }) ?? []);
  const owner = databases.find(({ uid }) => uid !== 0) ?? ownerOfFolder(folder);
  if (owner !== undefined) return { uid: owner.uid, gid: owner.gid, isGroup: false };
  return (mode & GROUP_WRITE) === 0 ? undefined : { uid: 0, gid, isGroup: true };
}

/**
 * Whether a backup or a restore may not write a file of the data folder. Root writes through a link only to where the service could write too:
 * the service's user may have created the link.
 */
export function isReadOnly(folder: string, name: string): boolean {
  const real = realPathOf(join(folder, name));
  if (writeMethodOf(real) === 'read-only') return true;
  const owner = ownerOf(folder);
  if (owner === undefined || real === join(realPathOf(folder), name)) return false;
  return ![real, dirname(real)]
    .flatMap((path) => statSync(path, { throwIfNoEntry: false }) ?? [])
    .some(({ uid, mode }) => (uid !== 0 && uid === owner.uid) || (mode & (GROUP_WRITE | STICKY_BIT)) === GROUP_WRITE);
}

/** @throws Error for a file that {@link isReadOnly} */
export function refuseReadOnly(folder: string, name: string): void {
  if (isReadOnly(folder, name))
    throw new Error(
      `${realPathOf(join(folder, name))} must be written, but the service cannot write to it: make it writable`,
    );
}

/** @param isSecret secrets are replaced and never written in place, so the group only needs to read them */
export function giveTo(owner: Owner | undefined, path: string, { isSecret = false } = {}): void {
  if (owner === undefined) return;
  lchownSync(path, owner.uid, owner.gid);
  if (!owner.isGroup) return;
  const fileMode = isSecret ? 0o640 : 0o660;
  chmodSync(path, statSync(path).isDirectory() ? 0o2770 : fileMode);
}

/** Creates a private folder and its missing parents. Existing folders keep their owner and mode. */
export function makeFolder(path: string, owner: Owner | undefined): void {
  if (existsSync(path)) return;
  makeFolder(dirname(path), owner);
  mkdirSync(path, { mode: 0o700 });
  giveTo(owner, path);
}
