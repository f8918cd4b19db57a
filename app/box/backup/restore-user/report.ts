/** What `picl-idp restore --user` prints. */

import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../../platform/firefox/password-advice.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import type { RevertedAddress } from '../restore/people.ts';
import { describeTurnedOff, formatLines, formatRevertedAddresses } from '../restore/plan-report.ts';
import { type BackupDescription, describeReplaced, formatDryRun } from '../restore/restore-report.ts';
import type { AccountCase } from './user-case.ts';

export interface StoragePlan {
  readonly application: 'Firefox' | 'Thunderbird';
  readonly replacesData: boolean;
  readonly newerPasswords: 'none' | 'kept' | 'discarded';
  /** Whether the present storage may have passwords that the restored keys would not decrypt. */
  readonly hasOtherKeys: boolean;
  readonly typesStayOff: readonly string[];
  readonly history: 'none' | 'kept' | 'lost';
}

/** These are fields of `restore --user --json`. */
export interface OneUserPlan {
  /** The address with which the user signs in afterwards, or the uid of an external account. */
  readonly user: string;
  readonly uid: string;
  readonly account: AccountCase;
  readonly revertedAddresses: readonly RevertedAddress[];
  readonly storages: readonly StoragePlan[];
}

export interface OneUserResult extends OneUserPlan, BackupDescription {
  readonly warnings: readonly string[];
  readonly dryRun: boolean;
  /** The folders that hold the replaced files. */
  readonly replaced: readonly string[];
}

const ACCOUNT_TEXTS: Readonly<Record<AccountCase, string>> = {
  kept: 'The account stays as it is, with its password and sessions.',
  deleted: 'The account comes from the backup, because it was deleted since.',
  reset:
    'The account goes back, because a password reset has replaced its Sync key. The present password stops working.',
  damaged: 'The account goes back, because it is damaged.',
};

const PASSWORD_TEXTS: Readonly<Record<StoragePlan['newerPasswords'], string | undefined>> = {
  none: undefined,
  kept: 'newer saved passwords stay',
  discarded: 'newer saved passwords are LOST, and deleted ones come back',
};

const HISTORY_TEXTS: Readonly<Record<StoragePlan['history'], string | undefined>> = {
  none: undefined,
  kept: 'present password history stays',
  lost: 'present password history is LOST',
};

export function formatUserPlan({ user, account, revertedAddresses, storages }: OneUserPlan): string {
  return formatLines([
    `Only ${user} is restored.`,
    ACCOUNT_TEXTS[account],
    ...formatRevertedAddresses(revertedAddresses),
    ...(storages.length === 0 ? ['The backup has no Sync data of this user.'] : storages.map(describeStorage)),
  ]);
}

function describeStorage(storage: StoragePlan): string {
  const { application, replacesData, newerPasswords, hasOtherKeys, typesStayOff, history } = storage;
  const parts = [
    `${application}'s Sync data comes from the backup${replacesData ? ', and replaces the present data' : ''}`,
    PASSWORD_TEXTS[newerPasswords],
    hasOtherKeys && 'passwords that were saved under later Sync keys are LOST, unless a device has them',
    typesStayOff.length > 0 && describeTurnedOff(typesStayOff),
    HISTORY_TEXTS[history],
  ];
  return `${parts.filter(Boolean).join('; ')}.`;
}

export function accountWarnings({ user, account, revertedAddresses }: OneUserPlan): readonly string[] {
  if (account === 'kept') return [];
  const security =
    account === 'reset'
      ? 'Their present two-step authentication and account lock stay.'
      : 'Two-step authentication and an account lock may have gone back too.';
  return [
    `Warning: ${user} is signed out on every device, and must sign in with the password or the recovery key of the backup's time. If either has leaked, they must replace it again. ${security}`,
    ...revertedAddresses.map(
      ({ present }) =>
        `Their email still goes to the present mailbox. They can change the address to ${present} again.`,
    ),
  ];
}

export function formatUserReport(result: OneUserResult): readonly string[] {
  const { user, madeAt, account, storages, warnings, replaced } = result;
  if (result.dryRun) return formatDryRun(warnings).map(escapeForTerminal);
  const restored = [account !== 'kept' && 'the account', storages.length > 0 && 'the Sync data'].filter(Boolean);
  return [
    ...warnings,
    ...(storages.length === 0 ? [] : [PASSWORD_ADVICE_FOR_OPERATORS]),
    ...replaced.map(describeReplaced),
    `${user} has ${restored.join(' and ')} of ${madeAt}. No other user was changed.`,
  ].map(escapeForTerminal);
}
