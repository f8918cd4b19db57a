/** Lists the Sync users of a box (the single-host deployment), and whether each may sync. `picl-idp users` and the admin page share this. */

import { join } from 'node:path';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import { decideAdmission, type SignUpPolicy } from '../../domain/assignments/admission.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { foldCase } from '../../platform/text/fold-case.ts';
import { readAllowedUids } from '../../services/tokenserver/allowed-users.ts';
import { expectsAllowList, readSignUpPolicy, SIGN_UP_FILE } from '../external-accounts/access-files.ts';
import { ALLOWED_USERS_FILE, readAccountsHost } from '../external-accounts/external-accounts-files.ts';
import type { UserNotes } from './notes.ts';

export const UNKNOWN_POLICY = `${SIGN_UP_FILE} is missing or damaged, so it is unknown whether the box runs with --sign-up open, which admits everyone. The next start records that.`;

export interface ListedUser {
  /** `UID@HOST` */
  readonly user: string;
  readonly state: 'active' | 'retired' | 'never synced';
  /** Whether the user is on the list of `users allow`. Null with local accounts. */
  readonly allowed: boolean | null;
  /** Whether the user may sync. Null if it is unknown. */
  readonly admitted: boolean | null;
  /** Null if it is unknown. */
  readonly storageBytes: number | null;
}

/** A user as the admin page shows them. */
interface DetailedUser extends ListedUser {
  /** In ms since the epoch. Null if the user has no records, or if that is unknown. */
  readonly lastUploadAt: number | null;
  /** Empty if there is none. */
  readonly note: string;
}

/** What is known about an account. Undefined means unknown. */
export interface KnownAccess {
  readonly signUp: SignUpPolicy | undefined;
  readonly isAllowed: boolean;
  readonly isRetired: boolean | undefined;
}

/** What the data folder says about who may sync. */
interface AccessRules {
  /** Undefined with local accounts. */
  readonly accountsHost: string | undefined;
  readonly signUp: SignUpPolicy | undefined;
  readonly allowedUids: readonly string[];
}

type StoredUser = Awaited<ReturnType<NodeWriter['listUsers']>>['users'][number];

interface PageRequest {
  /** The last user of the previous page. */
  readonly after?: string | undefined;
  readonly limit: number;
  /** Part of a user's name or note, in any case. */
  readonly search: string;
  /** A uid with a note is always listed, so that the note can be removed. */
  readonly notes: UserNotes;
}

/** @returns null if the result depends on something unknown */
export function isAdmitted({ signUp, isAllowed, isRetired }: KnownAccess): boolean | null {
  const atBest = decideAdmission({ signUp: signUp ?? 'open', isAllowed, isRetired: isRetired ?? false });
  const atWorst = decideAdmission({ signUp: signUp ?? 'closed', isAllowed, isRetired: isRetired ?? true });
  if (atWorst === 'admitted') return true;
  return atBest === 'admitted' ? null : false;
}

export async function readAccessRules(folder: string): Promise<AccessRules> {
  const accountsHost = await readAccountsHost(folder);
  // With local accounts, the sign-up policy applies when an account is created, and every account may sync.
  if (accountsHost === undefined) return { accountsHost, signUp: 'open', allowedUids: [] };
  const allowedUids = expectsAllowList(folder) ? await readAllowedUids(join(folder, ALLOWED_USERS_FILE)) : [];
  return { accountsHost, signUp: await readSignUpPolicy(folder), allowedUids };
}

/** Lists the users who have synced, and then those who are only allowed to. */
export async function listAllUsers(writer: NodeWriter, rules: AccessRules): Promise<readonly ListedUser[]> {
  const { users } = await writer.listUsers({ service: SYNC_SERVICE });
  for (;;) {
    const page = await writer.listUsers({ service: SYNC_SERVICE, after: users.at(-1)?.email });
    if (page.users.length === 0) return describeUsers(users, rules);
    users.push(...page.users);
  }
}

/** Lists both kinds of users in the order of their names. `next` is null on the last page. */
export async function listUserPage(
  writer: NodeWriter,
  rules: AccessRules,
  { after, limit, search, notes }: PageRequest,
): Promise<{ readonly users: readonly DetailedUser[]; readonly next: string | null }> {
  const previous = after ?? '';
  const text = foldCase(search);
  const matchingUids = [...notes].filter(([, note]) => foldCase(note).includes(text)).map(([uid]) => uid);
  // Every uid with a note has a row. So a page needs at most the previous page's last uid, its own, and one more that
  // shows whether there is another page.
  const alsoUids = matchingUids
    .filter((uid) => uid >= uidOfUser(previous))
    .sort()
    .slice(0, limit + 2);
  const matches = (user: string) => user.includes(text) || alsoUids.includes(uidOfUser(user));
  // The extra user shows whether there is another page.
  const stored = await writer.listUsers({
    service: SYNC_SERVICE,
    after,
    limit: limit + 1,
    search: text,
    alsoUids,
    withLastUpload: true,
  });
  // An account's stored users are adjacent, so only the previous page's last account can have one before this page.
  // Accounts with a stored user beyond this page also seem to have never synced, but they sort last and are cut off.
  const belongsHere = ({ user, state }: ListedUser) =>
    state !== 'never synced' || (user > previous && uidOfUser(user) !== uidOfUser(previous) && matches(user));
  const users = describeUsers(stored.users, rules, [...notes.keys()])
    .filter(belongsHere)
    .sort((first, second) => (first.user < second.user ? -1 : 1));
  const uploadTimes = new Map(stored.users.map(({ email, lastUploadAt }) => [email, lastUploadAt]));
  const page = users.slice(0, limit).map((listed) => ({
    ...listed,
    lastUploadAt: uploadTimes.get(listed.user) ?? null,
    note: notes.get(uidOfUser(listed.user)) ?? '',
  }));
  return { users: page, next: users.length > limit ? (page.at(-1)?.user ?? null) : null };
}

function describeUsers(
  stored: readonly StoredUser[],
  { accountsHost, signUp, allowedUids }: AccessRules,
  notedUids: readonly string[] = [],
): ListedUser[] {
  const allowed = new Set(allowedUids);
  const describe = (user: string, state: ListedUser['state'], storageBytes: number | null): ListedUser => {
    const isAllowed = allowed.has(uidOfUser(user));
    const admitted = isAdmitted({ signUp, isAllowed, isRetired: state === 'retired' });
    return { user, state, allowed: accountsHost === undefined ? null : isAllowed, admitted, storageBytes };
  };
  const storedUids = new Set(stored.map(({ email }) => uidOfUser(email)));
  const neverSyncedUids = [...new Set([...allowedUids, ...notedUids])].filter((uid) => !storedUids.has(uid));
  return [
    ...stored.map(({ email, retired, storageBytes }) => describe(email, retired ? 'retired' : 'active', storageBytes)),
    ...neverSyncedUids.map((uid) => describe(`${uid}@${accountsHost}`, 'never synced', 0)),
  ];
}
