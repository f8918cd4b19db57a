/** Reads the allow list: the accounts that a token server admits if another service has their accounts. */

import * as z from 'zod';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import { readJsonSecret, SecretUnavailable } from '../../platform/settings/secrets.ts';

export const EMPTY_ALLOW_LIST = { uids: [] };
const ALLOW_LIST_FIX = `Copy the allow list back, or run \`picl-idp restore BACKUP\`. To begin a new list, write ${JSON.stringify(EMPTY_ALLOW_LIST)} into the file, and then run \`picl-idp users allow UID\``;

/** A hand-edited entry may be in any spelling that `picl-idp users allow` accepts. */
export const allowListSchema = z.strictObject({
  uids: z.array(z.string().transform((entry) => uidOfUser(entry.trim().toLowerCase()))),
});

/** @throws SecretUnavailable that names the fix. A missing file is an error too, because the list may have been lost. */
export async function readAllowedUids(file: string): Promise<readonly string[]> {
  try {
    return [...new Set((await readJsonSecret(`file:${file}`, allowListSchema)).uids)];
  } catch (error) {
    const { message, cause } = error as Error;
    throw new SecretUnavailable(`${message}. ${ALLOW_LIST_FIX}`, { cause });
  }
}
