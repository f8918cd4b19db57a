/** The storage service needs exactly one store, and must be able to tell the other node's requests from its own. */

import { expect, test } from '@jest/globals';
import { readSyncstorageConfig } from '../../../../app/services/syncstorage/config.ts';
import { readNodeRuntime } from '../../../../tools/rigs/unit-file.ts';

const COMMON = {
  SYNCSTORAGE_PORT: '0',
  SYNCSTORAGE_PUBLIC_URL: 'https://sync.example.org',
  SYNCSTORAGE_SIGNING_SECRET: 'file:/signing.json',
};
const URL_ONLY = { SYNCSTORAGE_MYSQL_URL: 'mysql://127.0.0.1/sync' };

test.each([
  ['no store', {}, 'exactly one of this and SYNCSTORAGE_MYSQL_URL'],
  ['both stores', { ...URL_ONLY, SYNCSTORAGE_SQLITE_FILE: '/records.sqlite' }, 'exactly one'],
  ['MySQL without a login', URL_ONLY, 'SYNCSTORAGE_MYSQL_ROLE_SECRET'],
  ['another node that is no URL', { SYNCSTORAGE_OTHER_NODE_URL: 'sync2' }, /OTHER_NODE_URL.*an http or https URL/],
  [
    'its own name as the other node',
    { SYNCSTORAGE_OTHER_NODE_URL: 'https://SYNC.example.org.:8443' },
    'another host name than SYNCSTORAGE_PUBLIC_URL',
  ],
  [
    'its internal name as the other node',
    { SYNCSTORAGE_OTHER_NODE_URL: 'https://sync2.example.org', SYNCSTORAGE_URL: 'http://sync2.example.org' },
    'another host name than SYNCSTORAGE_URL',
  ],
  [
    'another node with a different path',
    { SYNCSTORAGE_OTHER_NODE_URL: 'https://sync2.example.org/sync' },
    'the same path',
  ],
])('rejects %s', (_name, settings, message) =>
  expect(() => readSyncstorageConfig({ ...COMMON, ...settings })).toThrow(message),
);

test('the systemd unit raises the collection trigger from its default', () => {
  const settings = { ...COMMON, SYNCSTORAGE_SQLITE_FILE: '/records.sqlite' };
  const { environment } = readNodeRuntime('syncstorage');
  expect(readSyncstorageConfig(settings).SYNCSTORAGE_GC_GROWTH_MIB).toBe(16);
  expect(readSyncstorageConfig({ ...settings, ...environment }).SYNCSTORAGE_GC_GROWTH_MIB).toBe(160);
});
