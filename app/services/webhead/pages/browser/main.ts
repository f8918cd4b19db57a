/**
 * Browser entry point for all pages but those for pairing. It removes codes and tokens from the address bar and starts the page's handler.
 */

import type { AccountsClient } from '../../../../client/client.ts';
import { isRedirectUrl } from '../../../../domain/accounts/redirect-url.ts';
import { runAccountPage } from './account.ts';
import { showCopyButtons } from './copy-buttons.ts';
import { runForgotPage } from './forgot.ts';
import { element, onSubmit, UserFacingError } from './form.ts';
import { readLink } from './link.ts';
import { message } from './messages.ts';
import { runResetPage } from './reset.ts';
import { startPage } from './start-page.ts';
import { runVerifyPage } from './verify.ts';

const { page = '', redirectDomain = '' } = document.body.dataset;
const query = ['account', 'connect', 'forgot'].includes(page) ? new URLSearchParams(location.search) : readLink();

/** Returns a query parameter of the emailed link. @throws UserFacingError if it is missing */
function linkParameter(name: string): string {
  const value = query.get(name);
  if (value === null || value === '') throw new UserFacingError(message('linkBroken'));
  return value;
}

/**
 * Hides a completed form and shows a link to `redirectTo`. Anyone can craft that parameter, so it is validated again
 * and never followed automatically.
 */
function finish(form: string): void {
  element<HTMLFormElement>(form).reset();
  element(form).hidden = true;
  for (const id of ['intro', 'done']) document.getElementById(id)?.toggleAttribute('hidden', id === 'intro');
  const redirectTo = query.get('redirectTo') ?? '';
  if (!isRedirectUrl(redirectTo, redirectDomain)) return;
  const continueLink = element<HTMLAnchorElement>('onward');
  continueLink.href = redirectTo;
  continueLink.textContent = `${message('continueTo')} ${continueLink.hostname}`;
  continueLink.hidden = false;
}

const PAGE_HANDLERS: Readonly<Record<string, (client: AccountsClient) => void>> = {
  account: (client) => runAccountPage(client, query),
  connect: showCopyButtons,
  forgot: (client) => runForgotPage(client, query),
  reset: (client) => runResetPage(client, { query, linkParameter, finish }),
  verify: (client) => runVerifyPage(client, { query, linkParameter, finish }),
  unlock: (client) =>
    onSubmit('unlock', async () => {
      await client.unlockAccount({ uid: linkParameter('uid'), code: linkParameter('code') });
      finish('unlock');
      return message('unlocked');
    }),
};

startPage((client) => {
  // Emailed links contain a secret. Keep it out of the browser history and away from bystanders.
  if (page !== 'account') history.replaceState(history.state, '', location.pathname);
  PAGE_HANDLERS[page]?.(client);
});
