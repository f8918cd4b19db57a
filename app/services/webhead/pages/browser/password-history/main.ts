/** Browser entry point for the password history page. It is a separate bundle, so that a sign-in does not load it. */

import { PASSWORD_HISTORY_REASON } from '../../../../../domain/accounts/short-lived-session.ts';
import { UserFacingError } from '../form.ts';
import { message } from '../messages.ts';
import { runShortLivedSignIn } from '../short-lived-sign-in.ts';
import { PUBLIC_URL, startPage } from '../start-page.ts';
import { show } from '../views.ts';
import { NothingSynced, openPasswordHistory } from './access.ts';
import { createHistoryPage } from './page.ts';

/** A box serves the token server on the pages' origin too, which is the only one that the pages may call. */
const TOKENS_URL = `${PUBLIC_URL}/1.0/sync/1.5`;

startPage((client) => {
  const open = createHistoryPage(() => show('history-sign-in'));
  runShortLivedSignIn(client, {
    reason: PASSWORD_HISTORY_REASON,
    passwordStep: { view: 'history-sign-in', formId: 'history-password' },
    codeStep: { view: 'history-second-step', formId: 'history-code' },
    email: null,
    begin: async (session) => {
      const access = await openPasswordHistory(client, { session, tokensUrl: TOKENS_URL }).catch((error: unknown) => {
        throw error instanceof NothingSynced ? new UserFacingError(message('nothingSynced')) : error;
      });
      // Opening starts an action with its own status message, so the form's action must end first.
      void open(access);
    },
  });
  show('history-sign-in');
});
