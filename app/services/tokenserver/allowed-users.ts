/** The list of users whom a token server admits if another service has their accounts. */

import { dirname } from 'node:path';
import * as z from 'zod';
import type { Log } from '../../platform/log.ts';
import { readJsonSecret } from '../../platform/secrets.ts';
import { TokenRefused } from './token-errors.ts';

const allowedUsersSchema = z.strictObject({ uids: z.array(z.string()) });

/** A missing file is an empty list. @throws SecretUnavailable */
export function readAllowedUids(file: string): Promise<readonly string[]> {
  return readJsonSecret(`file:${file}`, allowedUsersSchema).then(
    ({ uids }) => uids,
    (error: Error) =>
      (error.cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT' ? [] : Promise.reject(error),
  );
}

/** Returns the account's uid from a user name such as `UID@HOST` or `UID:thunderbird@HOST`. */
export function uidOfUser(user: string): string {
  return user.replace(/[:@].*/, '');
}

/**
 * Creates the check of an authenticated user. It reads the list each time, so that changes need no restart.
 * @returns undefined if there is no list, and all users are admitted
 */
export function createAdmission(file: string | undefined, log: Log): ((user: string) => Promise<void>) | undefined {
  if (file === undefined) return undefined;
  const dataFolder = dirname(dirname(file));
  const dataOption = `--data ${/^[\w./-]+$/.test(dataFolder) ? dataFolder : JSON.stringify(dataFolder)}`;
  return async (user) => {
    const uid = uidOfUser(user);
    const allowedUids = await readAllowedUids(file).catch((cause: unknown) => {
      throw new TokenRefused('UNAVAILABLE', { cause });
    });
    if (allowedUids.includes(uid)) return;
    log.warn(
      { uid },
      `rejected a user who is not allowed; to admit them, run: picl-idp users allow ${uid} ${dataOption}`,
    );
    throw new TokenRefused('NEW_USERS_DISABLED', { reason: 'the user is not allowed' });
  };
}
