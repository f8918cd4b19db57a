/** The sections for external accounts: the rejected users, and those who are allowed or have synced. */

import { parseAccountUser, uidOfUser } from '../../../domain/assignments/account-users.ts';
import { element, field, onSubmit, runAction } from '../../../services/webhead/pages/browser/form.ts';
import { formatTime } from '../../../services/webhead/pages/browser/formats.ts';
import { type ActionResult, type RejectedUser, type SyncUser, USER_ACTIONS, type UserAction } from '../api.ts';
import { call, change } from './client.ts';
import { withName } from './dialog.ts';
import { create, createButton } from './elements.ts';
import { setUpUserList, type UserRow } from './user-list.ts';

const QUESTIONS: Partial<Record<UserAction, (name: string) => string>> = {
  disallow: (name) =>
    `Disallow ${name}, in Firefox and Thunderbird? Unless sign-up is open, their devices stop syncing within an hour. Their data stays.`,
  retire: (name) =>
    `Retire ${name}, in Firefox and Thunderbird? They can never sync here again, and their data is deleted a week later.`,
};

/** @returns a function that loads the sections' data */
export function setUpSyncUsers(): () => Promise<unknown> {
  const send = (action: UserAction, uid: string) => change('users', { action, uid }, load);
  const toRow = (syncUser: SyncUser): UserRow => {
    const { user, note, storageBytes } = syncUser;
    const uid = uidOfUser(user);
    const name = note === '' ? uid : `${note} (${uid})`;
    const heading = note === '' ? undefined : [create('strong', '', note), create('span', 'hint', uid)];
    const save = (text: string) => change('notes', { uid, note: text }, load);
    const actions = actionsFor(syncUser).map((action) => ({
      label: USER_ACTIONS[action],
      question: QUESTIONS[action]?.(name),
      run: () => send(action, uid),
    }));
    const summary = [summarize(syncUser), ...describeDataSet(user)].join(' · ');
    return { key: user, name, heading, summary, details: user, storageBytes, actions, note: { text: note, save } };
  };
  const loadUsers = setUpUserList('users', toRow);
  const loadRejectedUsers = async () => {
    const users = await call<readonly RejectedUser[]>('rejected-users');
    const rows = users.map((user) => createRejectedRow(user, () => send('allow', user.uid)));
    element('rejected').replaceChildren(...(rows.length > 0 ? rows : [create('li', 'hint', 'None.')]));
  };
  const load = (): Promise<unknown> => Promise.all([loadUsers(), loadRejectedUsers()]);
  onSubmit('allow', async (fields) => {
    const uid = field(fields, 'uid').trim();
    const { message } = await withName(uid, send('allow', uid));
    element<HTMLFormElement>('allow').reset();
    return message;
  });
  return load;
}

function createRejectedRow({ uid, at, address, userAgent }: RejectedUser, allow: () => Promise<ActionResult>) {
  const button = createButton(USER_ACTIONS.allow, '', () => {
    void runAction([button], async () => (await withName(uid, allow())).message);
  });
  button.ariaLabel = `${USER_ACTIONS.allow} ${uid}`;
  const request = create('span', '', `${formatTime(at)} from ${address}`);
  // A stranger can choose a user agent that imitates the line above.
  const claim = create('span', 'hint', 'Unverified user agent: ', create('code', '', userAgent));
  return create('li', '', create('strong', '', uid), request, claim, button);
}

function summarize(user: SyncUser): string {
  const { state, admitted } = user;
  if (state === 'retired') return 'Retired';
  const access = admitted === null ? 'Access unknown' : admitted ? 'May sync' : 'Not allowed';
  return `${access} · ${describeLastSync(user)}`;
}

function describeLastSync({ state, lastUploadAt, storageBytes }: SyncUser): string {
  if (state === 'never synced') return 'has not synced yet';
  if (lastUploadAt !== null) return `last sync ${formatTime(lastUploadAt)}`;
  return storageBytes === 0 ? 'has uploaded nothing' : 'last sync unknown';
}

/** An account has a row for each of its data sets, but every action applies to the whole account. */
function describeDataSet(user: string): readonly string[] {
  const kept = parseAccountUser(user)?.kept;
  return [
    ...(user.includes(':thunderbird') ? ['Thunderbird'] : []),
    ...(kept === undefined ? [] : [`kept set ${kept}`]),
  ];
}

function actionsFor({ state, allowed }: SyncUser): readonly UserAction[] {
  const actions: UserAction[] = [];
  if (allowed === true) actions.push('disallow');
  else if (state !== 'retired') actions.push('allow');
  if (state === 'active') actions.push('retire');
  return actions;
}
