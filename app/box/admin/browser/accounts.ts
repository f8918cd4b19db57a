/** The sections for local accounts: inviting a user, and the actions on each. */

import { element, field, onSubmit } from '../../../services/webhead/pages/browser/form.ts';
import { ACCOUNT_ACTIONS, type Account, type AccountAction, type ActionResult } from '../api.ts';
import { call } from './client.ts';
import { showLink, withName } from './dialog.ts';
import { formatTime } from './elements.ts';
import { setUpUserList, type UserRow } from './user-list.ts';

const STATES: Readonly<Record<Account['state'], string>> = {
  active: 'Active',
  invited: 'Invited',
  unverified: 'Address not verified',
  'must-reset': 'Must reset the password',
  'locked-out': 'Locked out after wrong passwords',
  locked: 'Locked',
  damaged: 'Damaged: the keyring cannot decrypt it',
};

const QUESTIONS: Partial<Record<AccountAction, (email: string) => string>> = {
  verify: (email) => `Verify ${email}? Check first that the owner of the address made this sign-up.`,
  'sign-out': (email) => `Sign out all devices of ${email}? Links that you gave them stop working too.`,
  lock: (email) => `Lock ${email}? Their devices stop syncing, and they cannot sign in until you unlock the account.`,
  'remove-second-factor': (email) => `Turn off two-step authentication for ${email}? Check their identity first.`,
  delete: (email) => `Permanently delete ${email} and their Sync data?`,
};

/** @returns a function that loads the sections' data */
export function setUpAccounts(): () => Promise<unknown> {
  const send = async (action: AccountAction, account: string) => {
    const result = await call<ActionResult>('accounts', { action, account });
    // The change is made, so its result must be shown even if the list fails to load.
    await load().catch(() => undefined);
    return result;
  };
  const toRow = (account: Account): UserRow => {
    const { uid, email, createdAt, devices, storageBytes } = account;
    const actions = actionsFor(account).map((action) => ({
      label: action === 'reset-link' && account.state === 'invited' ? 'New invitation' : ACCOUNT_ACTIONS[action],
      question: QUESTIONS[action]?.(email),
      run: () => send(action, uid),
    }));
    const details = `Created ${formatTime(createdAt)} · devices: ${devices} · uid ${uid}`;
    return { name: email, summary: summarize(account), details, storageBytes, actions };
  };
  const load = setUpUserList('accounts', toRow);
  onSubmit('invite', async (fields) => {
    const email = field(fields, 'email').trim();
    const { link } = await withName(email, send('invite', email));
    element<HTMLFormElement>('invite').reset();
    if (link !== undefined) showLink(email, link);
    return '';
  });
  return load;
}

function summarize({ state, lastUsedAt, secondFactor }: Account): string {
  const lastUse = lastUsedAt === null ? 'not signed in' : `last used ${formatTime(lastUsedAt)}`;
  const twoStep = state === 'damaged' ? 'unknown' : secondFactor ? 'on' : 'off';
  return `${STATES[state]} · ${lastUse} · two-step ${twoStep}`;
}

function actionsFor({ state, secondFactor }: Account): readonly AccountAction[] {
  if (state === 'damaged') return ['delete'];
  const actions: AccountAction[] = [];
  if (state === 'unverified') actions.push('verify');
  if (state === 'locked' || state === 'locked-out') actions.push('unlock');
  if (state !== 'locked') actions.push('reset-link', 'sign-out', 'lock');
  if (secondFactor) actions.push('remove-second-factor');
  return [...actions, 'delete'];
}
