/**
 * The email verification page. Anyone can sign up with another person's address, so the page asks for the password,
 * unless the user has entered it in this browser. For a contested account, the server asks for it even then.
 */

import type { AccountsClient } from '../../../../client/client.ts';
import { AccountsError } from '../../../../client/errors.ts';
import { element, emailAddress, field, inputOf, onSubmit, UserFacingError } from './form.ts';
import { withUnlockEmail } from './locked.ts';
import { message } from './messages.ts';

const PASSWORD_FORM = 'verify-password';
/** Verifies nothing, but the response shows whether the account is already verified, or no longer exists. */
const WRONG_CODE = '0'.repeat(32);

interface VerifyPageOptions {
  readonly query: URLSearchParams;
  /** Reads a required parameter of the link. */
  readonly linkParameter: (name: string) => string;
  readonly finish: (form: string) => void;
}

const storageKey = (uid: string) => `picl-idp.awaits-link:${uid}`;

/** Set this only after a sign-up or sign-in, which shows that the user knows the password. */
export function setAwaitingLink(uid: string, isAwaiting: boolean): void {
  try {
    if (isAwaiting) localStorage.setItem(storageKey(uid), 'true');
    else localStorage.removeItem(storageKey(uid));
  } catch {
    // Without storage, the page asks for the password.
  }
}

function isAwaitingLink(uid: string): boolean {
  try {
    return localStorage.getItem(storageKey(uid)) !== null;
  } catch {
    return false;
  }
}

export function runVerifyPage(client: AccountsClient, { query, linkParameter, finish }: VerifyPageOptions): void {
  const link = () => ({ uid: linkParameter('uid'), code: linkParameter('code') });
  const askForPassword = (email: string): string => {
    inputOf(PASSWORD_FORM, 'email').value = email;
    element('verify').hidden = true;
    element(PASSWORD_FORM).hidden = false;
    inputOf(PASSWORD_FORM, email === '' ? 'email' : 'password').focus();
    return '';
  };
  const succeed = (form: string): string => {
    setAwaitingLink(link().uid, false);
    finish(form);
    return message('verified');
  };

  onSubmit('verify', async () => {
    const { uid, code } = link();
    const isAwaited = isAwaitingLink(uid);
    const onError = (error: unknown): string => {
      if (!(error instanceof AccountsError)) throw error;
      if (error.is('UNKNOWN_ACCOUNT')) throw new UserFacingError(message('signUpReplaced'));
      if (error.extras['sessionRequired'] === true) return askForPassword(String(error.extras['email']));
      if (isAwaited || !error.is('INVALID_VERIFICATION_CODE')) throw error;
      return askForPassword(query.get('email') ?? '');
    };
    return client.verifyEmail({ uid, code: isAwaited ? code : WRONG_CODE }).then(() => succeed('verify'), onError);
  });

  onSubmit(PASSWORD_FORM, async (fields) => {
    const credentials = { email: emailAddress(fields), password: field(fields, 'password') };
    const { uid, sessionToken } = await withUnlockEmail(client, credentials, () => client.login(credentials));
    try {
      if (uid !== link().uid) throw new UserFacingError(message('signUpReplaced'));
      await client.verifyEmail({ ...link(), sessionToken });
    } finally {
      await client.destroySession(sessionToken).catch(() => undefined);
    }
    return succeed(PASSWORD_FORM);
  });
}
