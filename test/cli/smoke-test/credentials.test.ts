/** Fails if users can hold a kind of credential or link that a deploy neither checks nor lists here as an exception. */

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

/**
 * The kinds that the account does not hold. "Existing users" in docs/reference/commands.md summarizes them.
 *
 * Two more have no name in the code. The old reset link is an invitation, so none belongs to an account with a password.
 * Refresh tokens of the OAuth clients that an operator configures are not checked.
 */
const EXCEPTIONS = [
  // Clients renew access tokens, Sync tokens and BrowserID certificates by themselves. The checks get new ones.
  'signAccessToken',
  'signCertificate',
  // Clients use these within minutes, between two steps. The checks get new ones, except for a password change.
  'authorizationCode',
  'keyFetchToken',
  'pendingSession',
  'passwordChangeToken',
  'accountResetToken',
  // These sessions and a pairing's QR code expire within ten minutes. They are not checked.
  'phone_pairing',
  'password_history',
  // The command cannot read the codes in verification and unlock emails. It loads only their pages.
  '/v1/verify_email',
  'X-Verify-Code',
  '/v1/complete_unlock_account',
  'X-Unlock-Code',
  // The codes for a change of address expire within a day. They are not checked.
  'pendingEmails',
  '/#',
  'X-Email-Change-Code',
  // The one-time password consists of the reset link's token and code. Its route, `verify_otp`, is not checked.
  'X-Password-Forgot-Otp',
  // The link to set up Sync holds no secret, and has its own setting, DBWRITER_MAIL_SYNC_URL. It is not checked.
  'syncUrl',
];

/** The fields of the security record and the email headers with which no user can sign in. */
const NOT_CREDENTIALS = [
  'setup',
  'suspendedAt',
  'minGeneration',
  'mailbox',
  'operatorLink',
  'X-Link',
  'X-Uid',
  'X-Service-ID',
];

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
    ...namesIn('app/mail/render.ts', /.*/s, /\$\{contentUrl\}([^`$]*)/g),
    ...namesIn('app/mail/render.ts', /.*/s, /readonly (\w+Url)\b/g),
    // Each code in an email is also in a header.
    ...namesIn('app/mail/render.ts', /.*/s, /'(X-[\w-]+)'/g),
  ]);
  const covered = [...Object.keys(HELD), ...EXCEPTIONS, ...NOT_CREDENTIALS];
  expect([...kinds].sort()).toEqual(covered.sort());
  expect(EXISTING_USER_CHECKS).toEqual(expect.arrayContaining(Object.values(HELD)));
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
