/** Fails if users can hold a kind of credential or link that a deploy neither checks nor documents as an exception. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { TOKEN_LIFETIME_MS } from '../../../app/domain/accounts/lifetimes.ts';
import { SESSION_LIFETIME_MS } from '../../../app/domain/accounts/short-lived-session.ts';
import { allClients } from '../../../app/domain/oauth/clients.ts';
import { isClientDerivationUnchanged } from '../../../cli/smoke-test/client-derivation.ts';
import { RELEASED_CLIENTS } from '../../../cli/smoke-test/oauth.ts';
import { EXISTING_USER_CHECKS } from '../../support/cli/existing-user-checks.ts';

/** The check that covers each kind. */
const HELD = {
  sessionToken: 'session',
  refreshToken: 'refresh token for Firefox',
  passwordForgotToken: 'old reset link',
  secondFactor: 'authenticator',
  totp: 'authenticator',
  backup: 'backup code',
  recoveryKey: 'recovery key',
  contentUrl: 'new reset link',
  '/v1/complete_reset_password': 'old reset link',
  'X-Recovery-Code': 'old reset code',
  '/reset_password': 'old email links',
  '/': 'old email links',
};

/** The kinds in each row of the manual's table of exceptions. */
const EXCEPTIONS = {
  'access tokens, Sync tokens and BrowserID certificates': ['signAccessToken', 'signCertificate'],
  'the tokens between two steps of a sign-in, password change or reset': [
    'authorizationCode',
    'keyFetchToken',
    'pendingSession',
    'passwordChangeToken',
    'accountResetToken',
  ],
  "sessions for pairing and the password history, and a pairing's QR code": ['phone_pairing', 'password_history'],
  'the codes in verification and unlock emails': [
    '/v1/verify_email',
    'X-Verify-Code',
    '/v1/complete_unlock_account',
    'X-Unlock-Code',
  ],
  'the codes for a change of address': ['pendingEmails', 'X-Email-Change-Code'],
  'the one-time password in a reset email': ['X-Password-Forgot-Otp'],
  'the link to set up Sync, which is emailed after verification': ['syncUrl'],
  'an unused invitation': [],
  'refresh tokens of OAuth clients that you configure': [],
};

/** The fields of the security record and the email headers with which no user can sign in. */
const NOT_CREDENTIALS = ['setup', 'suspendedAt', 'minGeneration', 'mailbox', 'X-Link', 'X-Uid', 'X-Service-ID'];

/** Reads names that exist only as types or inside a function. @param section selects the text to search */
function namesIn(file: string, section: RegExp, name: RegExp): readonly string[] {
  const text = section.exec(readFileSync(file, 'utf8'))?.[0] ?? '';
  const names = [...text.matchAll(name)].map(([, found = '']) => found);
  if (names.length === 0) throw new Error(`${file} does not match ${section} and ${name}`);
  return names;
}

test('each kind of credential and link is held by the existing user, or is an exception', () => {
  const kinds = new Set([
    ...Object.keys(TOKEN_LIFETIME_MS),
    ...Object.keys(SESSION_LIFETIME_MS),
    ...namesIn('app/domain/accounts/security.ts', /interface Security \{.*?\n\}/s, /^ {2}readonly (\w+)/gm),
    ...namesIn('app/domain/accounts/totp.ts', /type CodeKind =[^;]*/, /'([^']+)'/g),
    ...namesIn('app/services/keysigner/client.ts', /.*/s, /^ {2}(sign\w+)\(/gm),
    ...namesIn('app/mail/render.ts', /.*/s, /\$\{contentUrl\}([^`]*)`/g),
    ...namesIn('app/mail/render.ts', /.*/s, /readonly (\w+Url)\b/g),
    // Each code in an email is also in a header.
    ...namesIn('app/mail/render.ts', /.*/s, /'(X-[\w-]+)'/g),
  ]);
  const covered = [...Object.keys(HELD), ...Object.values(EXCEPTIONS).flat(), ...NOT_CREDENTIALS];
  expect([...kinds].sort()).toEqual(covered.sort());
  expect(EXISTING_USER_CHECKS).toEqual(expect.arrayContaining(Object.values(HELD)));
});

test('the manual prints exactly these exceptions', () => {
  const rows = namesIn('docs/reference/commands.md', /(?<=\| exception \| why \|\n).*?\n\n/s, /^\| (.*?) \|/gm);
  expect(rows).toEqual(Object.keys(EXCEPTIONS));
});

const builtInIds = [...allClients([]).keys()];
const releasedIds = RELEASED_CLIENTS.map(({ clientId }) => clientId);

test('every built-in client is in the list', () => {
  expect(builtInIds.filter((id) => !releasedIds.includes(id))).toEqual([]);
});

test('no released client was removed', () => {
  // Installed apps still send these ids. If this fails, restore the client in app/domain/oauth/clients.ts.
  expect(releasedIds.filter((id) => !builtInIds.includes(id))).toEqual([]);
});

test('passwords and recovery keys give the keys that released clients derived', async () => {
  expect(await isClientDerivationUnchanged()).toBe(true);
});
