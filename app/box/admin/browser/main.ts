/** The admin page's script: revealing the token, signing in and out, and loading the sections. */

import { element, field, onPress, onSubmit, runAction } from '../../../services/webhead/pages/browser/form.ts';
import { runShowPassword } from '../../../services/webhead/pages/browser/show-password.ts';
import { setUpAccounts } from './accounts.ts';
import { call, endSession, hasSession, startSession, whenSessionEnds } from './client.ts';
import { closeDialog } from './dialog.ts';
import { copy } from './elements.ts';
import { backUp, dismissNotices, setUpTestEmail, showStatus } from './status.ts';
import { setUpSyncUsers } from './sync-users.ts';

const VIEWS = ['insecure', 'setup', 'signing-in', 'signed-in'] as const;

const loadUsers = document.body.dataset['localAccounts'] === 'true' ? setUpAccounts() : setUpSyncUsers();
runShowPassword();
/** From the setup link. */
let code = '';

function show(view: (typeof VIEWS)[number]): void {
  for (const id of VIEWS) element(id).hidden = id !== view;
  element(view).querySelector('h1')?.focus();
}

async function refresh(): Promise<string> {
  await Promise.all([showStatus(), loadUsers()]);
  return '';
}

function showToken(token: string): void {
  element('token').textContent = token;
  element('revealed').hidden = token === '';
}

function start(): void {
  code = new URLSearchParams(location.hash.slice(1)).get('code') ?? '';
  // Keep the code out of the address bar and of bookmarks.
  history.replaceState(null, '', location.pathname);
  if (!isSecureContext) show('insecure');
  else if (code !== '') show('setup');
  else if (!hasSession()) show('signing-in');
  else {
    show('signed-in');
    void runAction([], refresh);
  }
}

onPress('reveal', async () => {
  const { token } = await call<{ token: string }>('token', { code }).finally(() => show('signing-in'));
  showToken(token);
  return '';
});
onPress('copy-token', () => copy(element('token').textContent ?? ''));
onSubmit('sign-in', async (fields) => {
  startSession((await call<{ session: string }>('sign-in', { token: field(fields, 'token') })).session);
  show('signed-in');
  showToken('');
  element<HTMLFormElement>('sign-in').reset();
  return refresh();
});
onPress('refresh', refresh);
onPress('back-up', backUp);
onPress('dismiss', dismissNotices);
setUpTestEmail();
onPress('sign-out', async () => {
  await call('sign-out', {}).finally(endSession);
  return 'You are signed out.';
});
whenSessionEnds(() => {
  closeDialog();
  for (const list of document.querySelectorAll('#users, #rejected, #backup-files, #retention')) list.replaceChildren();
  show('signing-in');
});
// Opening a setup link in a tab that already shows the page changes only the fragment.
addEventListener('hashchange', start);
start();
