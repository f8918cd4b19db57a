/** Tests configuration parsing and its error messages. */

import { describe, expect, test } from '@jest/globals';
import { ConfigError } from '../../../app/platform/settings/config.ts';
import { readDbwriterConfig, signUpAllowlistOf } from '../../../app/services/dbwriter/config.ts';
import { readKeysignerConfig } from '../../../app/services/keysigner/config.ts';
import { readWebheadConfig } from '../../../app/services/webhead/config.ts';

const DBWRITER = {
  DBWRITER_ENVIRONMENT: 'development',
  DBWRITER_PORT: '0',
  DBWRITER_URL: 'http://127.0.0.1:8080',
  DBWRITER_REGION: 'us-east-1',
  DBWRITER_STORE: 'sqlite',
  DBWRITER_SQLITE_FILE: '/var/lib/accounts.sqlite',
  DBWRITER_MIGRATE_AT_START: 'true',
  DBWRITER_PUBLIC_URL: 'http://127.0.0.1:9000',
  DBWRITER_SEALING_KEYRING_SECRET: 'file:/keyring.json',
  DBWRITER_WEBHEAD_SECRET: 'secretsmanager:prod/webhead',
  DBWRITER_TOKENSERVER_SECRET: 'secretsmanager:prod/webhead',
  DBWRITER_OPERATOR_SECRET: 'secretsmanager:prod/webhead',
  DBWRITER_MAIL_TRANSPORT: 'smtp',
  DBWRITER_MAIL_SENDER: 'no-reply@example.org',
  DBWRITER_MAIL_CONTENT_URL: 'http://127.0.0.1:9000/pages',
  DBWRITER_MAIL_SYNC_URL: 'http://127.0.0.1:9000/pages/connect',
  DBWRITER_SMTP_HOST: 'localhost',
  DBWRITER_SMTP_PORT: '25',
  DBWRITER_LIMITS: 'false',
};

function collectErrors(read: () => unknown): readonly string[] {
  try {
    read();
  } catch (error) {
    if (error instanceof ConfigError) return error.faults;
    throw error;
  }
  return [];
}
const dbwriterErrors = (changes: Record<string, string | undefined>) =>
  collectErrors(() => readDbwriterConfig({ ...DBWRITER, ...changes }));

test.each([
  [{}, []],
  [{ DBWRITER_SIGN_UP: '', DBWRITER_SIGN_UP_ALLOW: '' }, []],
  [{ DBWRITER_SIGN_UP_ALLOW: 'example.org' }, ['@example.org']],
  [{ DBWRITER_SIGN_UP: 'open' }, undefined],
  [{ DBWRITER_ENVIRONMENT: 'development' }, undefined],
  [{ DBWRITER_ENVIRONMENT: 'development', DBWRITER_SIGN_UP: 'closed' }, []],
])('a dbwriter with %j limits sign-up to %j', (changes, expected) => {
  const production = {
    DBWRITER_ENVIRONMENT: undefined,
    DBWRITER_PUBLIC_URL: 'https://a.example',
    DBWRITER_LIMITS: 'true',
  };
  expect(signUpAllowlistOf(readDbwriterConfig({ ...DBWRITER, ...production, ...changes }))).toEqual(expected);
});

describe("reading a role's configuration", () => {
  test('returns typed, frozen settings and ignores unrelated variables', () => {
    const config = readDbwriterConfig({ ...DBWRITER, PATH: '/bin', WEBHEAD_PORT: 'x' });
    expect(config).toMatchObject({ DBWRITER_PORT: 0, DBWRITER_LIMITS: false, DBWRITER_WRITES_MAX: 256 });
    expect(Object.isFrozen(config)).toBe(true);
  });

  test('reports every error with the received and allowed values', () => {
    const errors = dbwriterErrors({
      DBWRITER_PORT: '70000',
      DBWRITER_LIMITS: 'yes',
      DBWRITER_URL: 'ftp://x',
      DBWRITER_SQLITE_FILE: undefined,
    });
    expect(errors).toEqual([
      'DBWRITER_PORT: got "70000", allowed: a whole number from 0 to 65535',
      'DBWRITER_URL: got "ftp://x", allowed: an http or https URL without a query or trailing slash',
      'DBWRITER_LIMITS: got "yes", allowed: true or false',
      'DBWRITER_SQLITE_FILE: is needed by the store sqlite',
    ]);
  });

  test('suggests the nearest name for a misspelled setting', () =>
    expect(dbwriterErrors({ DBWRITER_PROT: '1' })).toEqual([
      'DBWRITER_PROT: is no setting, did you mean DBWRITER_PORT?',
    ]));

  test('reports other errors along with a misspelled setting', () =>
    expect(dbwriterErrors({ DBWRITER_PROT: '1', DBWRITER_SMTP_HOST: undefined, DBWRITER_PORT: '-1' })).toEqual([
      'DBWRITER_PORT: got "-1", allowed: a whole number from 0 to 65535',
      'DBWRITER_SMTP_HOST: is required by the smtp transport',
      'DBWRITER_PROT: is no setting, did you mean DBWRITER_PORT?',
    ]));

  test.each(['http://:hunter2@x', 'http://x/', 'http://x?y', 'http://x#y', 'x', 'file:///x'])(
    'rejects the URL %s',
    (url) => expect(dbwriterErrors({ DBWRITER_URL: url })).toHaveLength(1),
  );

  test('omits secret values from errors', () => {
    const errors = dbwriterErrors({ DBWRITER_WEBHEAD_SECRET: 'hunter2' }).join();
    expect(errors).toContain('DBWRITER_WEBHEAD_SECRET: got a value that is not shown');
    expect(errors).not.toContain('hunter2');
  });

  test('rejects migrations at startup with Cassandra', () =>
    expect(
      dbwriterErrors({
        DBWRITER_STORE: 'cassandra',
        DBWRITER_SQLITE_FILE: undefined,
        DBWRITER_CASSANDRA_CONTACT_POINTS: '10.20.64.10',
        DBWRITER_CASSANDRA_PORT: '9042',
        DBWRITER_CASSANDRA_DATA_CENTRE: 'us-east-1',
        DBWRITER_CASSANDRA_ROLE_SECRET: 'secretsmanager:picl-idp/prod/ring-role/dbwriter',
      }),
    ).toEqual([
      'DBWRITER_MIGRATE_AT_START: got "true", allowed: false with the cassandra store, where an operator runs migrations',
    ]));

  test('rejects a bounce queue without SES', () =>
    expect(dbwriterErrors({ DBWRITER_BOUNCE_QUEUE_URL: 'https://sqs.us-east-1.amazonaws.com/1/bounces' })).toEqual([
      'DBWRITER_BOUNCE_QUEUE_URL: got "https://sqs.us-east-1.amazonaws.com/1/bounces", allowed: unset unless the transport is ses',
    ]));

  test('reports missing dependent settings', () => {
    expect(dbwriterErrors({ DBWRITER_SMTP_HOST: undefined })).toEqual([
      'DBWRITER_SMTP_HOST: is required by the smtp transport',
    ]);
    expect(dbwriterErrors({ DBWRITER_MAIL_TRANSPORT: 'ses' })).toEqual([
      'DBWRITER_SES_REGION: is required by the ses transport',
    ]);
    expect(dbwriterErrors({ DBWRITER_TLS_CERTIFICATE_FILE: '/x' }).join()).toContain(
      'must be set together with DBWRITER_TLS_PRIVATE_KEY_FILE',
    );
  });

  test('defaults to production', () =>
    expect(dbwriterErrors({ DBWRITER_ENVIRONMENT: undefined })).toEqual([
      'DBWRITER_PUBLIC_URL: got "http://127.0.0.1:9000", allowed: an https URL in production',
      'DBWRITER_LIMITS: got "false", allowed: true in production',
    ]));
});

test('an empty environment reports every required setting', () => {
  const missing = (errors: readonly string[]) =>
    errors.map((message) => message.match(/^[A-Z]+_(\w+): is missing, allowed: ./)?.[1]);
  expect(missing(collectErrors(() => readKeysignerConfig({})))).toEqual([
    'PORT',
    'URL',
    'DOMAIN',
    'ISSUER',
    'TOKEN_KEY_SET_SECRET',
    'WEBHEAD_SECRET',
  ]);
  expect(missing(collectErrors(() => readWebheadConfig({})))).toEqual([
    'PORT',
    'PROCESSES',
    'PUBLIC_URL',
    'CONTENT_URL',
    'PAGES_FOLDER',
    'STORE',
    'DBWRITER_URL',
    'DBWRITER_SECRET',
    'KEYSIGNER_URL',
    'KEYSIGNER_SECRET',
    'STRETCHER_THREADS',
    'REDIRECT_DOMAIN',
  ]);
});

test.each([
  ['DBWRITER_STORAGE_URLS', 'https://a.example,https://a.example'],
  ['DBWRITER_STORAGE_URLS', 'https://a.example,'],
  ['DBWRITER_STORAGE_URLS', 'https://A.example:443'],
  ['DBWRITER_STORAGE_URLS', [...'abcdefghi'].map((name) => `https://${name}.example`).join()],
  ['DBWRITER_STORAGE_URL', 'https://a.example'],
  ['DBWRITER_STORAGE_NODE', 'https://a.example'],
  ['DBWRITER_STORAGE_SECRET', undefined],
  ['DBWRITER_STORAGE_CLUSTERED', 'false'],
])('a dbwriter with several storage nodes rejects %s=%s', (name, value) => {
  const valid = {
    DBWRITER_STORAGE_URLS: 'https://a.example, https://b.example',
    DBWRITER_STORAGE_SECRET: 'file:/pair.json',
    DBWRITER_STORAGE_CLUSTERED: 'true',
  };
  expect(dbwriterErrors(valid)).toEqual([]);
  expect(dbwriterErrors({ ...valid, [name]: value })).toEqual([expect.stringMatching(`^${name}\\b`)]);
});

test('the daily purge needs a storage service, which needs the purge on replicated MySQL', () => {
  expect(dbwriterErrors({ DBWRITER_STORAGE_CLUSTERED: 'true' })).toEqual([
    expect.stringContaining('DBWRITER_STORAGE_URL'),
  ]);
  const cluster = {
    DBWRITER_STORE: 'mysql',
    DBWRITER_SQLITE_FILE: undefined,
    DBWRITER_MIGRATE_AT_START: 'false',
    DBWRITER_MYSQL_URL: 'mysql://127.0.0.1/picl',
    DBWRITER_MYSQL_ROLE_SECRET: 'file:/role.json',
    DBWRITER_MYSQL_REPLICATED: 'true',
    DBWRITER_STORAGE_URL: 'https://sync.example.org',
    DBWRITER_STORAGE_SECRET: 'file:/pair.json',
  };
  expect(dbwriterErrors(cluster)).toEqual([expect.stringContaining('DBWRITER_STORAGE_CLUSTERED')]);
  expect(dbwriterErrors({ ...cluster, DBWRITER_STORAGE_CLUSTERED: 'true' })).toEqual([]);
});
