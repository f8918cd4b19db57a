/** Tests the validation of store settings. */

import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { ConfigError, readConfig } from '../../../app/platform/settings/config.ts';
import { checkStore, storeOf, storeSettings } from '../../../app/storage/settings.ts';

const SCHEMA = z
  .strictObject(storeSettings('TEST'))
  .check(({ value, issues }) =>
    checkStore('TEST', value, (name, message) => issues.push({ code: 'custom', input: value, path: [name], message })),
  );
const EMBEDDED = { TEST_STORE: 'sqlite', TEST_SQLITE_FILE: '/var/lib/accounts.sqlite' };
const CASSANDRA = {
  TEST_STORE: 'cassandra',
  TEST_CASSANDRA_CONTACT_POINTS: '10.20.64.10,10.20.65.10,10.20.66.10',
  TEST_CASSANDRA_PORT: '9042',
  TEST_CASSANDRA_DATA_CENTRE: 'us-east-1',
  TEST_CASSANDRA_ROLE_SECRET: 'secretsmanager:picl-idp/prod/ring-role/webhead',
};

type Settings = Readonly<Record<string, string | undefined>>;
const read = (environment: Settings) => readConfig('TEST_', SCHEMA, environment);

const findErrors = (environment: Settings): readonly string[] => {
  try {
    read(environment);
  } catch (error) {
    if (error instanceof ConfigError) return error.faults;
  }
  return [];
};

test('reads SQLite settings', () => {
  expect(storeOf('TEST', read(EMBEDDED))).toEqual({ STORE: 'sqlite', SQLITE_FILE: '/var/lib/accounts.sqlite' });
});

test('reads Cassandra settings and applies the defaults', () => {
  expect(storeOf('TEST', read(CASSANDRA))).toEqual({
    STORE: 'cassandra',
    CASSANDRA_CONTACT_POINTS: ['10.20.64.10', '10.20.65.10', '10.20.66.10'],
    CASSANDRA_PORT: 9042,
    CASSANDRA_DATA_CENTRE: 'us-east-1',
    CASSANDRA_ROLE_SECRET: 'secretsmanager:picl-idp/prod/ring-role/webhead',
    CASSANDRA_REQUESTS_MAX: 1024,
    CASSANDRA_CONFIRMATIONS_MAX: 128,
    CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 120,
    CASSANDRA_REQUEST_MS_MAX: 2000,
  });
});

test('names the settings that MySQL needs', () => {
  expect(findErrors({ TEST_STORE: 'mysql' })).toEqual([
    'TEST_MYSQL_URL: is needed by the store mysql',
    'TEST_MYSQL_ROLE_SECRET: is needed by the store mysql',
  ]);
});

test('reports each missing setting with the store that needs it', () => {
  expect(findErrors({ TEST_STORE: 'sqlite' })).toEqual(['TEST_SQLITE_FILE: is needed by the store sqlite']);
  expect(findErrors({ TEST_STORE: 'cassandra' })).toEqual([
    'TEST_CASSANDRA_CONTACT_POINTS: is needed by the store cassandra',
    'TEST_CASSANDRA_PORT: is needed by the store cassandra',
    'TEST_CASSANDRA_DATA_CENTRE: is needed by the store cassandra',
    'TEST_CASSANDRA_ROLE_SECRET: is needed by the store cassandra',
  ]);
});

test("rejects another store's settings without showing secret references", () => {
  expect(findErrors({ ...CASSANDRA, TEST_SQLITE_FILE: '/f' })).toEqual([
    'TEST_SQLITE_FILE: got "/f", allowed: none with the store cassandra',
  ]);
  const { TEST_CASSANDRA_PORT, TEST_CASSANDRA_ROLE_SECRET } = CASSANDRA;
  const limit = { TEST_CASSANDRA_REQUESTS_MAX: '7' };
  expect(findErrors({ ...EMBEDDED, TEST_CASSANDRA_PORT, TEST_CASSANDRA_ROLE_SECRET, ...limit })).toEqual([
    'TEST_CASSANDRA_PORT: got "9042", allowed: none with the store sqlite',
    'TEST_CASSANDRA_ROLE_SECRET: got a value that is not shown, allowed: none with the store sqlite',
    'TEST_CASSANDRA_REQUESTS_MAX: got "7", allowed: none with the store sqlite',
  ]);
});

const thirteen = Array.from({ length: 13 }, (_, index) => `10.0.0.${index + 1}`).join(',');
const ADDRESSES = '1 to 12 different IPv4 addresses with commas between them';

test.each([
  ['TEST_CASSANDRA_CONTACT_POINTS', thirteen, ADDRESSES],
  ['TEST_CASSANDRA_CONTACT_POINTS', '10.0.0.1,10.0.0.1', ADDRESSES],
  ['TEST_CASSANDRA_CONTACT_POINTS', '10.0.0.1, 10.0.0.2', ADDRESSES],
  ['TEST_CASSANDRA_CONTACT_POINTS', '10.0.0.1,', ADDRESSES],
  ['TEST_CASSANDRA_CONTACT_POINTS', 'ring.internal', ADDRESSES],
  ['TEST_CASSANDRA_CONTACT_POINTS', 'fd00::1', ADDRESSES],
  ['TEST_CASSANDRA_PORT', '0', 'a whole number from 1 to 65535'],
  ['TEST_CASSANDRA_DATA_CENTRE', 'US East', 'a region, for example us-east-1'],
  ['TEST_CASSANDRA_REQUESTS_MAX', '0', 'a whole number from 1 to 32768'],
  ['TEST_CASSANDRA_CONFIRMATIONS_MAX', '0', 'a whole number from 1 to 8192'],
  ['TEST_CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX', '10001', 'a whole number from 1 to 10000'],
  ['TEST_CASSANDRA_REQUEST_MS_MAX', '99', 'a whole number from 100 to 10000'],
])('rejects %s=%s', (name, value, allowed) => {
  expect(findErrors({ ...CASSANDRA, [name]: value })).toEqual([`${name}: got "${value}", allowed: ${allowed}`]);
});

test('reports an unknown store and a relative path together', () => {
  const errors = findErrors({ TEST_STORE: 'redis', TEST_SQLITE_FILE: 'accounts.sqlite' });
  expect(errors).toHaveLength(2);
  expect(errors.join()).toMatch(/TEST_STORE: got "redis".*sqlite.*cassandra.*mysql.*TEST_SQLITE_FILE/);
});
