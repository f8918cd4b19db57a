/** Tests the options of scheduled backups. */

import { expect, test } from '@jest/globals';
import { loadBoxConfig } from '../../../../../app/box/options/options.ts';

const load = (...parameters: string[]) =>
  loadBoxConfig({ parameters: ['--data', '/srv/data', ...parameters], environment: {} });

test.each([
  [['--backup-days', '3'], '--backup-days: got "3", allowed: only with --backups'],
  [['--backup-weeks', '0'], '--backup-weeks: got "0", allowed: only with --backups'],
  [['--backups', '/srv/backups', '--backup-days', '0'], 'a whole number from 1 to 365'],
  [['--backups', '/srv/backups', '--no-backups'], 'unset when --no-backups turns backups off'],
  [['--no-backups', '--backups', '/srv/backups'], 'unset when --no-backups turns backups off'],
  [
    ['--no-backups', '--backup-days', '3'],
    '--backup-days: got "3", allowed: unset when --no-backups turns backups off',
  ],
  [['--backups', ''], 'an absolute path'],
  [['--backups', '/srv/data'], 'a folder outside --data'],
  [['--backups', '/srv/data/..nightly'], 'a folder outside --data'],
  [
    ['--backups', '/srv/backups', '--store', 'cassandra', '--cassandra-jars', '/jars'],
    'unset with the cassandra store',
  ],
])('rejects %j', (parameters, message) => expect(() => load(...parameters)).toThrow(message));

test.each(['/srv', '/srv/data-backups'])('accepts the folder %s', (folder) =>
  expect(load('--backups', folder).BOX_BACKUPS).toBe(folder),
);

test('--no-backups has a variable of its own', () => {
  expect(load('--no-backups').BOX_NIGHTLY_BACKUPS).toBe(false);
  expect(load('--no-backups').BOX_BACKUPS).toBeUndefined();
  expect(load().BOX_NIGHTLY_BACKUPS).toBeUndefined();
});
