/** Implements `picl-idp users list`, `allow` and `disallow`, which work on the data folder of a box. */

import { join, resolve } from 'node:path';
import { ALLOWED_USERS_FILE, readAccountsHost } from '../../box/external-accounts-files.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { writeSecretFile } from '../../platform/secret-file.ts';
import { readAllowedUids, uidOfUser } from '../../services/tokenserver/allowed-users.ts';
import type { NodeWriter } from '../../storage/commands/table.ts';
import { lockForWriting } from '../../storage/sql/dialect/sqlite.ts';
import { formatSize } from '../accounts/list.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import type { Output } from '../options.ts';
import { alignedLines } from '../table-lines.ts';

/** Keeps the list below the 64 KiB that a secret may have. */
const ALLOWED_USERS_MAX = 1500;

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
  /** Null if it is unknown. */
  readonly storageBytes: number | null;
}

export async function setAllowed(
  { uid, isAllowed }: { readonly uid: string; readonly isAllowed: boolean },
  { data, json }: BoxOptions,
  output: Output,
): Promise<void> {
  const folder = resolve(data);
  if ((await readAccountsHost(folder)) === undefined)
    throw new Error(
      `no box has run with --accounts on ${folder}: pass the box's folder with --data, or use \`picl-idp accounts\` for local accounts`,
    );
  const file = join(folder, ALLOWED_USERS_FILE);
  const unlock = lockForWriting(join(folder, 'allowed-users'));
  try {
    const allowedUids = await readAllowedUids(file);
    if (!isAllowed && !allowedUids.includes(uid)) throw new Error(`${uid} is not on the list: see picl-idp users list`);
    const others = allowedUids.filter((allowedUid) => allowedUid !== uid);
    if (isAllowed && others.length >= ALLOWED_USERS_MAX)
      throw new Error(`the list has its maximum of ${ALLOWED_USERS_MAX} users; --sign-up open admits everyone`);
    await writeSecretFile(file, JSON.stringify({ uids: isAllowed ? [...others, uid] : others }), { replace: true });
  } finally {
    unlock();
  }
  const outcome = isAllowed ? 'allowed' : 'disallowed';
  output.log(json ? JSON.stringify({ outcome, uid }) : `${outcome} ${uid}`);
}

export async function listUsers(options: BoxOptions, output: Output): Promise<void> {
  const accountsHost = await readAccountsHost(options.data);
  const allowedUids = await readAllowedUids(resolve(options.data, ALLOWED_USERS_FILE));
  const users = (await withDbwriters(options, readStoredUsers)).map(
    ({ email, retired, storageBytes }): ListedUser => ({
      user: email,
      state: retired ? 'retired' : 'active',
      allowed: accountsHost === undefined ? null : allowedUids.includes(uidOfUser(email)),
      storageBytes,
    }),
  );
  const storedUids = new Set(users.map(({ user }) => uidOfUser(user)));
  for (const uid of allowedUids)
    if (accountsHost !== undefined && !storedUids.has(uid))
      users.push({ user: `${uid}@${accountsHost}`, state: 'never synced', allowed: true, storageBytes: 0 });
  if (options.json) return output.log(JSON.stringify({ users }));
  const rows = users.map(({ user, state, allowed, storageBytes }) => [
    user,
    state,
    allowed === null ? '-' : allowed ? 'yes' : 'no',
    storageBytes === null ? '-' : formatSize(storageBytes),
  ]);
  output.log(
    rows.length === 0 ? 'no users' : alignedLines([['user', 'state', 'allowed', 'storage'], ...rows]).join('\n'),
  );
}

async function readStoredUsers(writer: NodeWriter) {
  const { users } = await writer.listUsers({ service: SYNC_SERVICE });
  for (let page = users; page.length > 0; users.push(...page))
    ({ users: page } = await writer.listUsers({ service: SYNC_SERVICE, after: users.at(-1)?.email }));
  return users;
}
