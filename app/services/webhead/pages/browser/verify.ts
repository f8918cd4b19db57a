/**
 * The email verification page. Anyone can sign up with another person's address, so the page asks for the password,
 * unless the user has entered it in this browser. For a contested account, the server asks for it even then.
 */

import type { AccountsClient } from '../../../../client/client.ts';
import { AccountsError } from '../../../../client/errors.ts';
import { element, emailAddress, field, inputOf, onSubmit, UserFacingError } from './form.ts';
import { message } from './messages.ts';

const PASSWORD_FORM = 'verify-password';

interface VerifyPageOptions {
  readonly query: URLSearchParams;
  /** Reads a required parameter of the link. */
  readonly linkParameter: (name: string) => string;
  readonly finish: (form: string) => void;
}

/** Runs `use` on the note that this browser awaits the account's link. @returns undefined if storage is disabled */
function withNote<Result>(uid: string, use: (key: string) => Result): Result | undefined {
  try {
    return use(`picl-idp.awaits-link:${uid}`);
  } catch {
    return undefined;
  }
}

/** Set this only after a sign-up or sign-in, which shows that the user knows the password. */
export function setAwaitingLink(uid: string, isAwaiting: boolean): void {
  withNote(uid, (key) => (isAwaiting ? localStorage.setItem(key, 'true') : localStorage.removeItem(key)));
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
    if (!withNote(link().uid, (key) => localStorage.getItem(key))) return askForPassword(query.get('email') ?? '');
    try {
      await client.verifyEmail(link());
    } catch (error) {
      if (!(error instanceof AccountsError)) throw error;
      if (error.is('UNKNOWN_ACCOUNT')) throw new UserFacingError(message('signUpReplaced'));
      if (error.extras['sessionRequired'] !== true) throw error;
      return askForPassword(String(error.extras['email']));
    }
    return succeed('verify');
  });

  onSubmit(PASSWORD_FORM, async (fields) => {
    const { uid, sessionToken } = await client.login({
      email: emailAddress(fields),
      password: field(fields, 'password'),
    });
    try {
      if (uid !== link().uid) throw new UserFacingError(message('signUpReplaced'));
      await client.verifyEmail({ ...link(), sessionToken });
    } finally {
      await client.destroySession(sessionToken).catch(() => undefined);
    }
    return succeed(PASSWORD_FORM);
  });
}
