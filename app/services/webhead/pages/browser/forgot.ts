/** The forgot-password page. It requests the reset email and reports delivery failures. */

import type { AccountsClient } from '../../../../client/client.ts';
import { element, emailAddress, onSubmit, UserFacingError } from './form.ts';
import { POLL_INTERVAL_MS, showMailStatus } from './mail-status.ts';
import { message } from './messages.ts';
import { isRejection } from './retries.ts';

/** Long enough for the mail server to reject the email or time out. */
const MAX_POLLS = 45;

export function runForgotPage(client: AccountsClient, query: URLSearchParams): void {
  const prefilledEmail = query.get('email');
  if (prefilledEmail !== null) element('forgot').querySelector('input')?.setAttribute('value', prefilledEmail);

  /** The token from the latest request. */
  let latestToken: string | undefined;
  const watchMail = async (passwordForgotToken: string): Promise<void> => {
    latestToken = passwordForgotToken;
    for (let polls = 0; polls < MAX_POLLS; polls += 1) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
      const status = await client.forgotStatus(passwordForgotToken).catch(() => undefined);
      if (latestToken !== passwordForgotToken) return;
      if (status !== undefined) showMailStatus(status);
    }
  };

  onSubmit('forgot', async (fields) => {
    const { passwordForgotToken, mailFailedAt } = await client
      .sendForgotCode(emailAddress(fields))
      .catch((error: unknown) => {
        throw isRejection(error, 'TOO_MANY_REQUESTS') ? new UserFacingError(message('resetLimited')) : error;
      });
    void watchMail(passwordForgotToken);
    return message(mailFailedAt === undefined ? 'mailSent' : 'mailTriedAgain');
  });
}
