/** Implements `picl-idp users list`, `allow` and `disallow`, which work on the data folder of a box. */

import { resolve } from 'node:path';
import { setAllowed } from '../../box/users/allow-list.ts';
import { type ListedUser, listAllUsers, readAccessRules, UNKNOWN_POLICY } from '../../box/users/sync-users.ts';
import type { Output } from '../../platform/terminal/output.ts';
import { alignedLines } from '../../platform/terminal/table-lines.ts';
import { formatSize } from '../../platform/text/format.ts';
import { withDbwriters } from '../dbwriter-target.ts';

interface BoxOptions {
  readonly data: string;
  readonly json: boolean;
}

export async function changeAccess(
  { uid, isAllowed }: { readonly uid: string; readonly isAllowed: boolean },
  options: BoxOptions,
  output: Output,
): Promise<void> {
  const { admitted, warning } = await setAllowed({
    folder: resolve(options.data),
    uid,
    isAllowed,
    withWriter: (call) => withDbwriters(options, call),
  });
  const outcome = isAllowed ? 'allowed' : 'disallowed';
  if (options.json) return output.log(JSON.stringify({ outcome, uid, admitted }));
  output.log(`${outcome} ${uid}`);
  if (warning !== undefined) output.error(warning);
}

export async function listUsers(options: BoxOptions, output: Output): Promise<void> {
  const rules = await readAccessRules(resolve(options.data));
  const users = await withDbwriters(options, (writer) => listAllUsers(writer, rules));
  if (rules.signUp === undefined) output.error(UNKNOWN_POLICY);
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
