/** JSON that a user typed: encodings, and errors that give the position and the key but no value. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { loadBoxConfig } from '../../../app/box/options/options.ts';
import { smtpLogin } from '../../../app/mail/smtp-login.ts';
import { decodeText, describeIssues, parseUserJson } from '../../../app/platform/settings/user-json.ts';

const LOGIN = '{"username":"zoë","password":"hunter2"}';

test.each([
  ['UTF-8', Buffer.from(LOGIN)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${LOGIN}`)],
  ['UTF-16LE', Buffer.from(`\uFEFF${LOGIN}\r\n`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${LOGIN}`, 'utf16le').swap16()],
])('reads %s', (_encoding, bytes) => {
  expect(parseUserJson(decodeText(bytes))).toEqual({ username: 'zoë', password: 'hunter2' });
});

test.each([
  [' \n', 'it is empty'],
  ['{\0}\0', 'it contains NUL bytes, so it is damaged or UTF-16 without a byte-order mark'],
  ['{"password": hunter2}', 'expected a value at line 1, column 14, after the key "password"'],
  ['{\n "password": "hunter2",\n}', 'expected a key in double quotes at line 3, column 1, after the key "password"'],
  ['{"username": "a" "password": "b"}', 'expected "," or "}" at line 1, column 18, after the key "username"'],
  ["{'password': 'hunter2'}", 'expected a key in double quotes at line 1, column 2'],
  ['{"hunter"}', 'expected ":" at line 1, column 10'],
  ['{"ana@example.org": x}', 'expected a value at line 1, column 21, after the key (not shown)'],
  [
    '{"password": "hun\\xer"}',
    'expected a closed string with each backslash doubled at line 1, column 14, after the key "password"',
  ],
  ['[{"id": 1}', 'expected "," or "]" at line 1, column 11, after the key "id", but the text ends there'],
  ['{} {}', 'expected the end of the text at line 1, column 4'],
  ['['.repeat(60_000), 'expected a value at line 1, column 60001, but the text ends there'],
])('locates syntax error %#', (text, message) => {
  expect(() => parseUserJson(text)).toThrow(new Error(message));
});

test('finds junk after any valid JSON at its exact column', async () => {
  await fc.assert(
    fc.property(fc.json(), (json) => {
      expect(() => parseUserJson(`${json} ?`)).toThrow(`the end of the text at line 1, column ${json.length + 2}`);
    }),
    { seed: 1 },
  );
});

test('a schema error names missing and unknown keys', () => {
  const { error } = smtpLogin.safeParse({ username: 'ana', pasword: 'hunter2' });
  expect(describeIssues(error?.issues ?? [])).toBe(
    'password (missing, or not of type string), top level (unknown key "pasword")',
  );
});

const readClients = (json: string) => loadBoxConfig({ parameters: ['--oauth-clients', json], environment: {} });

test('--oauth-clients accepts a byte-order mark', () => {
  const client = { id: '0123456789abcdef', name: 'App', redirectUri: 'https://app.example.org/', scope: 'profile' };
  expect(readClients(`\uFEFF${JSON.stringify([client])}`).BOX_OAUTH_CLIENTS).toEqual([client]);
});

test('--oauth-clients locates a syntax error, and does not print a secret', () => {
  expect(() => readClients('[{"clientSecret": "hunter2",}]')).toThrow(
    '--oauth-clients: got a value that is not shown, allowed: JSON (expected a key in double quotes at line 1, column 29, after the key "clientSecret")',
  );
});
