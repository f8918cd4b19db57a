/** Tests that each URL of the box is read in the same way from its option and from its variable. */

import { describe, expect, test } from '@jest/globals';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';
import { parseNewNodeUrl } from '../../../../app/cli/assignments/node-address.ts';
import { parseServiceUrl } from '../../../../app/cli/options.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const DATA = tempDir();
const REQUIRED = {
  BOX_PORT: '9000',
  BOX_MAIL_PORT: '9001',
  BOX_DATA_FOLDER: DATA,
  BOX_PRODUCTION: 'false',
  BOX_MAIL: 'false',
};

describe.each([
  ['BOX_URL', '--url'],
  ['BOX_PUBLIC_URL', '--public-url'],
  ['BOX_TOKEN_URL', '--token-url'],
  ['BOX_STORAGE_URL', '--storage-url'],
  ['BOX_STORAGE_NODE', '--storage-node'],
  ['BOX_ACCOUNTS', '--accounts'],
] as const)('%s and %s', (variable, option) => {
  const fromOption = (url: string) =>
    loadBoxConfig({ parameters: [option, url, '--data', DATA, '--no-mail'], environment: {} })[variable];
  const fromVariable = (url: string) =>
    loadBoxConfig({ parameters: [], environment: { ...REQUIRED, [variable]: url } })[variable];

  test.each([
    ['https://sync.example.org/', 'https://sync.example.org'],
    ['https://sync.example.org ', 'https://sync.example.org'],
    [' https://example.org/sync//\r\n', 'https://example.org/sync'],
    ['Https://sync.example.org\u00a0', 'https://sync.example.org'],
    ['https://https:8443', 'https://https:8443'],
  ])('read %j as %s', (url, expected) => {
    expect([fromOption(url), fromVariable(url)]).toEqual([expected, expected]);
  });

  test.each([
    ['https://sync.example.org/1.0/sync/1.5', 'https://sync.example.org'],
    ['https://example.org/sync/token/1.0/sync/1.5/', 'https://example.org/sync'],
    ['https://token/1.0/sync/1.5', 'https://token'],
  ])('reject the token URL %s on a new folder, and suggest %s', (url, expected) => {
    expect(() => fromOption(url)).toThrow(new RegExp(`^${option}: ends in .*; use ${expected}$`));
    expect(() => fromVariable(url)).toThrow(`${variable}: ends in `);
  });

  test.each([
    'https://https://sync.example.org',
    'https://HTTP://sync.example.org/',
    'https://https//sync.example.org',
    'https:/sync.example.org',
    'https:///sync.example.org',
    'https://sync.example.org\\',
    'https://sync.\nexample.org',
    'https://sync.example.org\u200b',
    'https://sy\u00adnc.example.org',
    'https://sync\u2060.example.org',
    'https://example.org/sync\u200e',
    'https://',
    ' ',
  ])('reject %j under their own name', (url) => {
    expect(() => fromOption(url)).toThrow(`${option}: got `);
    expect(() => fromVariable(url)).toThrow(`${variable}: got `);
  });
});

test('the commands reject a doubled scheme too', () => {
  for (const parse of [parseServiceUrl, parseNewNodeUrl])
    expect(() => parse('https://https://sync.example.org')).toThrow('a single https://');
});

test('a space in the path is rejected only for the accounts service', () => {
  const load = (option: string) => loadBoxConfig({ parameters: [option, 'https://a.test/my sync'], environment: {} });
  for (const option of ['--url', '--public-url'])
    expect(() => load(option)).toThrow(new RegExp(`${option}: got .*a URL without spaces`));
  expect(load('--token-url').BOX_TOKEN_URL).toBe('https://a.test/my sync');
});

test.each(['/a%2Fb', '/100%', '/a%25b', '/fam%EDlia', '/fam%c3%adlia', '/a%2Ab'])(
  'the path %s, which no route can match, is rejected only for the accounts service',
  (path) => {
    const load = (option: string) => loadBoxConfig({ parameters: [option, `https://a.test${path}`], environment: {} });
    expect(() => load('--url')).toThrow(/--url: got .*a URL without % in its path/);
    expect(load('--token-url').BOX_TOKEN_URL).toBe(`https://a.test${path}`);
  },
);

test.each(['--url', '--public-url', '--token-url', '--storage-url'])('%s rejects * in the path', (option) => {
  expect(() => loadBoxConfig({ parameters: [option, 'https://a.test/sync/*'], environment: {} })).toThrow(
    `${option}: got "https://a.test/sync/*", allowed: a URL without * in its path`,
  );
});
