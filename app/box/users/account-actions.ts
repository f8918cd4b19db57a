/** The operator's actions on a local account, and their results in words. `picl-idp accounts` and the admin page share them. */

import type { OperatorWriter } from '../../dbwriter-protocol/table.ts';
import { escapeForTerminal } from '../../platform/terminal/terminal-text.ts';
import { describeResetEffect } from './reset-effect.ts';

/** The dbwriter command of each action on an existing account. */
const COMMANDS = {
  verify: 'operatorVerify',
  'reset-link': 'operatorResetLink',
  'sign-out': 'operatorSignOut',
  lock: 'operatorLock',
  unlock: 'operatorUnlock',
  'remove-second-factor': 'operatorRemoveSecondFactor',
  delete: 'operatorDelete',
} as const;

export type AccountActionName = keyof typeof COMMANDS | 'invite';

const SUCCESSES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  verify: { changed: 'verified', unchanged: 'already verified' },
  'sign-out': { changed: 'signed out everywhere' },
  lock: { changed: 'locked and signed out everywhere', unchanged: 'already locked' },
  unlock: {
    changed: 'unlocked',
    unchanged: 'was not locked. A client that sent three wrong passwords must still wait 15 minutes',
  },
  'remove-second-factor': { changed: 'two-step authentication is off', unchanged: 'has no second factor' },
  reclaim: {
    changed: 'the password and all credentials are revoked. Give the owner a reset link; they then change the address',
  },
  delete: { changed: 'deleted' },
};

/** @param account an email address, or except for `invite` a uid */
export async function sendAccountAction(writer: OperatorWriter, name: AccountActionName, account: string) {
  return name === 'invite' ? writer.operatorInvite({ email: account }) : writer[COMMANDS[name]]({ account });
}

/** Says what a reset link would do to the account's Sync data. @returns undefined if it has none, or if that is unknown */
export async function readResetWarning(writer: OperatorWriter, account: string): Promise<string | undefined> {
  const shown = await writer.operatorShow({ account });
  if (shown.outcome !== 'found' || ['invited', 'damaged'].includes(shown.account.state)) return undefined;
  const { mailbox, recoveryKey } = shown.account;
  const effect = describeResetEffect(recoveryKey);
  if (mailbox === undefined) return effect;
  return `This account belongs to ${escapeForTerminal(mailbox)}, who has not changed its address yet. Give the link to nobody else. ${effect}`;
}

/** What the user does with the code of `change-email`. */
export function describeEmailCode(email: string): string {
  return `On their account page, they choose “Change email address”, then “I already have a code”, and enter ${email}, the code and their password.`;
}

/** Describes the account after an action whose outcome was `changed` or `unchanged`. */
export function describeSuccess(name: string, outcome: string): string {
  return SUCCESSES[name]?.[outcome] ?? outcome;
}

/**
 * @param refer names another action the way the operator finds it: as a command, or as a button
 * @returns undefined for a success
 */
export function describeFailure(
  { outcome, regions = [] }: { readonly outcome: string; readonly regions?: readonly string[] },
  refer: (name: 'list' | 'invite' | 'reset-link' | 'unlock') => string,
): string | undefined {
  const regionNames = escapeForTerminal(regions.join(', '));
  const failures: Readonly<Record<string, string>> = {
    'unknown-account': `no such account; see ${refer('list')}`,
    'email-taken': `already has an account; for a new password, use ${refer('reset-link')}`,
    locked: `the account is locked; use ${refer('unlock')} first`,
    contested: `signed up more than once, so the password may be an attacker's; use ${refer('invite')} instead`,
    'address-taken': 'the new address has another account',
    'not-active': `the change needs a verified account whose password works; use ${refer('reset-link')} first`,
    'not-supported': 'changing the email address is not supported on Cassandra',
    'not-enabled': 'account security is not enabled on this cluster; run `picl-idp cluster migrate ENV` first',
    unconfirmed: `applied, but not confirmed by ${regionNames}, where the account may still be usable; run the command again once replication has recovered`,
    unreachable: `may not be applied in any region, because there is no response from ${regionNames}; run the command again once the regions are connected`,
  };
  return failures[outcome];
}
