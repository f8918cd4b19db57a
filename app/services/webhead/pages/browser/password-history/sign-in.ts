/**
 * The sign-in of the password history page. The page needs these elements:
 * - the section `history-sign-in`, with the form `history-password`, which has `emailField` and `passwordField`;
 * - the section `history-second-step`, with the form `history-code`, which has `codeField`, and the button `cancel-code`.
 */

import type { AccountsClient } from '../../../../../client/client.ts';
import { PASSWORD_HISTORY_REASON } from '../../../../../domain/accounts/short-lived-session.ts';
import { UserFacingError } from '../form.ts';
import { message } from '../messages.ts';
import { runShortLivedSignIn } from '../short-lived-sign-in.ts';
import { PUBLIC_URL } from '../start-page.ts';
import { show } from '../views.ts';
import { NothingSynced, openPasswordHistory, type PasswordHistoryAccess } from './access.ts';

/** A box serves the token server on the pages' origin too, which is the only one that the pages may call. */
const TOKENS_URL = `${PUBLIC_URL}/1.0/sync/1.5`;

/** Resolves the promise of the latest call. */
let finish: ((access: PasswordHistoryAccess) => void) | undefined;

/**
 * Shows the password form, and resolves once the user has signed in. The forms show every failure themselves, so it
 * never rejects. Call it again after the access has expired.
 * @param email fills the form's empty field, on the first call
 */
export function signInForPasswordHistory(
  client: AccountsClient,
  email: string | null = null,
): Promise<PasswordHistoryAccess> {
  if (finish === undefined)
    runShortLivedSignIn(client, {
      reason: PASSWORD_HISTORY_REASON,
      passwordStep: { view: 'history-sign-in', formId: 'history-password' },
      codeStep: { view: 'history-second-step', formId: 'history-code' },
      email,
      begin: async (session) => {
        const access = await openPasswordHistory(client, { session, tokensUrl: TOKENS_URL }).catch((error: unknown) => {
          throw error instanceof NothingSynced ? new UserFacingError(message('nothingSynced')) : error;
        });
        finish?.(access);
      },
    });
  show('history-sign-in');
  return new Promise((resolve) => {
    finish = resolve;
  });
}
