/**
 * The page behind a reset link or an invitation. It asks for the new password, and then for the second factor and the
 * recovery key if the account has them. Opening the page changes nothing, because mail scanners follow links.
 */

import type { AccountsClient, StartedReset } from '../../../../client/client.ts';
import { element, field, newPassword, onSubmit, requireCorrectCode, showFields, UserFacingError } from './form.ts';
import { message } from './messages.ts';

interface ResetPageOptions {
  readonly query: URLSearchParams;
  readonly linkParameter: (name: string) => string;
  readonly finish: (form: string) => void;
}

export function runResetPage(client: AccountsClient, { query, linkParameter, finish }: ResetPageOptions): void {
  element('reset-intro').hidden = query.has('invited');
  element('invited').hidden = !query.has('invited');
  element('reset')
    .querySelector('input')
    ?.setAttribute('value', query.get('email') ?? '');

  // The emailed code can be exchanged only once, so keep the reset token for retries.
  let started: StartedReset | undefined;
  onSubmit('reset', async (fields) => {
    const password = await newPassword(fields);
    if (started === undefined) {
      started = await client.startReset(linkParameter('token'), linkParameter('code'));
      if (started.hasTotp || started.hasRecoveryKey) return askForMore(started);
    }
    const { accountResetToken, hasRecoveryKey } = started;
    const recoveryKey = hasRecoveryKey ? typedRecoveryKey(fields) : undefined;
    if (fields.has('code')) await requireCorrectCode(client.verifyResetCode(accountResetToken, field(fields, 'code')));
    showFields('reset-code', false);
    await client.resetAccount({ accountResetToken, email: linkParameter('email'), newPassword: password, recoveryKey });
    element('reset-loss').hidden = true;
    element('reset-done').hidden = false;
    finish('reset');
    return recoveryKey === undefined ? message('passwordSet') : `${message('passwordSet')} ${message('keyUsed')}`;
  });
}

function askForMore({ hasTotp = false, hasRecoveryKey = false }: StartedReset): string {
  showFields('reset-code', hasTotp);
  showFields('reset-key', hasRecoveryKey);
  element(hasTotp ? 'reset-code' : 'reset-key')
    .querySelector('input')
    ?.focus();
  return [hasTotp && message('enterCode'), hasRecoveryKey && message('enterKey')].filter(Boolean).join(' ');
}

/** @returns undefined only if the user has agreed to lose the data */
function typedRecoveryKey(fields: FormData): string | undefined {
  const key = field(fields, 'recoveryKey').trim();
  if (key === '' && !fields.has('withoutKey')) throw new UserFacingError(message('enterKey'));
  return key || undefined;
}
