/**
 * Sets the ownership of files that a backup or restore creates, so that the service can use them even if root ran the
 * command.
 */

import { chmodSync, existsSync, lchownSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isRoot, ownerOfFolder } from '../../platform/files/file-owner.ts';
import { DATABASES, realPathOf, replacementMethod } from './layout.ts';

const GROUP_WRITE = 0o020;
const STICKY_BIT = 0o1000;

export interface Owner {
  readonly uid: number;
  readonly gid: number;
  /** True if the service's uid is unknown, and the service accesses a group-writable volume through its group. */
  readonly usesGroupAccess: boolean;
}

/**
 * Finds the user that the service runs as. The databases are checked first, because a volume often belongs to root
 * while its files belong to the service.
 * @returns undefined if no chown is needed, because this process is not root or the service also runs as root
 */
export function findServiceOwner(folder: string): Owner | undefined {
  if (!isRoot()) return undefined;
  if (!existsSync(folder)) return findServiceOwner(dirname(folder));
  const { gid, mode } = statSync(folder);
  // The owner of a shared folder, such as /tmp, does not identify the service's user.
  if ((mode & STICKY_BIT) !== 0) return undefined;
  const databases = DATABASES.flatMap((name) => statSync(join(folder, name), { throwIfNoEntry: false }) ?? []);
  const owner = databases.find(({ uid }) => uid !== 0) ?? ownerOfFolder(folder);
  if (owner !== undefined) return { uid: owner.uid, gid: owner.gid, usesGroupAccess: false };
  return (mode & GROUP_WRITE) === 0 ? undefined : { uid: 0, gid, usesGroupAccess: true };
}

/**
 * Whether a backup or restore must treat a file in the data folder as read-only. Root follows a symlink only if the
 * service could also write to its target. Otherwise the service's user could plant a link to make root overwrite any
 * file.
 */
export function isReadOnly(folder: string, name: string): boolean {
  const realPath = realPathOf(join(folder, name));
  if (replacementMethod(realPath) === 'read-only') return true;
  const owner = findServiceOwner(folder);
  if (owner === undefined || realPath === join(realPathOf(folder), name)) return false;
  // The path involves a symlink. The service can write to the target if it owns the target or the target's folder,
  // or if either is group-writable without the sticky bit.
  return ![realPath, dirname(realPath)]
    .flatMap((path) => statSync(path, { throwIfNoEntry: false }) ?? [])
    .some(({ uid, mode }) => (uid !== 0 && uid === owner.uid) || (mode & (GROUP_WRITE | STICKY_BIT)) === GROUP_WRITE);
}

/** @throws Error if {@link isReadOnly} is true for the file */
export function assertWritable(folder: string, name: string): void {
  if (isReadOnly(folder, name))
    throw new Error(
      `${realPathOf(join(folder, name))} must be written, but the service cannot write to it: make it writable`,
    );
}

/**
 * Changes a path's owner, and grants group access if the service relies on it.
 * @param isSecret makes the file read-only for the group. That suffices, because secrets are replaced rather than
 * written in place.
 */
export function setOwner(owner: Owner | undefined, path: string, { isSecret = false } = {}): void {
  if (owner === undefined) return;
  lchownSync(path, owner.uid, owner.gid);
  if (!owner.usesGroupAccess) return;
  const fileMode = isSecret ? 0o640 : 0o660;
  chmodSync(path, statSync(path).isDirectory() ? 0o2770 : fileMode);
}

/** Creates a private folder and its missing parents. Existing folders keep their owner and mode. */
export function makeFolder(path: string, owner: Owner | undefined): void {
  if (existsSync(path)) return;
  makeFolder(dirname(path), owner);
  mkdirSync(path, { mode: 0o700 });
  setOwner(owner, path);
}
