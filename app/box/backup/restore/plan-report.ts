/** Groups the people of a restore's plan by what happens to them, and words the plan. */

import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { RECORDS_FILE } from '../../data-folder/layout.ts';
import { type AccountChanges, formatChanges } from '../changes/change-list.ts';
import type { Person, RevertedAddress, Verdict } from './people.ts';
import type { PresentRecords } from './present-records.ts';
import { countOf, type PasswordChoice } from './saved-passwords.ts';

/** For each group. This also keeps `--json` within the 24,000 characters that SSM returns from a box on AWS. */
const NAMES_MAX = 10;

interface Wording {
  readonly source: 'backup' | 'copy';
  readonly passwords: PasswordChoice;
  /** What stays of a storage that is not restored. */
  readonly stays: string;
}

/** Each person is printed under one of these headings. The keys, except `empty`, are groups of `restore --json`. */
const VERDICT_TEXTS: Readonly<Record<Verdict, (wording: Wording) => string>> = {
  restored: ({ source }) => `Sync data comes from the ${source}`,
  earlierPassword: ({ source }) =>
    `NOT restored, because the ${source}'s data is locked by an earlier password, which was reset`,
  deletedAccount: ({ source }) => `NOT restored, because the account was deleted after the ${source}`,
  deletedData: ({ source }) =>
    `NOT restored, because the user chose "Delete synced data" or deleted the account after the ${source}`,
  emptyAtUpgrade: () =>
    'NOT restored: Sync data stays empty, because version 0.8.0 or earlier did not record whether the user deleted it or a device wiped it',
  newStorage: ({ source }) => `NOT restored, because the user's storage was replaced after the ${source}`,
  joinedLater: ({ stays, source }) => `${stays}, because the ${source} has none`,
  unfinishedInBackup: ({ stays }) => `${stays}, because the backup caught the first sync unfinished`,
  unassigned: () => 'Sync data is LOST, because no account uses it after the restore',
  empty: () => 'No Sync data',
};
/** The verdicts of people whose data in the backup only `restore --user` brings back. */
export const NOT_RESTORED = [
  'earlierPassword',
  'deletedAccount',
  'deletedData',
  'emptyAtUpgrade',
  'newStorage',
] as const;

const NEWER_PASSWORDS_TEXTS: Readonly<Record<PasswordChoice, string>> = {
  keep: 'newer saved passwords stay',
  discard: 'newer saved passwords are LOST, and deleted ones come back',
};

interface Detail {
  readonly has: (person: Person) => boolean;
  readonly text: (wording: Wording, person: Person) => string;
}

/** These are printed after a person's name. The keys are groups of `restore --json` too. */
const DETAILS = {
  presentStays: {
    has: ({ verdict, presentData }) => NOT_RESTORED.some((name) => name === verdict) && presentData === 'stays',
    text: ({ stays }) => stays.charAt(0).toLowerCase() + stays.slice(1),
  },
  presentLost: {
    has: ({ verdict, presentData }) => verdict !== 'unassigned' && verdict !== 'empty' && presentData === 'lost',
    text: () => 'present Sync data is LOST',
  },
  newerPasswords: {
    has: ({ current }) => (current?.passwords.records ?? 0) > 0,
    text: ({ passwords }) => NEWER_PASSWORDS_TEXTS[passwords],
  },
  otherKeys: {
    has: ({ current }) => current?.passwords.hasOtherKeys === true,
    text: ({ source }) => `newer saved passwords are LOST, because the ${source}'s Sync keys do not decrypt them`,
  },
  typesStayOff: {
    has: ({ current }) => (current?.types.turnedOff.length ?? 0) > 0,
    text: (_, { current }) => describeTurnedOff(current?.types.turnedOff ?? []),
  },
  historyKept: { has: ({ current }) => current?.history === 'kept', text: () => 'present password history stays' },
  historyLost: {
    has: ({ losesHistory }) => losesHistory,
    text: (_, { current }) =>
      current?.history === 'kept'
        ? 'the password history of another storage is LOST'
        : 'present password history is LOST',
  },
} as const satisfies Record<string, Detail>;

export function describeTurnedOff(types: readonly string[]): string {
  return `data types that the user has turned off stay off and are NOT restored (${types.slice(0, NAMES_MAX).join(', ')})`;
}

type GroupName = Exclude<Verdict, 'empty'> | keyof typeof DETAILS;

const PRESENT_TEXTS: Readonly<Record<PresentRecords['state'], string | undefined>> = {
  intact: undefined,
  missing: `The folder has no ${RECORDS_FILE}. No password history is restored.`,
  salvaged: `The present ${RECORDS_FILE} is damaged. Only its saved passwords can stay; its other data and any password history are LOST.`,
  damaged: `The present ${RECORDS_FILE} is unreadable or damaged. All of it is LOST, including newer saved passwords and any password history. Data that users have deleted since comes back.`,
  'too-new': `A newer release has changed the present ${RECORDS_FILE}. All of it is LOST, including any password history.`,
  'other-server': `The present ${RECORDS_FILE} is another server's. All of it is LOST, including any password history.`,
};

export type AccountsStore = 'sqlite' | 'mysql' | 'external';

/** What `restore --user` does about a password reset or a deleted account. */
const ACCOUNT_RECOVERY_TEXTS: Readonly<Record<AccountsStore, string>> = {
  sqlite: 'That takes the account back too, so the user needs the password or the recovery key of that time.',
  mysql: "First return that account in the MySQL database to the backup's time, because no restore changes it.",
  external: 'Locked data stays locked, because no restore undoes a password reset at the accounts service.',
};

export interface Plan {
  readonly present: PresentRecords['state'];
  /** Whether the data folder lists the backup, and so is at least as new. */
  readonly isFolderNewer: boolean;
  readonly passwords: PasswordChoice;
  readonly people: readonly Person[];
}

/** The field `plan` of `restore --json`. */
export interface PlanSummary extends Omit<Plan, 'people'> {
  /** Only the groups that have users. */
  readonly groups: Partial<Record<GroupName, { readonly count: number; readonly users: readonly string[] }>>;
}

export function summarizePlan({ people, ...summary }: Plan, { namesAll }: { readonly namesAll: boolean }): PlanSummary {
  const detailGroups = Object.entries(DETAILS).map(([name, { has }]) => [name, people.filter(has)] as const);
  const groups = [...groupByVerdict(people), ...detailGroups]
    .filter(([name, members]) => name !== 'empty' && members.length > 0)
    .map(([name, members]) => [
      name,
      { count: members.length, users: namesOf(namesAll ? members : members.slice(0, NAMES_MAX)) },
    ]);
  return { ...summary, groups: Object.fromEntries(groups) };
}

function groupByVerdict(people: readonly Person[]): readonly (readonly [Verdict, readonly Person[]])[] {
  const verdicts = Object.keys(VERDICT_TEXTS) as Verdict[];
  return verdicts.map((verdict) => [verdict, people.filter((person) => person.verdict === verdict)]);
}

function namesOf(people: readonly Person[]): readonly string[] {
  return people.map(({ name }) => name);
}

interface AccountsPlan {
  readonly accounts: 'kept' | 'restored';
  readonly accountChanges: AccountChanges;
  readonly revertedAddresses: readonly RevertedAddress[];
  readonly store: AccountsStore;
}

/** @param plan undefined if the restore changes no Sync data */
function describeAccounts({ accounts, accountChanges }: AccountsPlan): string {
  if (accounts === 'kept') return 'The present accounts stay.';
  return accountChanges.outcome === 'applied'
    ? 'The accounts come from the backup and the changes that were recorded since. All sessions end.'
    : 'The accounts come from the backup. Later changes to them are LOST, and all sessions end. A changed email address goes back too, so its old mailbox can reset the password.';
}

export function formatPlan(accountsPlan: AccountsPlan, plan: Plan | undefined): string {
  const { accountChanges, revertedAddresses, store } = accountsPlan;
  const lines = [
    describeAccounts(accountsPlan),
    ...formatChanges(accountChanges),
    ...formatRevertedAddresses(revertedAddresses),
    ...(plan === undefined
      ? ['The backup has no Sync data.']
      : [...formatPeople(plan, 'backup'), ...recoveryAdvice(plan, store)]),
  ];
  return formatLines(lines);
}

export function formatRevertedAddresses(addresses: readonly RevertedAddress[]): readonly string[] {
  return addresses.map(({ present, restored }) => `An email address goes back: ${present} -> ${restored}`);
}

export function formatCopyPlan(plan: Plan, isHistoryGone: boolean): string {
  const history = isHistoryGone
    ? ["The copy's password history is erased, and no present one can take its place."]
    : [];
  return formatLines([...formatPeople(plan, 'copy'), ...history]);
}

export function formatLines(lines: readonly string[]): string {
  return escapeForTerminal(['Plan:', ...lines.map((line) => `  ${line}`)].join('\n'));
}

function recoveryAdvice({ people }: Plan, store: AccountsStore): readonly string[] {
  const has = (wanted: Verdict) => people.some(({ verdict }) => verdict === wanted);
  if (!NOT_RESTORED.some(has)) return [];
  return [
    `To get a user's data that is NOT restored, restore this backup with --user ${store === 'external' ? 'UID' : 'ADDRESS'}.`,
    ...(has('earlierPassword') || has('deletedAccount') ? [ACCOUNT_RECOVERY_TEXTS[store]] : []),
  ];
}

function formatPresent({ present, isFolderNewer }: Plan, source: Wording['source']): string[] {
  const lines = [PRESENT_TEXTS[present]].filter((line) => line !== undefined);
  if (!isFolderNewer && (present === 'intact' || present === 'salvaged'))
    lines.push(
      `The ${source} may be newer than the data folder. Present Sync data and saved passwords are LOST, unless named below.`,
    );
  return lines;
}

function formatPeople(plan: Plan, source: Wording['source']): readonly string[] {
  const { present, passwords, people } = plan;
  const lines = formatPresent(plan, source);
  const stays = present === 'salvaged' ? 'Only the present saved passwords stay' : 'Present Sync data stays';
  const wording = { source, passwords, stays };
  const detailsOf = (person: Person) =>
    Object.values<Detail>(DETAILS)
      .flatMap(({ has, text }) => (has(person) ? text(wording, person) : []))
      .join('; ');
  const mentioned = people.filter((person) => person.verdict !== 'empty' || detailsOf(person) !== '');
  let isShortened = false;
  for (const [verdict, members] of groupByVerdict(mentioned)) {
    if (members.length > 0) lines.push(`${VERDICT_TEXTS[verdict](wording)} (${countOf(members.length, 'user')}):`);
    for (const [details, alike] of Map.groupBy(members, detailsOf)) {
      const more = alike.length > NAMES_MAX ? `, and ${alike.length - NAMES_MAX} more` : '';
      isShortened ||= more !== '';
      lines.push(`  ${namesOf(alike.slice(0, NAMES_MAX)).join(', ')}${more}${details === '' ? '' : `: ${details}`}`);
    }
  }
  return isShortened ? [...lines, 'To list all users, run this command with --dry-run --json.'] : lines;
}
