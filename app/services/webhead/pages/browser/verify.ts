/**
 * The email verification page. If several sign-ups used the same email address with different passwords, the account is
 * "contested" and the page also requires the password.
 */

import type { AccountsClient } from '../../../../client/client.ts';
import { AccountsError } from '../../../../client/errors.ts';
import { element, field, onSubmit, UserFacingError } from './form.ts';
import { message } from './messages.ts';

interface VerifyPageOptions {
  /** Reads a parameter of the link. */
  readonly linkParameter: (name: string) => string;
  readonly finish: (form: string) => void;
}

export function runVerifyPage(client: AccountsClient, { linkParameter, finish }: VerifyPageOptions): void {
  const emailInput = element('contested').querySelector('[name=owner]') as HTMLInputElement;
  const link = () => ({ uid: linkParameter('uid'), code: linkParameter('code') });

  onSubmit('verify', async () => {
    try {
      await client.verifyEmail(link());
    } catch (error) {
      if (!(error instanceof AccountsError)) throw error;
      if (error.is('UNKNOWN_ACCOUNT')) throw new UserFacingError(message('signUpReplaced'));
      if (error.extras['sessionRequired'] !== true) throw error;
      emailInput.value = String(error.extras['email']);
      element('verify').hidden = true;
      element('contested').hidden = false;
      element('contested').querySelector<HTMLInputElement>('[name=password]')?.focus();
      return '';
    }
    finish('verify');
    return message('verified');
  });

  onSubmit('contested', async (fields) => {
    const { sessionToken } = await client.login({ email: emailInput.value, password: field(fields, 'password') });
    try {
      await client.verifyEmail({ ...link(), sessionToken });
    } finally {
      await client.destroySession(sessionToken).catch(() => undefined);
    }
    finish('contested');
    return message('verified');
  });
}
