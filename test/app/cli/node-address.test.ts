/** Tests the parsing of node URLs, user addresses and endpoints on the command line. */

import { readdirSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { parseExistingNodeUrl, parseNewNodeUrl, parseUserAddress } from '../../../app/cli/assignments/node-address.ts';
import { readEndpoint } from '../../../app/cli/options.ts';
import { nodeCommands } from '../../../app/dbwriter-protocol/node-commands.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { tempDir } from '../../support/temp-dir.ts';

test.each([
  ['https://node1.example.org', 'https://node1.example.org'],
  ['https://node1.example.org/', 'https://node1.example.org'],
  ['HTTPS://Node1.Example.org:443//', 'https://node1.example.org'],
  ['http://127.0.0.1:8000', 'http://127.0.0.1:8000'],
  ['https://example.org/sync/', 'https://example.org/sync'],
])('normalizes %s to %s, which dbwriters accept', (text, address) => {
  expect(parseNewNodeUrl(text)).toBe(address);
  const input = { service: 'sync-1.5', node: address, capacity: 1 };
  expect(nodeCommands.addNode.input.safeParse(input).success).toBe(true);
});

test.each([
  ['node1.example.org', 'It must be a URL that begins with https://'],
  ['ftp://node1.example.org', 'It must be a URL that begins with https://'],
  ['https://', 'It must be a URL that begins with https://'],
  ['https://me@node1.example.org', 'It must have no user'],
  ['https://node1.example.org/?a=1', 'It must have no user, no query'],
  [`https://${'a'.repeat(60)}.org`, 'It has 72 characters, and must have 64 at most.'],
])('rejects %s', (text, message) => expect(() => parseNewNodeUrl(text)).toThrow(message));

test.each([
  ['https://node1.example.org/', 'https://node1.example.org'],
  [' HTTPS://Node1.example.org:443 ', 'https://node1.example.org'],
  ['node1.example.org', 'node1.example.org'],
])('normalizes the existing node %j to %s', (typed, address) => expect(parseExistingNodeUrl(typed)).toBe(address));

test.each(['ana', '@example.org', 'ana@', 'a b@example.org', `${'a'.repeat(255)}@b`])(
  'rejects the user address %j',
  (typed) => {
    expect(() => parseUserAddress(typed)).toThrow('It must be an email address');
  },
);

test('HOST:PORT accepts host names and bracketed IPv6 addresses, and rejects malformed hosts', () => {
  expect(readEndpoint('db_writer.1:9443')).toEqual({ host: 'db_writer.1', port: 9443 });
  expect(readEndpoint('[::1]:9042')).toEqual({ host: '::1', port: 9042 });
  for (const typed of ['a b:9443', '192.168.1.256:9042', '::1:9042'])
    expect(() => readEndpoint(typed)).toThrow('allowed: HOST:PORT');
});

test.each([
  [
    ['nodes', 'add', 'node1.example.org', '--capacity', '10'],
    "value 'node1.example.org' is invalid for argument 'node'. It must be a URL",
  ],
  [['users', 'pin', 'ana', 'https://node1.example.org'], "value 'ana' is invalid for argument 'address'."],
  [
    ['nodes', 'list', '--dbwriter', 'dbwriter.example.org'],
    "'--dbwriter <url>' argument 'dbwriter.example.org' is invalid",
  ],
  [
    ['nodes', 'add', 'https://node1.example.org', '--capacity', '10', '--service', 'sync'],
    'Allowed choices are sync-1.5',
  ],
])('rejects %j before accessing the data folder', async (parameters, message) => {
  const data = tempDir();
  const { code, stderr } = await piclIdp([...parameters, '--data', data]);
  expect({ code, left: readdirSync(data) }).toEqual({ code: 1, left: [] });
  expect(stderr).toContain(message);
});
