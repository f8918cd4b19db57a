/** Tests each service's settings, permissions and user data. */

import { describe, expect, test } from '@jest/globals';
import { readWebheadConfig } from '../../../app/services/webhead/config.ts';
import { readUserData } from '../../../cli/topology/user-data.ts';
import { encodedUserData, textSettings, userData } from '../../../lib/instance/user-data.ts';
import { dbwriterPlan } from '../../../lib/services/dbwriter.ts';
import { keysignerPlan } from '../../../lib/services/keysigner.ts';
import { tokenserverPlan } from '../../../lib/services/tokenserver.ts';
import { webheadPlan } from '../../../lib/services/webhead.ts';
import { twoRegionsOf } from '../../../regions/derived.ts';
import { type Environment, withKind } from '../../../regions/schema.ts';
import { DEV, LOADTEST, PROD, regionOf } from '../../support/construct-stack.ts';

const EAST = regionOf(PROD, 0);
const WEST = regionOf(PROD, 1);
const PLANS = { webhead: webheadPlan, keysigner: keysignerPlan, dbwriter: dbwriterPlan, tokenserver: tokenserverPlan };

const NOTES = {
  id: '0123456789abcdef',
  name: 'Notes',
  redirectUri: 'https://notes.example.org/signed-in?by=us',
  scope: 'profile https://notes.example.org/own',
};

describe('invalid settings fail synthesis', () => {
  test('a webhead with several invalid URLs, which are all reported', () => {
    const wrong: Environment = { ...PROD, accountsName: 'accounts idp' };
    expect(() => webheadPlan(wrong, EAST)).toThrow(
      /WEBHEAD_PUBLIC_URL: got "https:\/\/accounts idp".*WEBHEAD_CONTENT_URL/s,
    );
  });

  test('a keysigner without a domain', () =>
    expect(() => keysignerPlan({ ...PROD, accountsName: '' }, EAST)).toThrow(
      /KEYSIGNER_DOMAIN: is missing, allowed: /,
    ));

  test('a dbwriter with an invalid region', () =>
    expect(() => dbwriterPlan(PROD, { ...EAST, name: 'the east' })).toThrow(
      /DBWRITER_REGION: got "the east", allowed: /,
    ));

  test('a webhead without Cassandra contact points', () =>
    expect(() => webheadPlan(PROD, { ...EAST, ringNodes: [] })).toThrow(
      /WEBHEAD_CASSANDRA_CONTACT_POINTS: is needed by the store cassandra/,
    ));

  test.each([
    ['duplicate OAuth client ids', [NOTES, NOTES]],
    ['an OAuth client that redirects over plain HTTP', [{ ...NOTES, redirectUri: 'http://notes.example.org/' }]],
  ])('a webhead with %s', (_, oauthClients) =>
    expect(() => webheadPlan({ ...PROD, oauthClients }, EAST)).toThrow(/WEBHEAD_OAUTH_CLIENTS: got /),
  );

  test('a single-instance environment, which has no clusters', () => {
    expect(() => webheadPlan(DEV, regionOf(DEV, 0))).toThrow(new RangeError('dev is a single-instance environment'));
    expect(() => twoRegionsOf(DEV)).toThrow(new RangeError('dev is a single-instance environment'));
  });
});

describe('service settings', () => {
  test("use the addresses of the region's Cassandra nodes as contact points", () => {
    const { settings } = webheadPlan(PROD, WEST);
    expect(settings).toMatchObject({
      WEBHEAD_STORE: 'cassandra',
      WEBHEAD_CASSANDRA_CONTACT_POINTS: '10.21.40.20,10.21.41.20,10.21.42.20',
      WEBHEAD_CASSANDRA_DATA_CENTRE: 'us-west-2',
    });
  });

  test('use the same public URL in every region, because clients sign it', () =>
    expect([EAST, WEST].map((region) => webheadPlan(PROD, region).settings['WEBHEAD_PUBLIC_URL'])).toEqual([
      'https://accounts.idp.example.org',
      'https://accounts.idp.example.org',
    ]));

  test('use the public URL as the token issuer and for key discovery', () => {
    const url = 'https://accounts.idp.example.org';
    expect(keysignerPlan(PROD, WEST).settings).toMatchObject({
      KEYSIGNER_ISSUER: url,
      KEYSIGNER_TOKEN_KEY_SET_SECRET: 'secretsmanager:picl-idp/prod/token-key-set',
    });
    expect(tokenserverPlan(PROD, WEST).settings).toMatchObject({
      TOKENSERVER_ACCOUNTS_URL: url,
      TOKENSERVER_OAUTH_URL: url,
    });
  });

  test('include the token server URL for Firefox', () =>
    expect(webheadPlan(PROD, EAST).settings['WEBHEAD_TOKENS_URL']).toBe('https://tokens.idp.example.org'));

  test('include extra OAuth clients only if some are configured', () => {
    expect(webheadPlan(PROD, EAST).settings).not.toHaveProperty('WEBHEAD_OAUTH_CLIENTS');
    const { settings } = webheadPlan({ ...PROD, oauthClients: [NOTES] }, EAST);
    expect(readWebheadConfig(settings).WEBHEAD_OAUTH_CLIENTS).toEqual([NOTES]);
  });

  test('refer to secrets by name and never contain their values', () => {
    const values = Object.values(PLANS).flatMap((plan) => Object.entries(plan(PROD, EAST).settings));
    const secrets = values.filter(([setting]) => setting.endsWith('_SECRET'));
    expect(secrets).toHaveLength(15);
    expect(secrets.filter(([, value]) => !value.startsWith('secretsmanager:picl-idp/prod/'))).toEqual([]);
  });

  test("send email through SES in prod, and to the primary region's sink in loadtest", () => {
    expect(dbwriterPlan(PROD, WEST).settings).toMatchObject({
      DBWRITER_MAIL_TRANSPORT: 'ses',
      DBWRITER_SES_REGION: 'us-west-2',
      DBWRITER_BOUNCE_QUEUE_URL: 'https://sqs.us-west-2.amazonaws.com/333333333333/prod-mail-bounces',
    });
    const { settings } = dbwriterPlan(LOADTEST, regionOf(LOADTEST, 1));
    expect(settings).toMatchObject({ DBWRITER_MAIL_TRANSPORT: 'smtp', DBWRITER_SMTP_HOST: '10.40.80.10' });
    expect(settings).not.toHaveProperty('DBWRITER_SES_REGION');
  });

  test('run one webhead process per vCPU', () =>
    expect(webheadPlan(PROD, EAST).settings['WEBHEAD_PROCESSES']).toBe('2'));
});

describe('service permissions', () => {
  const actionsOf = (plan: keyof typeof PLANS, environment = PROD) =>
    [
      ...new Set(
        PLANS[plan](environment, regionOf(environment, 0)).statements.flatMap(({ Action }) => [Action].flat()),
      ),
    ].sort();
  const secretsOf = (plan: keyof typeof PLANS) =>
    PLANS[plan](PROD, EAST)
      .statements.filter(({ Action }) => [Action].flat().includes('secretsmanager:GetSecretValue'))
      .flatMap(({ Resource }) => [Resource].flat())
      .map((arn) => arn.replace(/^.*:secret:picl-idp\/prod\/(.*)-\?{6}$/, '$1'));

  test('dbwriters read the keyring and the read-write Cassandra login, and send email', () => {
    expect(secretsOf('dbwriter')).toEqual([
      'sealing-keyring',
      'webhead-dbwriter',
      'tokenserver-dbwriter',
      'operator-dbwriter',
      'ring-role/dbwriter',
      'dbwriter-syncstorage',
    ]);
    expect(actionsOf('dbwriter')).toEqual([
      'logs:CreateLogStream',
      'logs:PutLogEvents',
      'secretsmanager:GetSecretValue',
      'ses:SendEmail',
      'ses:SendRawEmail',
      'sns:Publish',
      'sqs:DeleteMessage',
      'sqs:ReceiveMessage',
    ]);
  });

  test('keysigners read the signing keys', () =>
    expect(secretsOf('keysigner')).toEqual(['idp-key-set', 'token-key-set', 'webhead-keysigner']));

  test('webheads read only their request signing secrets and a read-only Cassandra login', () => {
    expect(secretsOf('webhead')).toEqual(['webhead-dbwriter', 'webhead-keysigner', 'ring-role/webhead']);
    expect(actionsOf('webhead')).toEqual(['secretsmanager:GetSecretValue']);
  });

  test('token servers read only their signing secrets and a read-only Cassandra login', () =>
    expect(secretsOf('tokenserver')).toEqual(['tokenserver-dbwriter', 'token-signing', 'ring-role/tokenserver']));

  test('email can be sent from only one address', () => {
    const send = dbwriterPlan(PROD, EAST).statements.find(({ Action }) => [Action].flat().includes('ses:SendEmail'));
    expect(send?.Condition).toEqual({ StringEquals: { 'ses:FromAddress': 'accounts@idp.example.org' } });
  });

  test('dbwriters have no SES permissions if the environment uses the mail sink', () =>
    expect(actionsOf('dbwriter', LOADTEST)).toEqual([
      'logs:CreateLogStream',
      'logs:PutLogEvents',
      'secretsmanager:GetSecretValue',
      'sns:Publish',
    ]));

  test('all services except keysigners allow SSM sessions', () =>
    expect(
      Object.values(PLANS)
        .map((plan) => plan(PROD, EAST))
        .map(({ role, sessions }) => [role, sessions]),
    ).toEqual([
      ['webhead', true],
      ['keysigner', false],
      ['dbwriter', true],
      ['tokenserver', true],
    ]));
});

describe('user data', () => {
  const WEBHEAD = { role: 'webhead', units: ['picl-idp-webhead.service'], regionName: 'us-east-1' } as const;
  const script = (settings: Readonly<Record<string, string>>) =>
    userData({ ...WEBHEAD, files: [{ name: 'webhead', settings }] });

  test('writes the settings file and starts the unit', () =>
    expect(script({ WEBHEAD_PORT: '8443' })).toBe(
      [
        '#!/bin/sh',
        'set -eu',
        "cat > /etc/picl-idp/webhead.env <<'END'",
        'AWS_REGION=us-east-1',
        'WEBHEAD_PORT=8443',
        'END',
        'systemctl enable --now picl-idp-webhead.service',
        '',
      ].join('\n'),
    ));

  test.each([
    ['a line break', 'a\nEND\nrm -rf /'],
    ['a quote', "it's"],
    ['a space', 'two words'],
    ['a dollar', '$HOME'],
    ['a back tick', '`id`'],
    ['a hash sign, which could start a comment', 'a#b'],
    ['a list with a quote', '["it\'s"]'],
    ['a list with a line break', '["a\n"]'],
    ['a list with a backslash', '["\\""]'],
  ])('rejects %s and names the setting', (_, value) =>
    expect(() => script({ WEBHEAD_PUBLIC_URL: value })).toThrow(
      new RangeError(
        `WEBHEAD_PUBLIC_URL: got "${value}", allowed: letters, digits and _@%+=:,./?*~-, or a list as JSON`,
      ),
    ),
  );

  test('single-quotes a JSON list, which parses back unchanged', () => {
    const list = JSON.stringify([{ ...NOTES, name: 'Notes # $HOME' }]);
    const text = script({ WEBHEAD_OAUTH_CLIENTS: list });
    expect(text).toContain(`\nWEBHEAD_OAUTH_CLIENTS='${list}'\n`);
    expect(readUserData(text).files['webhead']).toEqual({ AWS_REGION: 'us-east-1', WEBHEAD_OAUTH_CLIENTS: list });
  });

  test('is base64-encoded by CloudFormation, so the template stays readable', () =>
    expect(encodedUserData({ ...WEBHEAD, files: [] })).toMatch(/Token/));

  test('starts no service on a load generator, and its comments are ignored', () => {
    const text = userData({ ...WEBHEAD, role: 'generator', files: [] });
    expect(text).toBe('#!/bin/sh\nset -eu\n');
    expect(readUserData(`${text}# a comment\n`)).toEqual({ role: undefined, units: [], files: {} });
  });

  test('converts numbers and booleans to strings', () =>
    expect(textSettings({ A: 1, B: true, C: 'c' })).toEqual({ A: '1', B: 'true', C: 'c' }));
});

test.each([
  [{}, 'closed', undefined, 'false'],
  [{ signUp: 'closed' }, 'closed', undefined, 'false'],
  [{ signUpAllow: ['example.org', 'a%b@example.com'] }, 'closed', 'example.org,a%b@example.com', 'true'],
  [{ signUp: 'open' }, 'open', undefined, 'true'],
])('with %j, the dbwriters are told that sign-up is %s', (fields, policy, allowed, hasForm) => {
  const environment = withKind({ ...PROD, signUp: undefined, ...Object(fields) });
  const { settings } = dbwriterPlan(environment, EAST);
  expect([settings['DBWRITER_SIGN_UP'], settings['DBWRITER_SIGN_UP_ALLOW']]).toEqual([policy, allowed]);
  expect(webheadPlan(environment, EAST).settings['WEBHEAD_SIGN_UP_FORM'] ?? 'true').toBe(hasForm);
});

test('open sign-up cannot have an allowlist', () =>
  expect(() => dbwriterPlan({ ...PROD, signUp: 'open', signUpAllow: ['example.org'] }, EAST)).toThrow(
    'allowed: closed',
  ));
