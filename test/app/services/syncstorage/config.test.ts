/** The storage service needs exactly one store. */

import { expect, test } from '@jest/globals';
import { readSyncstorageConfig } from '../../../../app/services/syncstorage/config.ts';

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
])('rejects %s', (_name, settings, message) =>
  expect(() => readSyncstorageConfig({ ...COMMON, ...settings })).toThrow(message),
);
