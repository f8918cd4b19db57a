/** Implements `picl-idp users list`, `allow` and `disallow`, which work on the data folder of a box. */

import { statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ALLOW_LIST_LOCK, expectsAllowList, readSignUpPolicy, SIGN_UP_FILE } from '../../box/access-files.ts';
import { ALLOWED_USERS_FILE, readAccountsHost } from '../../box/external-accounts-files.ts';
import { thunderbirdUser, uidOfUser } from '../../domain/assignments/account-users.ts';
import { decideAdmission, type SignUpPolicy } from '../../domain/assignments/admission.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { writeSecretFile } from '../../platform/secret-file.ts';
import { readAllowedUids } from '../../services/tokenserver/allowed-users.ts';
import type { NodeWriter } from '../../storage/commands/table.ts';
import { lockForWriting } from '../../storage/sql/dialect/sqlite.ts';
import { formatSize } from '../accounts/list.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import type { Output } from '../options.ts';
import { alignedLines } from '../table-lines.ts';

/** Keeps the list below the 64 KiB that a secret may have. */
const ALLOWED_USERS_MAX = 1500;
const UNKNOWN_POLICY = `${SIGN_UP_FILE} is missing or damaged, so it is unknown whether the box runs with --sign-up open, which admits everyone. The next start records that`;

interface BoxOptions {
  readonly data: string;
  readonly json: boolean;
}

interface ListedUser {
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

/** What a command knows about an account. Undefined means unknown. */
interface KnownAccess {
  readonly signUp: SignUpPolicy | undefined;
  readonly isAllowed: boolean;
  readonly isRetired: boolean | undefined;
}

/** @returns null if the result depends on something unknown */
function isAdmitted({ signUp, isAllowed, isRetired }: KnownAccess): boolean | null {
  const atBest = decideAdmission({ signUp: signUp ?? 'open', isAllowed, isRetired: isRetired ?? false });
  const atWorst = decideAdmission({ signUp: signUp ?? 'closed', isAllowed, isRetired: isRetired ?? true });
  if (atWorst === 'admitted') return true;
  return atBest === 'admitted' ? null : false;
}

export async function setAllowed(
  { uid, isAllowed }: { readonly uid: string; readonly isAllowed: boolean },
  options: BoxOptions,
  output: Output,
): Promise<void> {
  const folder = resolve(options.data);
  const accountsHost = await readAccountsHost(folder);
  if (accountsHost === undefined)
    throw new Error(
      `no box has run with --accounts on ${folder}: pass the box's folder with --data, or use \`picl-idp accounts\` for local accounts`,
    );
  const signUp = await readSignUpPolicy(folder);
  await changeAllowList(folder, (allowedUids) => {
    const others = allowedUids.filter((allowedUid) => allowedUid !== uid);
    if (!isAllowed && others.length === allowedUids.length)
      throw new Error(`${uid} is not on the list: ${signUp === 'open' ? openAdvice(uid) : 'see picl-idp users list'}`);
    if (isAllowed && others.length >= ALLOWED_USERS_MAX)
      throw new Error(`the list has its maximum of ${ALLOWED_USERS_MAX} users; --sign-up open admits everyone`);
    return isAllowed ? [...others, uid] : others;
  });
  // The list can be changed while the box is stopped, but only a running box knows who is retired.
  const isRetired = await withDbwriters(options, (writer) => readIsRetired(writer, `${uid}@${accountsHost}`)).catch(
    () => undefined,
  );
  const access = { signUp, isAllowed, isRetired };
  const outcome = isAllowed ? 'allowed' : 'disallowed';
  if (options.json) return output.log(JSON.stringify({ outcome, uid, admitted: isAdmitted(access) }));
  output.log(`${outcome} ${uid}`);
  if (isAdmitted(access) !== isAllowed) output.error(explainAccess(uid, access));
}

/** Explains why a change of the list may not have the effect that its name suggests. */
function explainAccess(uid: string, { signUp, isAllowed, isRetired }: KnownAccess): string {
  if (!isAllowed) return signUp === 'open' ? `The user can still sync: ${openAdvice(uid)}` : `${UNKNOWN_POLICY}.`;
  return isRetired === true
    ? 'The user still cannot sync, because they are retired, which is permanent.'
    : 'The user can sync unless they are retired. The box did not respond, so that was not checked.';
}

function openAdvice(uid: string): string {
  return `--sign-up open admits everyone. Restart the box without it, or reject the user permanently with: picl-idp users retire ${uid}`;
}

async function changeAllowList(
  folder: string,
  change: (allowedUids: readonly string[]) => readonly string[],
): Promise<void> {
  const file = join(folder, ALLOWED_USERS_FILE);
  const unlock = lockForWriting(join(folder, ALLOW_LIST_LOCK));
  try {
    // Replacing a missing or empty file loses nothing.
    const hasContent = (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0;
    const uids = change(hasContent ? await readAllowedUids(file) : []);
    await writeSecretFile(file, JSON.stringify({ uids }), { replace: true });
  } finally {
    unlock();
  }
}

async function readIsRetired(writer: NodeWriter, firefoxUser: string): Promise<boolean> {
  for (const email of [firefoxUser, thunderbirdUser(firefoxUser)]) {
    const user = await writer.showUser({ service: SYNC_SERVICE, email });
    if (user.outcome === 'known') return user.retired;
  }
  return false;
}

export async function listUsers(options: BoxOptions, output: Output): Promise<void> {
  const folder = resolve(options.data);
  const accountsHost = await readAccountsHost(folder);
  const hasList = accountsHost !== undefined && expectsAllowList(folder);
  const allowedUids = hasList ? await readAllowedUids(join(folder, ALLOWED_USERS_FILE)) : [];
  // With local accounts, the sign-up policy applies when an account is created, and every account may sync.
  const signUp = accountsHost === undefined ? 'open' : await readSignUpPolicy(folder);
  const describe = (user: string, state: ListedUser['state'], storageBytes: number | null): ListedUser => {
    const isAllowed = allowedUids.includes(uidOfUser(user));
    const admitted = isAdmitted({ signUp, isAllowed, isRetired: state === 'retired' });
    return { user, state, allowed: accountsHost === undefined ? null : isAllowed, admitted, storageBytes };
  };
  const users = (await withDbwriters(options, readStoredUsers)).map(({ email, retired, storageBytes }) =>
    describe(email, retired ? 'retired' : 'active', storageBytes),
  );
  const storedUids = new Set(users.map(({ user }) => uidOfUser(user)));
  for (const uid of allowedUids)
    if (!storedUids.has(uid)) users.push(describe(`${uid}@${accountsHost}`, 'never synced', 0));
  if (signUp === undefined) output.error(`${UNKNOWN_POLICY}.`);
  if (options.json) return output.log(JSON.stringify({ users }));
  output.log(users.length === 0 ? 'no users' : formatTable(users));
}

function formatTable(users: readonly ListedUser[]): string {
  const formatFlag = (flag: boolean | null) => (flag === null ? '-' : flag ? 'yes' : 'no');
  const rows = users.map(({ user, state, allowed, admitted, storageBytes }) => [
    user,
    state,
    formatFlag(allowed),
    storageBytes === null ? '-' : formatSize(storageBytes),
    formatFlag(admitted),
  ]);
  return alignedLines([['user', 'state', 'allowed', 'storage', 'admitted'], ...rows]).join('\n');
}

async function readStoredUsers(writer: NodeWriter) {
  const { users } = await writer.listUsers({ service: SYNC_SERVICE });
  for (let page = users; page.length > 0; users.push(...page))
    ({ users: page } = await writer.listUsers({ service: SYNC_SERVICE, after: users.at(-1)?.email }));
  return users;
}
