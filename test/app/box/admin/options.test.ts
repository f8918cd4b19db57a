/** Tests which settings `--admin` accepts. */

import { expect, test } from '@jest/globals';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';

const load = (options: string) =>
  loadBoxConfig({ parameters: ['--admin', ...options.split(' ').filter(Boolean)], environment: {} });

test.each([
  '',
  '--listen 0.0.0.0',
  '--listen ::1',
  '--listen 192.168.1.5 --https',
  '--url https://sync.example.org --no-mail',
  '--url http://localhost:8080',
])('accepts --admin %s', (options) => {
  expect(load(options).BOX_ADMIN).toBe(true);
});

test.each([
  ['--separate-processes', /^--admin: .*only in one process/],
  ['--processes 1', /^--admin: .*only in one process/],
  ['--listen 192.168.1.5', /^--admin: .*https or loopback URL/],
  ['--url http://nas.example', /^--admin: .*https or loopback URL/],
  ['--public-url http://127.0.0.1.example', /^--admin: .*https or loopback URL/],
  ['--url nonsense', /^--url: got "nonsense"/],
  ['--listen [x', /^--listen: got "\[x"/],
])('rejects --admin %s', (options, message) => {
  expect(() => load(options)).toThrow(message);
});

test('the container takes BOX_ADMIN', () => {
  const environment = { BOX_URL: 'https://sync.example.org', BOX_ADMIN: 'true' };
  expect(loadBoxConfig({ parameters: ['--container'], environment }).BOX_ADMIN).toBe(true);
});
