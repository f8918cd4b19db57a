/** The files that say who may sync on a box (the single-host deployment) with external accounts. */

import { join } from 'node:path';
import * as z from 'zod';
import type { SignUpPolicy } from '../../domain/assignments/admission.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import { EMPTY_ALLOW_LIST, readAllowedUids } from '../../services/tokenserver/allowed-users.ts';
import { correctMode, isPresent } from '../data-folder/folder-secrets.ts';
import { ALLOWED_USERS_FILE } from './external-accounts-files.ts';

/** The policy of the last start, for the `users` commands. */
export const SIGN_UP_FILE = 'sign-up.json';
/** The commands that change the allow list lock this name. */
export const ALLOW_LIST_LOCK = 'allowed-users';

const signUpSchema = z.object({ signUp: z.enum(['open', 'closed']) });

/** Whether the folder has had an allow list. Before 0.6.0, only the first `users allow` created one. */
export function expectsAllowList(folder: string): boolean {
  return [ALLOWED_USERS_FILE, SIGN_UP_FILE].some((name) => isPresent(join(folder, name)));
}

/**
 * Creates the allow list at the first start, checks it at later ones, and records the policy.
 * @throws SecretUnavailable if the policy needs the list, and it is lost or damaged
 */
export async function openAccessFiles(folder: string, signUp: SignUpPolicy): Promise<void> {
  const listFile = join(folder, ALLOWED_USERS_FILE);
  // In an older folder, the commands' lock file suggests a lost list. That matters only if the list is needed.
  const hasUsedCommands = signUp === 'closed' && isPresent(join(folder, `${ALLOW_LIST_LOCK}.writer`));
  if (expectsAllowList(folder) || hasUsedCommands) await correctMode(listFile);
  else await writeSecretFile(listFile, JSON.stringify(EMPTY_ALLOW_LIST), { replace: false });
  if (signUp === 'closed') await readAllowedUids(listFile);
  if ((await readSignUpPolicy(folder)) !== signUp)
    await writeSecretFile(join(folder, SIGN_UP_FILE), JSON.stringify({ signUp }), { replace: true });
}

/** @returns undefined if the record is missing or damaged. The next start writes it again. */
export function readSignUpPolicy(folder: string): Promise<SignUpPolicy | undefined> {
  return readJsonSecret(`file:${join(folder, SIGN_UP_FILE)}`, signUpSchema).then(
    ({ signUp }) => signUp,
    () => undefined,
  );
}

export async function hasAllowedUsers(folder: string): Promise<boolean> {
  // A server that needs the list has already checked it.
  const uids = await readAllowedUids(join(folder, ALLOWED_USERS_FILE)).catch(() => []);
  return uids.length > 0;
}
