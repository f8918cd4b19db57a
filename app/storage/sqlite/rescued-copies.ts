/** Names and finds the copies that a service saves of a database whose files were deleted or replaced. */

import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** A copy has this suffix until it is complete. The file stays if no complete copy could be saved. */
export const INCOMPLETE_SUFFIX = '.partial';
const COPY_NAME = /^(.+)\.(rescued|set-aside)-(\d+|\d{4}-\d\d-\d\dT[\d-]+Z)(\.partial)?$/;

export interface RescuedCopy {
  readonly path: string;
  /** The name of the file that it was saved beside. */
  readonly databaseName: string;
  /**
   * A `pending` copy stops the server until the operator restores it or sets it aside. A `legacy` copy is from release
   * 0.7.0, which started despite it, so the database may have had writes ever since.
   */
  readonly state: 'pending' | 'legacy' | 'set-aside';
  readonly isComplete: boolean;
}

/** Returns a new name each time, because the copy of an earlier run may be the only one with its data. */
export function newCopyPath(file: string): string {
  return `${targetOf(file)}.rescued-${timeForName()}`;
}

export function timeForName(): string {
  return new Date().toISOString().replace(/[:.]/g, '-');
}

export function setAsidePath({ path }: RescuedCopy): string {
  return join(dirname(path), basename(path).replace(COPY_NAME, '$1.set-aside-$3$4'));
}

/** @returns undefined if the path is not named like a rescued copy */
export function parseCopyPath(path: string): RescuedCopy | undefined {
  const [, databaseName, kind, time = '', incomplete] = COPY_NAME.exec(basename(path)) ?? [];
  if (databaseName === undefined) return undefined;
  const rescuedState = time.endsWith('Z') ? 'pending' : 'legacy';
  return { path, databaseName, state: kind === 'rescued' ? rescuedState : 'set-aside', isComplete: !incomplete };
}

/** Lists the copies beside a database, and beside its target if it is a symbolic link. Each folder's oldest is first. */
export function findRescuedCopies(file: string): readonly RescuedCopy[] {
  if (!existsSync(dirname(file))) return [];
  const isLinked = targetOf(file) !== withRealFolder(file);
  return (isLinked ? [file, targetOf(file)] : [file]).flatMap((place) =>
    readdirSync(dirname(place))
      .sort()
      .flatMap((name) => parseCopyPath(join(dirname(place), name)) ?? [])
      .filter(({ databaseName }) => databaseName === basename(place)),
  );
}

export function findPendingCopy(file: string): RescuedCopy | undefined {
  return findRescuedCopies(file).find(({ state }) => state === 'pending');
}

/** For a running server or a command, neither of which may rely on the database meanwhile. */
export function describePendingCopy(file: string, { path, isComplete }: RescuedCopy): string {
  const problem = `${file} was deleted or replaced while in use`;
  return isComplete
    ? `${problem}, and ${path} may have newer data. Restart the server, which prints how to restore that copy or set it aside`
    : `${problem}, and no complete copy is saved. Read the server's log before you restart the server`;
}

/** A copy goes to the disk that has the database, and so has room for it. */
function targetOf(file: string): string {
  return existsSync(file) ? realpathSync(file) : withRealFolder(file);
}

function withRealFolder(file: string): string {
  return join(realpathSync(dirname(file)), basename(file));
}
