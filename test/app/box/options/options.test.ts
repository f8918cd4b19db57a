/** Tests that mistaken options and variables neither leave the box open nor reveal a secret. */

import { join } from 'node:path';
import { inspect } from 'node:util';
import { expect, jest, test } from '@jest/globals';
import { readBoxConfig } from '../../../../app/box/options/config.ts';
import { signUpPolicyOf } from '../../../../app/box/options/mode.ts';
import { BOX_OPTIONS } from '../../../../app/box/options/option-table.ts';
import { loadBoxConfig, optionsTakenByNpm } from '../../../../app/box/options/options.ts';
import { readSecret } from '../../../../app/platform/settings/secrets.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const REQUIRED = { BOX_PORT: '0', BOX_MAIL_PORT: '0', BOX_DATA_FOLDER: '/data', BOX_PRODUCTION: 'false' };
const SECRETS = [
  '{"username":"ana","password":"a/hunter2"}',
  'smtp://ana:my hunter2@localhost',
  'https://localhost/?auth=hunter2',
];
const read = (variables: object) => () => readBoxConfig({ ...REQUIRED, ...variables });

test.each(['BOX_SIGN_UP', 'BOX_SIGN_UP_ALLOW'])('an empty %s leaves a reachable server closed', (name) =>
  expect(signUpPolicyOf(read({ [name]: '', BOX_LISTEN_HOST: '0.0.0.0' })())).toBe('closed'),
);

test.each(['BOX_HAWK_SKEW_SECONDS', 'BOX_HTTPS'])('uses the default for an empty %s, with a warning', (name) => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  try {
    expect(read({ [name]: '' })()).toEqual(read({})());
    expect(warn.mock.calls).toEqual([[`${name} is empty, so its default applies. Give it a value, or unset it`]]);
  } finally {
    warn.mockRestore();
  }
});

test('finds the options that went to npm', () => {
  const environment = { npm_config_production: 'true', npm_config_mail: '', npm_config_cache: '/cache' };
  expect(optionsTakenByNpm({ parameters: [], environment })).toEqual(['--production', '--no-mail']);
  expect(optionsTakenByNpm({ parameters: [], environment: { npm_config_backups: '' } })).toEqual(['--no-backups']);
  expect(optionsTakenByNpm({ parameters: [], environment: { npm_config_backups: 'true' } })).toEqual(['--backups']);
});

test('explains the stray value of an option that went to npm', () => {
  using write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  using _exit = jest.spyOn(process, 'exit').mockImplementation((code) => {
    throw new Error(`exit ${code}`);
  });
  expect(() => loadBoxConfig({ parameters: ['closed'], environment: { npm_config_sign_up: 'true' } })).toThrow(
    'exit 64',
  );
  expect(write).toHaveBeenLastCalledWith(
    '--sign-up went to npm; put -- before the options: npm start -- --sign-up ...\n',
  );
});

test.each([
  ['BOX_ALLOW', 'BOX_SIGN_UP_ALLOW'],
  ['BOX_DATA', 'BOX_DATA_FOLDER'],
  ['BOX_MYSQL', 'BOX_MYSQL_FILE'],
])('for %s, suggests %s', (guess, name) => expect(read({ [guess]: 'x' })).toThrow(`did you mean ${name}?`));

test.each([
  ['BOX_URL', 'https://example.org”'],
  ['BOX_URL', 'https://example.org,'],
  ['BOX_SMTP', '“mail.example.org”'],
  ['BOX_MAIL_SENDER', '“ana@example.org'],
])('rejects the punctuation in %s=%s', (name, value) =>
  expect(read({ [name]: value })).toThrow(`${name}: got "${value}"`),
);

test.each(SECRETS)('no setting echoes %s', (secret) => {
  for (const name of Object.keys(BOX_OPTIONS)) {
    expect(read({ [name]: secret })).toThrow(name);
    expect(read({ [name]: secret })).not.toThrow('hunter2');
  }
});

test.each([...SECRETS, 'hunter2', 'hunter2'.repeat(50)])(
  'hides a secret in place of its file or reference (%#)',
  async (secret) => {
    for (const reference of [`file:${join(tempDir(), secret)}`, secret]) {
      const error = inspect(await readSecret(reference).catch((cause) => cause));
      expect(error).toContain('not shown');
      expect(error).not.toContain('hunter2');
    }
  },
);

test.each([
  [['nodes', 'add', 'https://ana:hunter2@localhost']],
  [['accounts', 'list', '--login=hunter2']],
  [['accounts', 'list', 'hunter2']],
  [['migrate', '--store', 'sqlite', '--file', 'mysql://ana:hunter2@localhost/picl']],
])(
  'picl-idp %j hides the password',
  async (parameters) => {
    const { code, stderr } = await piclIdp(parameters, {}, 'app/cli/picl-idp.ts');
    expect(code).toBe(1);
    expect(stderr).not.toContain('hunter2');
  },
  60_000,
);

test('commands default to BOX_DATA_FOLDER', async () => {
  const folder = tempDir();
  const { stderr } = await piclIdp(['accounts', 'list'], { BOX_DATA_FOLDER: folder }, 'app/cli/picl-idp.ts');
  expect(stderr).toContain(`no box has run on ${folder}`);
}, 60_000);
