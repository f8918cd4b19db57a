/** Tests validation of the webhead's configuration, including the production checks. */

import { expect, test } from '@jest/globals';
import { ConfigError } from '../../../../app/platform/settings/config.ts';
import { readWebheadConfig } from '../../../../app/services/webhead/config.ts';

const PRODUCTION = {
  WEBHEAD_PORT: '8000',
  WEBHEAD_PROCESSES: '2',
  WEBHEAD_PUBLIC_URL: 'https://accounts.example',
  WEBHEAD_CONTENT_URL: 'https://accounts.example/pages',
  WEBHEAD_PAGES_FOLDER: '/srv/pages',
  WEBHEAD_STORE: 'sqlite',
  WEBHEAD_SQLITE_FILE: '/srv/accounts.sqlite',
  WEBHEAD_DBWRITER_URL: 'http://127.0.0.1:8001',
  WEBHEAD_DBWRITER_SECRET: 'file:/srv/dbwriter',
  WEBHEAD_KEYSIGNER_URL: 'http://127.0.0.1:8002',
  WEBHEAD_KEYSIGNER_SECRET: 'file:/srv/keysigner',
  WEBHEAD_STRETCHER_THREADS: '2',
  WEBHEAD_REDIRECT_DOMAIN: 'firefox.com',
};

function configErrors(changes: Record<string, string | undefined>): readonly string[] {
  try {
    readWebheadConfig({ ...PRODUCTION, ...changes });
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.faults;
    throw error;
  }
}
const variablesOf = (faults: readonly string[]) => faults.map((fault) => fault.split(':')[0]).sort();

test('parses valid settings into their types', () => {
  expect(readWebheadConfig({ ...PRODUCTION, WEBHEAD_VERIFIER_VERSION: '1' })).toMatchObject({
    WEBHEAD_PORT: 8000,
    WEBHEAD_LIMITS: true,
    WEBHEAD_VERIFIER_VERSION: 1,
    WEBHEAD_SESSION_IDLE_MS: 2_419_200_000,
  });
});

test('pairing is off by default, and needs a single process', () => {
  expect(readWebheadConfig(PRODUCTION).WEBHEAD_PAIRING).toBe(false);
  expect(variablesOf(configErrors({ WEBHEAD_PAIRING: 'true' }))).toEqual(['WEBHEAD_PAIRING']);
  expect(configErrors({ WEBHEAD_PAIRING: 'true', WEBHEAD_PROCESSES: '1' })).toEqual([]);
});

test('lists every setting that is unsafe in production', () => {
  const unsafe = {
    WEBHEAD_PUBLIC_URL: 'http://accounts.example',
    WEBHEAD_CONTENT_URL: 'http://accounts.example/pages',
    WEBHEAD_VERIFIER_VERSION: '0',
    WEBHEAD_LIMITS: 'false',
  };
  expect(variablesOf(configErrors(unsafe))).toEqual(Object.keys(unsafe).sort());
  expect(configErrors({ ...unsafe, WEBHEAD_ENVIRONMENT: 'development' })).toEqual([]);
});

test('reports every invalid or unknown setting with its value', () => {
  const faults = configErrors({
    WEBHEAD_PORT: '70000',
    WEBHEAD_CORS_ORIGIN: 'example.org',
    WEBHEAD_REDIRECT_DOMAIN: undefined,
    WEBHEAD_LIMIT: 'true',
  });
  expect(variablesOf(faults)).toEqual([
    'WEBHEAD_CORS_ORIGIN',
    'WEBHEAD_LIMIT',
    'WEBHEAD_PORT',
    'WEBHEAD_REDIRECT_DOMAIN',
  ]);
  expect(faults.join('\n')).toContain('70000');
});

test.each([
  ['a certificate without its key', { WEBHEAD_TLS_CERTIFICATE_FILE: '/srv/cert.pem' }, 'WEBHEAD_TLS_CERTIFICATE_FILE'],
  ['a SQLite store without a file', { WEBHEAD_SQLITE_FILE: undefined }, 'WEBHEAD_SQLITE_FILE'],
])('rejects %s', (_what, changes, variable) => {
  expect(variablesOf(configErrors(changes))).toEqual([variable]);
});
