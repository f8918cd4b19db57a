/** Says what recorded changes mean for each account. */

import { isDeepStrictEqual } from 'node:util';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import type { AccountRow } from '../../../storage/sql/schema.ts';
import type { AccountChange } from './change-record.ts';
import { readAccounts } from './data-position.ts';

const LINES_MAX = 20;
const WORDING = {
  created: 'was created',
  deleted: 'was deleted',
  address: 'has a new address',
  password: 'has a new password',
  other: 'has other changes, such as a second factor, a recovery key or a lock',
  signOut: 'has signed a device out',
};

/** The field names are part of `restore --json`. */
export interface ListedChange {
  readonly uid: string;
  readonly address: string;
  /** Set if the change replaces the address. */
  readonly earlierAddress?: string | undefined;
  /** The first that applies. */
  readonly kind: keyof typeof WORDING;
}

/** The recorded changes that the accounts of a restore lack. */
export interface AccountChanges {
  /** `none`: there is no record, or the accounts are up to date. */
  readonly outcome: 'applied' | 'skipped' | 'none';
  readonly changes: readonly ListedChange[];
}

export const NO_ACCOUNT_CHANGES: AccountChanges = { outcome: 'none', changes: [] };

/**
 * @param folder has the accounts that lack the changes
 * @param keepsSessions if not, a sign-out makes no difference
 */
export function listChanges(
  folder: string,
  changes: readonly AccountChange[],
  keepsSessions: boolean,
): readonly ListedChange[] {
  const accounts = readAccounts(folder, changes);
  return changes.flatMap(({ uid, account }) => {
    const earlier = accounts.get(uid);
    // An account that was both created and deleted has neither row.
    const address = (account ?? earlier)?.email;
    if (address === undefined) return [];
    const kind = kindOf(earlier, account);
    if (kind === 'signOut' && !keepsSessions) return [];
    return { uid, address, earlierAddress: kind === 'address' ? earlier?.email : undefined, kind };
  });
}

function kindOf(earlier: AccountRow | undefined, later: AccountRow | undefined): ListedChange['kind'] {
  if (earlier === undefined) return 'created';
  if (later === undefined) return 'deleted';
  if (earlier.email !== later.email) return 'address';
  if (earlier.generation !== later.generation) return 'password';
  return isDeepStrictEqual(earlier, later) ? 'signOut' : 'other';
}

export function formatChanges({ outcome, changes }: AccountChanges): readonly string[] {
  if (changes.length === 0) return [];
  const heading =
    outcome === 'applied'
      ? 'These recorded account changes are applied, and end the sessions of their accounts:'
      : 'These recorded account changes are SKIPPED. To apply them, run this command with --apply-changes before you start the server, which discards them:';
  const lines = changes.slice(0, LINES_MAX).map(({ address, earlierAddress, kind }) => {
    const text =
      earlierAddress === undefined ? `${address} ${WORDING[kind]}` : `${earlierAddress} ${WORDING[kind]}, ${address}`;
    return `  ${escapeForTerminal(text)}`;
  });
  const rest = changes.length - lines.length;
  return [heading, ...lines, ...(rest === 0 ? [] : [`  and ${rest} more, which --json lists`])];
}
