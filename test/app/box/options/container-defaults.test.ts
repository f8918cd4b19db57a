/** Tests the defaults with which the image starts a box. */

import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { signUpPolicyOf } from '../../../../app/box/options/mode.ts';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';

describe('--container', () => {
  const BOX_URL = 'https://sync.example.org';
  const load = (environment: Record<string, string>) => loadBoxConfig({ parameters: ['--container'], environment });

  test('needs only BOX_URL, and takes empty variables as unset', () => {
    expect(load({ BOX_URL, BOX_SMTP: '', BOX_SIGN_UP: '', BOX_SIGN_UP_ALLOW: '' })).toMatchObject({
      BOX_PRODUCTION: true,
      BOX_LISTEN_HOST: '0.0.0.0',
      BOX_PORT: 9000,
      BOX_DATA_FOLDER: `${process.cwd()}/data`,
      BOX_MAIL: false,
      BOX_TOKEN_URL: BOX_URL,
    });
    expect(signUpPolicyOf(load({ BOX_URL, BOX_SIGN_UP: '', BOX_SIGN_UP_ALLOW: '' }))).toBe('closed');
  });

  test.each([
    [{ BOX_SMTP: 'mail.example.org', BOX_MAIL_SENDER: 'a@example.org' }, { BOX_SMTP: { host: 'mail.example.org' } }],
    [{ BOX_SIGN_UP_ALLOW: 'example.org' }, { BOX_SIGN_UP_ALLOW: ['@example.org'] }],
    [{ BOX_SIGN_UP: 'open' }, { BOX_SIGN_UP: 'open' }],
    [{ BOX_ACCOUNTS: 'mozilla' }, { BOX_ACCOUNTS: 'mozilla' }],
  ])('no default conflicts with %j', (variables, expected) => {
    expect(load({ BOX_URL, ...variables })).toMatchObject(expected);
  });

  test.each<Record<string, string>>([{}, { BOX_URL }, { BOX_ACCOUNTS: 'mozilla' }, { BOX_PRODUCTION: 'false' }])(
    'BOX_HTTPS with %j gets one error, which asks for a proxy',
    (variables) => {
      const faults = [expect.stringMatching(/^BOX_HTTPS: got "true", .* reverse proxy .* set BOX_URL /)];
      expect(() => load({ BOX_HTTPS: 'true', ...variables })).toThrow(expect.objectContaining({ faults }));
    },
  );

  test('names what is missing or wrong', () => {
    expect(() => load({ BOX_HTTPS: 'false' })).toThrow('BOX_URL: is missing');
    expect(() => load({})).toThrow('BOX_URL: is missing; set it to the https URL of this server');
    expect(() => load({ BOX_URL: 'http://nas:9000' })).toThrow('BOX_URL: got "http://nas:9000", allowed: an https URL');
  });
});

describe("Compose's command", () => {
  const load = (line: string) =>
    loadBoxConfig({
      parameters: ['--container', '--url=https://sync.example.org', `--options=${line}`],
      environment: {},
    });
  const CLIENTS =
    '[{ "id": "0123456789abcdef", "name": "Notes", "redirectUri": "https://n.example/?a&b", "scope": "profile" }]';
  afterEach(() => {
    jest.restoreAllMocks();
  });

  test.each(['', '--admin', '--no-mail --sign-up closed --admin --backups /backups --password-history 30'])(
    'with "%s" is production with closed sign-up and no email',
    (line) => {
      expect(load(line)).toMatchObject({
        BOX_PRODUCTION: true,
        BOX_LISTEN_HOST: '0.0.0.0',
        BOX_MAIL: false,
      });
      expect(signUpPolicyOf(load(line))).toBe('closed');
    },
  );

  test.each(['--smtp mail.example.org', '--ses us-east-1'])('sends email with %s', (line) => {
    expect(load(`${line} --sender a@example.org`).BOX_MAIL).toBeUndefined();
  });

  test.each([
    ['--accounts mozilla', { BOX_ACCOUNTS: 'mozilla' }],
    ['--sign-up open', { BOX_SIGN_UP: 'open' }],
    ['--url https://sync.example.org:8443', { BOX_PUBLIC_URL: 'https://sync.example.org:8443' }],
    ['--backups /backups/a&b;c|d<e>(f)', { BOX_BACKUPS: '/backups/a&b;c|d<e>(f)' }],
    ["--backups /backups/o'brien,d'arcy", { BOX_BACKUPS: "/backups/o'brien,d'arcy" }],
    ["--backups /backups/o'brien", { BOX_BACKUPS: "/backups/o'brien" }],
    [String.raw`--backups /backups/o\'brien\ 2\a`, { BOX_BACKUPS: String.raw`/backups/o'brien 2\a` }],
    [String.raw`--backups="/backups/\"a\" b"`, { BOX_BACKUPS: '/backups/"a" b' }],
    [`--oauth-clients '${CLIENTS}'`, { BOX_OAUTH_CLIENTS: [{ redirectUri: 'https://n.example/?a&b' }] }],
  ])('applies %s, and the option after it', (line, expected) => {
    expect(load(` ${line}\t--admin `)).toMatchObject({ ...expected, BOX_ADMIN: true });
  });

  test.each(["--backups '/backups --admin", '--backups="/backups"/a --admin'])('names OPTIONS for %s', (line) => {
    expect(() => load(line)).toThrow('OPTIONS: a value starts with a quote, but does not end with it');
  });

  test.each([
    '--allow ana@example.org; bo@example.org --admin',
    '--sender a@example.org <Sync> --admin',
    '--admin && x',
  ])('refuses %s', (line) => {
    jest.spyOn(process.stderr, 'write').mockImplementation(() => true);
    jest.spyOn(process, 'exit').mockImplementation((code) => {
      throw new Error(`exit code ${code}`);
    });
    expect(() => load(line)).toThrow('exit code 64');
  });
});
