/** Tests which settings `--password-history` accepts. */

import { expect, test } from '@jest/globals';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';

const daysOf = (options: string) =>
  loadBoxConfig({ parameters: ['--password-history', ...options.split(' ')], environment: {} })
    .BOX_PASSWORD_HISTORY_DAYS;

test.each([
  ['30', 30],
  ['365 --separate-processes', 365],
  ['0', 0],
  ['0 --accounts mozilla', 0],
  ['0 --mysql mysql.json', 0],
])('accepts --password-history %s', (options, days) => {
  expect(daysOf(options)).toBe(days);
});

test.each([
  ['366', /^--password-history: got "366", allowed: .*0 to 365/],
  ['30d', /^--password-history: got "30d", allowed: .*0 to 365/],
  ['30 --accounts mozilla', /^--password-history: .*0 or unset with --accounts/],
  ['30 --mysql mysql.json', /^--password-history: .*0 or unset with the mysql store/],
  ['30 --store cassandra --cassandra-jars jars', /^--password-history: .*0 or unset with the cassandra store/],
  ['30 --storage-node https://storage.example.org', /^--password-history: .*unset with --storage-node/],
  ['0 --storage-node https://storage.example.org', /^--password-history: .*unset with --storage-node/],
])('rejects --password-history %s', (options, message) => {
  expect(() => daysOf(options)).toThrow(message);
});

test('the container takes BOX_PASSWORD_HISTORY_DAYS', () => {
  const load = (variables: Readonly<Record<string, string>>) =>
    loadBoxConfig({ parameters: ['--container'], environment: { BOX_URL: 'https://sync.example.org', ...variables } });
  expect(load({ BOX_PASSWORD_HISTORY_DAYS: '90' }).BOX_PASSWORD_HISTORY_DAYS).toBe(90);
});
