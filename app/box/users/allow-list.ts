/** Allows and disallows the users of external accounts. `picl-idp users` and the admin page share this. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { thunderbirdUser } from '../../domain/assignments/account-users.ts';
import type { SignUpPolicy } from '../../domain/assignments/admission.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readAllowedUids } from '../../services/tokenserver/allowed-users.ts';
import { withFileLock } from '../data-folder/file-lock.ts';
import { ALLOW_LIST_LOCK, readSignUpPolicy } from '../external-accounts/access-files.ts';
import { ALLOWED_USERS_FILE, readAccountsHost } from '../external-accounts/external-accounts-files.ts';
import { isAdmitted, type KnownAccess, UNKNOWN_POLICY } from './sync-users.ts';

/** Keeps the list below the 64 KiB that a secret may have. */
const ALLOWED_USERS_MAX = 1500;

/** The change was not made, for a reason that the message gives the operator. */
export class AllowListUnchanged extends Error {
  override readonly name = 'AllowListUnchanged';
}

interface AllowRequest {
  /** The data folder. */
  readonly folder: string;
  readonly uid: string;
  readonly isAllowed: boolean;
  /** Runs a call on the box's dbwriter. It may reject, because the list can be changed while the box is stopped. */
  readonly withWriter: (call: (writer: NodeWriter) => Promise<boolean>) => Promise<boolean>;
}

interface AllowResult {
  /** Whether the user may sync now. Null if it is unknown. */
  readonly admitted: boolean | null;
  /** Why the change may not have the effect that its name suggests. */
  readonly warning: string | undefined;
}

/** @throws AllowListUnchanged */
export async function setAllowed({ folder, uid, isAllowed, withWriter }: AllowRequest): Promise<AllowResult> {
  const accountsHost = await readAccountsHost(folder);
  if (accountsHost === undefined)
    throw new AllowListUnchanged(
      `no box has run with --accounts on ${folder}: pass the box's folder with --data, or use \`picl-idp accounts\` for local accounts`,
    );
  const signUp = await readSignUpPolicy(folder);
  await changeAllowList(folder, (allowedUids) => changedList(allowedUids, { uid, isAllowed, signUp }));
  const isRetired = await withWriter((writer) => readIsRetired(writer, `${uid}@${accountsHost}`)).catch(
    () => undefined,
  );
  const access = { signUp, isAllowed, isRetired };
  const admitted = isAdmitted(access);
  return { admitted, warning: admitted === isAllowed ? undefined : explainAccess(uid, access) };
}

function changedList(
  allowedUids: readonly string[],
  { uid, isAllowed, signUp }: { uid: string; isAllowed: boolean; signUp: SignUpPolicy | undefined },
): readonly string[] {
  const others = allowedUids.filter((allowedUid) => allowedUid !== uid);
  if (!isAllowed && others.length === allowedUids.length)
    throw new AllowListUnchanged(
      `${uid} is not on the list: ${signUp === 'open' ? openAdvice(uid) : 'see picl-idp users list'}`,
    );
  if (isAllowed && others.length >= ALLOWED_USERS_MAX)
    throw new AllowListUnchanged(
      `the list has its maximum of ${ALLOWED_USERS_MAX} users; --sign-up open admits everyone`,
    );
  return isAllowed ? [...others, uid] : others;
}

function explainAccess(uid: string, { signUp, isAllowed, isRetired }: KnownAccess): string {
  if (!isAllowed) return signUp === 'open' ? `The user can still sync: ${openAdvice(uid)}` : UNKNOWN_POLICY;
  return isRetired === true
    ? 'The user still cannot sync, because they are retired, which is permanent.'
    : 'The user can sync unless they are retired. The box did not respond, so that was not checked.';
}

function openAdvice(uid: string): string {
  return `--sign-up open admits everyone. Restart the box without it, or reject the user permanently with: picl-idp users retire ${uid}`;
}

function changeAllowList(folder: string, change: (allowedUids: readonly string[]) => readonly string[]): Promise<void> {
  const file = join(folder, ALLOWED_USERS_FILE);
  return withFileLock(join(folder, ALLOW_LIST_LOCK), async () => {
    // Replacing a missing or empty file loses nothing.
    const hasContent = (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0;
    const uids = change(hasContent ? await readAllowedUids(file) : []);
    await writeSecretFile(file, JSON.stringify({ uids }), { replace: true });
  });
}

async function readIsRetired(writer: NodeWriter, firefoxUser: string): Promise<boolean> {
  for (const email of [firefoxUser, thunderbirdUser(firefoxUser)]) {
    const user = await writer.showUser({ service: SYNC_SERVICE, email });
    if (user.outcome === 'known') return user.retired;
  }
  return false;
}
