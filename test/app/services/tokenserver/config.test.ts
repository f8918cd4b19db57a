/** Tests validation of the token server's configuration, especially for production. */

import { expect, test } from '@jest/globals';
import { SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { ConfigError } from '../../../../app/platform/settings/config.ts';
import { readTokenserverConfig } from '../../../../app/services/tokenserver/config.ts';
import { buildDiscoveryDocument } from '../../../../app/services/tokenserver/discovery.ts';

const GOOD = {
  TOKENSERVER_LISTEN_HOST: '0.0.0.0',
  TOKENSERVER_PORT: '8443',
  TOKENSERVER_PUBLIC_URL: 'https://tokens.example.org',
  TOKENSERVER_STORE: 'sqlite',
  TOKENSERVER_SQLITE_FILE: '/d/accounts.sqlite',
  TOKENSERVER_DBWRITER_URL: 'http://127.0.0.1:1',
  TOKENSERVER_DBWRITER_SECRET: 'file:/d/1',
  TOKENSERVER_SIGNING_SECRET: 'file:/d/2',
  TOKENSERVER_ACCOUNTS_URL: 'https://accounts.example.org',
};

function invalidSettings(changes: Readonly<Record<string, string | undefined>>): readonly string[] {
  try {
    readTokenserverConfig({ ...GOOD, ...changes });
  } catch (error) {
    if (error instanceof ConfigError) return error.faults.map((fault) => fault.split(':')[0] ?? '');
    throw error;
  }
  return [];
}

test('accepts valid production settings', () => expect(invalidSettings({})).toEqual([]));

test.each([
  ['plain http', { TOKENSERVER_PUBLIC_URL: 'http://tokens.example.org' }, ['TOKENSERVER_PUBLIC_URL']],
  ['an accounts service without TLS', { TOKENSERVER_ACCOUNTS_URL: 'http://a.example' }, ['TOKENSERVER_ACCOUNTS_URL']],
  [
    'an issuer without TLS',
    { TOKENSERVER_OTHER_ISSUERS: 'https://a.example,http://b.example' },
    ['TOKENSERVER_OTHER_ISSUERS'],
  ],
  ['an OAuth server without TLS', { TOKENSERVER_OAUTH_URL: 'http://a.example' }, ['TOKENSERVER_OAUTH_URL']],
  ['tokens that outlast a revocation', { TOKENSERVER_TOKEN_SECONDS: '86401' }, ['TOKENSERVER_TOKEN_SECONDS']],
  ['any issuer', { TOKENSERVER_ANY_ISSUER: 'true' }, ['TOKENSERVER_ANY_ISSUER']],
  ['a load generator key', { TOKENSERVER_LOADTEST_KEY: 'file:/d/3' }, ['TOKENSERVER_LOADTEST_KEY']],
  ['a webhook without an OAuth server', { TOKENSERVER_WEBHOOK_AUDIENCE: 'abc' }, ['TOKENSERVER_WEBHOOK_AUDIENCE']],
  ['a TLS key without a certificate', { TOKENSERVER_TLS_PRIVATE_KEY_FILE: '/k' }, ['TOKENSERVER_TLS_CERTIFICATE_FILE']],
])('production rejects %s', (_what, changes, faults) => expect(invalidSettings(changes)).toEqual(faults));

test('loadtest cannot trust any issuer either', () =>
  expect(invalidSettings({ TOKENSERVER_ENVIRONMENT: 'loadtest', TOKENSERVER_ANY_ISSUER: 'true' })).toEqual([
    'TOKENSERVER_ANY_ISSUER',
  ]));

test('in loadtest, the well-known key is allowed only on loopback', () => {
  const loadtest = { TOKENSERVER_ENVIRONMENT: 'loadtest', TOKENSERVER_LOADTEST_KEY: 'well-known' };
  expect(invalidSettings(loadtest)).toEqual(['TOKENSERVER_LOADTEST_KEY']);
  expect(invalidSettings({ ...loadtest, TOKENSERVER_LISTEN_HOST: '127.0.0.1' })).toEqual([]);
  expect(invalidSettings({ ...loadtest, TOKENSERVER_LOADTEST_KEY: 'secretsmanager:loadtest/key' })).toEqual([]);
});

test('the discovery document lists the trusted issuers', () => {
  const others = { TOKENSERVER_OTHER_ISSUERS: 'https://a.example', TOKENSERVER_OAUTH_URL: 'https://oauth.example' };
  const trusted = ['accounts.example.org', 'a.example'];
  expect(buildDiscoveryDocument(readTokenserverConfig({ ...GOOD, ...others }))).toEqual({
    services: { sync: ['1.5'] },
    auth: 'https://tokens.example.org',
    browserid: { allowed_issuers: trusted, trusted_issuers: trusted },
    oauth: { default_issuer: 'accounts.example.org', scope: SYNC_SCOPE, server_url: 'https://oauth.example' },
  });
});
