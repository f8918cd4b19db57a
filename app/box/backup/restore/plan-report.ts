/** Groups the users of a restore's plan by what happens to them, and words the plan. */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { isThunderbirdUser } from '../../../domain/assignments/account-users.ts';
import { ownerOf } from '../../../domain/assignments/token-payload.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { immutableUri } from '../contents/databases.ts';
import { hasLog } from '../contents/inspect-database.ts';
import type { PresentRecords } from './present-records.ts';
import { countOf, type PasswordChoice } from './saved-passwords.ts';
import type { UserPlan } from './user-plan.ts';

/** For each group. This also keeps `--json` within the 24,000 characters that SSM returns from a box on AWS. */
const NAMES_MAX = 10;

interface Wording {
  readonly source: 'backup' | 'copy';
  readonly passwords: PasswordChoice;
  /** What stays of a storage that is not restored. */
  readonly stays: string;
}

interface Group {
  readonly has: (user: UserPlan) => boolean;
  readonly text: string | ((wording: Wording) => string);
}

const NEWER_PASSWORDS_TEXTS: Readonly<Record<PasswordChoice, string>> = {
  keep: 'Newer saved passwords stay',
  discard: 'Newer saved passwords are LOST, and deleted ones come back',
  ask: 'Newer saved passwords stay if you keep them, and are otherwise LOST',
};

/** The keys are part of `restore --json`. */
const GROUPS = {
  restored: {
    has: ({ storage }) => storage === 'restored',
    text: ({ source }) => `Sync data comes from the ${source}`,
  },
  deletedData: {
    has: ({ storage }) => storage === 'deletedData',
    text: ({ stays, source }) =>
      `${stays}, because the user chose "Delete synced data" or deleted the account after the ${source}`,
  },
  emptyAtUpgrade: {
    has: ({ storage }) => storage === 'emptyAtUpgrade',
    text: 'Sync data stays empty, because version 0.8.0 or earlier did not record whether the user deleted it or a device wiped it',
  },
  joinedLater: {
    has: ({ storage }) => storage === 'joinedLater',
    text: ({ stays }) => `${stays}, because the backup has none`,
  },
  unfinishedInBackup: {
    has: ({ storage }) => storage === 'unfinishedInBackup',
    text: ({ stays }) => `${stays}, because the backup caught the first sync unfinished`,
  },
  unassigned: {
    has: ({ storage }) => storage === 'unassigned',
    text: 'Sync data is LOST, because no account uses it after the restore',
  },
  newerPasswords: {
    has: ({ passwords }) => passwords.records > 0,
    text: ({ passwords }) => NEWER_PASSWORDS_TEXTS[passwords],
  },
  otherKeys: {
    has: ({ passwords }) => passwords.hasOtherKeys,
    text: "Newer saved passwords are LOST, because the backup's Sync keys do not decrypt them",
  },
  passwordSyncOn: {
    has: ({ resumesPasswordSync }) => resumesPasswordSync,
    text: "Sync of passwords is turned on again, with the backup's passwords, so deleted ones may come back",
  },
  historyKept: { has: ({ history }) => history === 'kept', text: 'Present password history stays' },
  historyLost: { has: ({ history }) => history === 'lost', text: 'Present password history is LOST' },
} as const satisfies Record<string, Group>;

type GroupName = keyof typeof GROUPS;

const PRESENT_TEXTS: Readonly<Record<PresentRecords['state'], string | undefined>> = {
  intact: undefined,
  missing: `The folder has no ${RECORDS_FILE}. No password history is restored.`,
  salvaged: `The present ${RECORDS_FILE} is damaged. Only its saved passwords can stay; its other data and any password history are LOST.`,
  damaged: `The present ${RECORDS_FILE} is unreadable or damaged. All of it is LOST, including newer saved passwords and any password history. Data that users have deleted since comes back.`,
  'too-new': `A newer release has changed the present ${RECORDS_FILE}. All of it is LOST, including any password history.`,
  'other-server': `The present ${RECORDS_FILE} is another server's. All of it is LOST, including any password history.`,
};

/** The field `plan` of `restore --json`. */
export interface PlanSummary {
  readonly present: PresentRecords['state'];
  /** Whether the data folder lists the backup, and so is at least as new. */
  readonly isFolderNewer: boolean;
  readonly passwords: PasswordChoice;
  /** Only the groups that have users. */
  readonly groups: Partial<Record<GroupName, { readonly count: number; readonly users: readonly string[] }>>;
}

interface SummaryOptions extends Omit<PlanSummary, 'groups'> {
  /** The folders whose accounts can name a user, the preferred one first. */
  readonly accountFolders: readonly string[];
  readonly namesAll: boolean;
}

export async function summarizePlan(users: readonly UserPlan[], options: SummaryOptions): Promise<PlanSummary> {
  const { accountFolders, namesAll, ...summary } = options;
  const names = await Promise.all(accountFolders.map(readNames));
  const nameOf = ({ uid }: UserPlan) => names.find((known) => known.has(uid))?.get(uid) ?? `Sync uid ${uid}`;
  const groups: PlanSummary['groups'] = {};
  for (const name of Object.keys(GROUPS) as GroupName[]) {
    const members = users.filter(GROUPS[name].has);
    const named = namesAll ? members : members.slice(0, NAMES_MAX);
    if (members.length > 0) groups[name] = { count: members.length, users: named.map(nameOf) };
  }
  return { ...summary, groups };
}

/** Maps Sync uids to email addresses, or to the uids of external and deleted accounts. */
async function readNames(folder: string): Promise<ReadonlyMap<number, string>> {
  const file = join(folder, ACCOUNTS_FILE);
  const names = new Map<number, string>();
  try {
    const readsLog = hasLog(file) && (await findLostLog(file)) === undefined;
    using database = new DatabaseSync(readsLog ? file : immutableUri(file), { readOnly: true });
    const select = database.prepare(`SELECT users.uid, users.email AS user, accounts.email FROM users
      LEFT JOIN accounts ON accounts.uid = substr(users.email, 1, 32) AND accounts.deadAt IS NULL`);
    for (const { uid, user, email } of select.iterate()) {
      const suffix = isThunderbirdUser(String(user)) ? ' (Thunderbird)' : '';
      names.set(Number(uid), email === null ? ownerOf(String(user)) : `${email}${suffix}`);
    }
  } catch {
    // The accounts may be missing, damaged or in MySQL. That must not prevent a restore.
  }
  return names;
}

/** @param plan undefined if the restore changes no Sync data */
export function formatPlan(accounts: 'kept' | 'restored', plan: PlanSummary | undefined): string {
  const lines = [
    accounts === 'kept'
      ? 'The present accounts stay.'
      : 'The accounts come from the backup. Later changes to them are LOST, and all sessions end.',
    ...(plan === undefined ? ['The backup has no Sync data.'] : formatGroups(plan, 'backup')),
  ];
  return formatLines(lines);
}

export function formatCopyPlan(plan: PlanSummary, isHistoryGone: boolean): string {
  const history = isHistoryGone
    ? ["The copy's password history is erased, and no present one can take its place."]
    : [];
  return formatLines([...formatGroups(plan, 'copy'), ...history]);
}

function formatLines(lines: readonly string[]): string {
  return escapeForTerminal(['Plan:', ...lines.map((line) => `  ${line}`)].join('\n'));
}

function formatGroups(
  { present, isFolderNewer, passwords, groups }: PlanSummary,
  source: Wording['source'],
): readonly string[] {
  const lines = [PRESENT_TEXTS[present]].filter((line) => line !== undefined);
  if (!isFolderNewer && (present === 'intact' || present === 'salvaged'))
    lines.push(
      `The ${source} may be newer than the data folder. Present Sync data and saved passwords are LOST, unless named below.`,
    );
  const stays = present === 'salvaged' ? 'Only the present saved passwords stay' : 'Present Sync data stays';
  for (const [name, { count, users }] of Object.entries(groups)) {
    const { text } = GROUPS[name as GroupName];
    const more = count > NAMES_MAX ? `, and ${count - NAMES_MAX} more` : '';
    lines.push(`${typeof text === 'string' ? text : text({ source, passwords, stays })} (${countOf(count, 'user')}):`);
    lines.push(`  ${users.slice(0, NAMES_MAX).join(', ')}${more}`);
  }
  const isShortened = Object.values(groups).some(({ count }) => count > NAMES_MAX);
  return isShortened ? [...lines, 'To list all users, run this command with --dry-run --json.'] : lines;
}
