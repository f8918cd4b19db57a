/** Runs an account through its full lifecycle, collects every secret involved, and searches a store dump for them. */

import { hash } from 'node:crypto';
import { openKeyBundle } from '../../app/client/onepw.ts';
import type { CommandOutcome } from '../../app/dbwriter-protocol/table.ts';
import { normalizeEmail } from '../../app/domain/accounts/email-address.ts';
import { deriveToken, type TokenKind } from '../../app/domain/accounts/tokens.ts';
import { totpCode, totpKey } from './authenticator.ts';
import { CONTEXT, proofOf, type StoreFixture, stretched } from './store-fixture.ts';

type Outcomes = { readonly outcome: string };
/** Asserts a command's outcome and narrows its type. */
function expectOutcome<All extends Outcomes, Name extends All['outcome']>(
  all: All,
  name: Name,
): Extract<All, { outcome: Name }> {
  if (all.outcome !== name) throw new Error(`expected the outcome ${name}, got ${all.outcome}`);
  return all as Extract<All, { outcome: Name }>;
}

/** Collects the bytes of each secret under a descriptive name. */
function collector() {
  const secrets = new Map<string, Uint8Array>();
  return {
    secrets,
    hex: (name: string, value: string) => secrets.set(name, Buffer.from(value, 'hex')),
    token: (name: string, kind: TokenKind, token: string | undefined) => {
      const bytes = Buffer.from(token ?? '', 'hex');
      secrets.set(name, bytes);
      for (const [part, value] of Object.entries(deriveToken(kind, bytes))) secrets.set(`${name}, ${part}`, value);
      return token ?? '';
    },
    keys: (name: string, token: string, { bundle }: Extract<CommandOutcome<'fetchKeys'>, { outcome: 'keys' }>) => {
      const { bundleKey } = deriveToken('keyFetchToken', Buffer.from(token, 'hex'));
      for (const [key, value] of Object.entries(openKeyBundle(bundleKey, bundle)))
        secrets.set(`${name}, ${key}`, value);
    },
  };
}

function mailedCode({ mails }: StoreFixture): string {
  const mail = mails.at(-1);
  if (mail === undefined || !('code' in mail)) throw new Error('no code was mailed');
  return mail.code;
}

const fetchKeys = async ({ writer }: StoreFixture, token: string) =>
  expectOutcome(
    await writer.fetchKeys({
      proof: proofOf('keyFetchToken', token, 'GET', '/v1/account/keys'),
      request: CONTEXT,
    }),
    'keys',
  );

/** Sets up a second factor, backup codes and a recovery key, and returns their secrets by name. */
async function secureAccount({ writer, clock }: StoreFixture, sessionToken: string): Promise<Map<string, Buffer>> {
  const signed = (path: string) => ({ proof: proofOf('sessionToken', sessionToken, 'POST', path), request: CONTEXT });
  const { secret } = expectOutcome(await writer.createTotp(signed('/v1/totp/create')), 'done');
  const code = totpCode(secret, clock.now);
  expectOutcome(await writer.verifySessionCode({ ...signed('/v1/session/verify/totp'), kind: 'totp', code }), 'done');
  const { codes } = expectOutcome(await writer.replaceBackupCodes(signed('/v1/recoveryCodes')), 'done');
  const recoveryKey = { recoveryKeyId: '6b'.repeat(16), recoveryData: '7c'.repeat(32) };
  expectOutcome(await writer.createRecoveryKey({ ...signed('/v1/recoveryKey'), ...recoveryKey }), 'done');
  const secrets = new Map([
    ['TOTP secret', totpKey(secret)],
    ['TOTP secret in base32', Buffer.from(secret)],
  ]);
  for (const [name, value] of Object.entries(recoveryKey)) secrets.set(name, Buffer.from(value, 'hex'));
  for (const [index, backupCode] of codes.entries()) {
    secrets.set(`backup code ${index}`, Buffer.from(backupCode));
    secrets.set(`hash of backup code ${index}`, hash('sha256', totpKey(secret).toString('hex') + backupCode, 'buffer'));
  }
  return secrets;
}

/**
 * Signs up, verifies, fetches keys, changes the password, locks and unlocks, resets the password, and adds a second
 * factor and a recovery key.
 */
export async function runAccountLifecycle(fixture: StoreFixture, emailTyped: string) {
  const { writer } = fixture;
  const { secrets, hex, token, keys } = collector();
  const secret = async (word: string, authSalt?: string) => {
    const password = await stretched(word, authSalt);
    secrets.set(`authPW of ${word}`, Buffer.alloc(32, word));
    hex(`verifyHash of ${word}`, password.verifyHash);
    hex(`wrapwrapKey of ${word}`, password.wrapwrapKey);
    return password;
  };
  const email = normalizeEmail(emailTyped);
  const common = { request: CONTEXT, wantsKeys: true };
  const first = await secret('first');
  const signUp = { email: emailTyped, password: first, preVerified: false, mail: {}, ...common };
  const { uid, session } = expectOutcome(await writer.createAccount(signUp), 'created');
  token('session token', 'sessionToken', session.sessionToken);
  const keyFetch = token('key fetch token', 'keyFetchToken', session.keyFetchToken);
  hex('e-mail code', mailedCode(fixture));
  expectOutcome(await writer.verifyEmail({ uid, code: mailedCode(fixture), request: CONTEXT }), 'verified');
  keys('first keys', keyFetch, await fetchKeys(fixture, keyFetch));

  const started = expectOutcome(
    await writer.startPasswordChange({ uid, email, password: first, request: CONTEXT }),
    'started',
  );
  token('key fetch token of the change', 'keyFetchToken', started.keyFetchToken);
  const change = token('change token', 'passwordChangeToken', started.passwordChangeToken);
  hex('wrapKb of the change', '5a'.repeat(32));
  const second = await secret('second');
  const changed = await writer.finishPasswordChange({
    proof: proofOf('passwordChangeToken', change, 'POST', '/v1/password/change/finish'),
    password: second,
    wrapKb: '5a'.repeat(32),
    wantsSession: false,
    ...common,
  });
  expectOutcome(changed, 'password-set');

  expectOutcome(await writer.lockAccount({ uid, email, password: second, request: CONTEXT }), 'locked');
  expectOutcome(await writer.sendUnlockCode({ uid, mail: {}, request: CONTEXT }), 'sent');
  hex('unlock code', mailedCode(fixture));

  const sent = expectOutcome(await writer.sendForgotCode({ email: emailTyped, mail: {}, request: CONTEXT }), 'sent');
  const forgot = token('forgot token', 'passwordForgotToken', sent.passwordForgotToken);
  hex('forgot code', mailedCode(fixture));
  const verified = await writer.verifyForgotCode({
    proof: proofOf('passwordForgotToken', forgot, 'POST', '/v1/password/forgot/verify_code'),
    code: mailedCode(fixture),
    notify: false,
    request: CONTEXT,
  });
  const reset = token('reset token', 'accountResetToken', expectOutcome(verified, 'verified').accountResetToken);
  const set = await writer.resetAccount({
    proof: proofOf('accountResetToken', reset, 'POST', '/v1/account/reset'),
    password: await secret('third'),
    wantsSession: true,
    ...common,
  });
  const last = expectOutcome(set, 'password-set').session;
  const sessionToken = token('last session token', 'sessionToken', last?.sessionToken);
  const lastFetch = token('last key fetch token', 'keyFetchToken', last?.keyFetchToken);
  keys('last keys', lastFetch, await fetchKeys(fixture, lastFetch));
  for (const [name, value] of await secureAccount(fixture, sessionToken)) secrets.set(name, value);
  return { secrets, uid, sessionToken };
}

/** Returns the names of the secrets that a dump contains as raw bytes, hex or base64. */
export function secretsIn(dump: Buffer, secrets: ReadonlyMap<string, Uint8Array>): readonly string[] {
  const found = [...secrets].filter(([, bytes]) => {
    const value = Buffer.from(bytes);
    const hex = value.toString('hex');
    const encodings = [value, hex, hex.toUpperCase(), value.toString('base64url')];
    return encodings.some((encoded) => dump.includes(encoded)) || dump.includes(value.toString('base64').slice(0, -2));
  });
  return found.map(([name]) => name);
}
