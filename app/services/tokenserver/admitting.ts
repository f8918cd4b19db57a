/** Gathers the facts that decide whether an authenticated user may sync, and rejects the user if not. */

import { dirname } from 'node:path';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import { decideAdmission } from '../../domain/assignments/admission.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { readAllowedUids } from './allowed-users.ts';
import { TokenRefused } from './token-errors.ts';

const NOT_ALLOWED = 'rejected a user who is not allowed';

/** An authenticated user is not on the allow list. */
export class UserNotAllowed extends TokenRefused {
  readonly uid: string;
  constructor(uid: string) {
    super('NEW_USERS_DISABLED', { reason: 'the user is not allowed' });
    this.uid = uid;
  }
}

/** @throws TokenRefused */
export type Admit = (user: { readonly email: string; readonly isRetired: boolean }) => Promise<void>;

/** @param allowListFile undefined if sign-up is open. It is read each time, so that changes need no restart. */
export function createAdmission(allowListFile: string | undefined, log: Log): Admit {
  const signUp = allowListFile === undefined ? 'open' : 'closed';
  const dataFolder = dirname(dirname(allowListFile ?? ''));
  const dataOption = `--data ${/^[\w./-]+$/.test(dataFolder) ? dataFolder : JSON.stringify(dataFolder)}`;
  return async ({ email, isRetired }) => {
    const uid = uidOfUser(email);
    const isAllowed = allowListFile !== undefined && (await isListed(allowListFile, uid));
    const admission = decideAdmission({ signUp, isAllowed, isRetired });
    if (admission === 'admitted') return;
    if (admission === 'retired') throw new TokenRefused('INVALID_GENERATION', { reason: 'the user is retired' });
    const advice = `to admit them, run: picl-idp users allow ${uid} ${dataOption}`;
    limitedLog(log, uid, NOT_ALLOWED).warn({ uid }, `${NOT_ALLOWED}; ${advice}`);
    throw new UserNotAllowed(uid);
  };
}

async function isListed(allowListFile: string, uid: string): Promise<boolean> {
  try {
    return (await readAllowedUids(allowListFile)).includes(uid);
  } catch (cause) {
    throw new TokenRefused('UNAVAILABLE', { cause });
  }
}
