/** Tells the operator about the rescued copies in a data folder. Only the operator knows which side has the right data. */

import { join } from 'node:path';
import { findRescuedCopies, type RescuedCopy } from '../../storage/sqlite/rescued-copies.ts';
import { operatorCommand } from '../options/operator-command.ts';
import { DATABASES } from './layout.ts';

const COMPOSE_HINT =
  'With Compose, first run `docker compose stop picl-idp`, and put `docker compose run --rm` before the command. See "Use a rescued copy" in docs/self-hosting/data-folder.md.';

export interface CopyAdvice {
  /** Why the server must not start, or undefined if no copy is pending. */
  readonly refusal: string | undefined;
  /** About the copies of release 0.7.0. */
  readonly warnings: readonly string[];
}

/** @param startedBy the command that started the box, such as `npm start --` */
export function adviseOnCopies(dataFolder: string, startedBy = 'picl-idp'): CopyAdvice {
  const pending: string[] = [];
  const warnings: string[] = [];
  for (const file of DATABASES.map((name) => join(dataFolder, name)))
    for (const copy of findRescuedCopies(file)) {
      const restore = operatorCommand({ dataFolder, startedBy }, ['restore', copy.path]);
      const setAside = operatorCommand({ dataFolder, startedBy }, ['restore', '--set-aside', copy.path]);
      if (copy.state === 'pending') pending.push(describeChoice(file, copy, { restore, setAside }));
      if (copy.state === 'legacy' && copy.isComplete)
        warnings.push(
          `${copy.path} is a rescued copy from an earlier release, and may have data that ${file} lacks. Stop the server, and run \`${restore}\` to use it, or \`${setAside}\` to end this warning`,
        );
    }
  return { refusal: pending.length === 0 ? undefined : [...pending, COMPOSE_HINT].join('\n'), warnings };
}

function describeChoice(
  file: string,
  { isComplete }: RescuedCopy,
  { restore, setAside }: Record<'restore' | 'setAside', string>,
): string {
  const problem = `${file} was deleted or replaced while the server ran`;
  const lines = isComplete
    ? [
        `${problem}, so the server saved a copy of the database that it had open. Run one of these commands. Both show the users and the last write of each side, and delete neither.`,
        'To use the rescued copy:',
        `  ${restore}`,
        'To keep the present database:',
      ]
    : [
        `${problem}, and no complete copy could be saved, so the latest writes may be lost. Check the present database, or restore a backup.`,
        'To let the server start again:',
      ];
  return [...lines, `  ${setAside}`].join('\n');
}
