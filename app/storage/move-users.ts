/**
 * Renames Sync users after the host name of the accounts service has changed. A Sync user's identifier has the form
 * `UID@HOST`. Its field is named `email`, but it is not an email address.
 * Earlier releases did not rename users, so each new host name gave a user a new, empty set of Sync data. These data
 * sets are encrypted with different keys and cannot be merged. One set therefore stays active, and the others are
 * retained under numbered identifiers. A data set's `kept` field holds that number.
 * The renaming is safe to rerun after an interruption.
 */

import { type AccountUser, keptUser, parseAccountUser } from '../domain/assignments/account-users.ts';
import { RETIRED_GENERATION } from '../domain/assignments/decide-user.ts';
import { SYNC_SERVICE } from '../domain/assignments/services.ts';
import type { Assignment, AssignmentStore, UserRename } from './assignment-ports.ts';
import type { AccountReader } from './ports.ts';
import type { AccountRecord } from './records.ts';

const REQUESTER = { clientAddress: 'move' };

export interface DataActivity {
  readonly hasRecords: boolean;
  /**
   * When a device last wrote the user's data. The unit does not matter, because these values are only compared with
   * each other. It is 0 if the only records are those that clients write at sign-in.
   */
  readonly writtenAt: number;
}

interface MoveOptions {
  readonly store: AssignmentStore & Pick<AccountReader, 'accountByUid'>;
  /** The host that the accounts service has now. */
  readonly host: string;
  /**
   * Host names of other accounts services, whose users are not renamed. Every host name not listed here is assumed to
   * be a current or former name of this service.
   */
  readonly foreignHosts: readonly string[];
  /** Inspects a user's Sync data. Returns undefined if this process cannot read the storage node's data. */
  readonly activityOf: (user: Pick<Assignment, 'uid' | 'node'>) => DataActivity | undefined;
}

export interface MovedUsers {
  readonly formerHosts: readonly string[];
  readonly renamed: number;
  /** All retained inactive data sets, including those from earlier moves. */
  readonly kept: readonly RetainedDataSet[];
}

interface RetainedDataSet {
  readonly user: string;
  readonly number: number;
}

interface NamedUser extends AccountUser {
  readonly email: string;
}

interface DataSet extends NamedUser {
  readonly assignment: Assignment;
  readonly activity: DataActivity | undefined;
}

/**
 * Renames all users to the current host. No token server may run during the move.
 * @throws StoreUnavailable
 */
export async function moveUsers(options: MoveOptions): Promise<MovedUsers> {
  const { store, host } = options;
  const users = await listAccountUsers(options);
  const renames: UserRename[] = [];
  for (const [name, identities] of Map.groupBy(users, (user) => user.name))
    if (identities.some((user) => user.host !== host))
      renames.push(...(await planRenames(`${name}@${host}`, identities, options)));
  if (renames.length > 0) await store.renameUsers(SYNC_SERVICE, renames);
  const kept: RetainedDataSet[] = [];
  for (const { email, name, kept: number } of renames.length > 0 ? await listAccountUsers(options) : users) {
    if (number === undefined) continue;
    const { user } = await store.findUser({ service: SYNC_SERVICE, email });
    if (user !== undefined && isLive(user)) kept.push({ user: `${name}@${host}`, number });
  }
  const formerHosts = [...new Set(users.map((user) => user.host))].filter((candidateHost) => candidateHost !== host);
  return { formerHosts, renamed: renames.length, kept };
}

async function listAccountUsers({ store, foreignHosts }: MoveOptions): Promise<readonly NamedUser[]> {
  return (await store.usersOf(SYNC_SERVICE)).flatMap((email) => {
    const user = parseAccountUser(email);
    return user === undefined || foreignHosts.includes(user.host) ? [] : [{ ...user, email }];
  });
}

/**
 * Applies missed account deletions and password changes to one user's data sets, and chooses the set that stays active.
 * @returns the renames, ordered so that each target identifier is free when its rename runs.
 */
async function planRenames(
  activeIdentifier: string,
  identities: readonly NamedUser[],
  options: MoveOptions,
): Promise<UserRename[]> {
  const { store, host, activityOf } = options;
  const account = await store.accountByUid(identities[0]?.uid ?? '', REQUESTER);
  const sets: DataSet[] = [];
  for (const user of identities) {
    // Earlier releases applied account events only to the data set of the host name in use at the time.
    if (account === undefined) await store.retireUser(user.email);
    else await store.endOlderCredentials(user.email, { generation: account.generation });
    const { user: assignment } = await store.findUser({ service: SYNC_SERVICE, email: user.email });
    if (assignment === undefined) continue;
    sets.push({ ...user, assignment, activity: identities.length > 1 ? activityOf(assignment) : undefined });
  }
  const [activeSet, ...inactiveSets] = rankDataSets(
    sets.filter(({ kept }) => kept === undefined),
    { account, host },
  );
  for (const { email, activity } of inactiveSets)
    if (activity?.hasRecords === false) await store.unassignUser({ service: SYNC_SERVICE, email });
  const alreadyRetained = sets.filter(({ kept }) => kept !== undefined).sort((a, b) => Number(a.kept) - Number(b.kept));
  const usedNumbers = new Set(alreadyRetained.filter((set) => set.host === host).map(({ kept }) => kept));
  const renames = [...alreadyRetained.filter((set) => set.host !== host), ...inactiveSets].map(({ email }) => {
    let number = 1;
    while (usedNumbers.has(number)) number += 1;
    usedNumbers.add(number);
    return { from: email, to: keptUser(activeIdentifier, number) };
  });
  return activeSet === undefined || activeSet.email === activeIdentifier
    ? renames
    : [...renames, { from: activeSet.email, to: activeIdentifier }];
}

/**
 * Sorts a user's data sets, so that the set to keep active comes first. Each criterion breaks the ties of the previous
 * one.
 */
function rankDataSets(
  sets: readonly DataSet[],
  { account, host }: { readonly account: AccountRecord | undefined; readonly host: string },
): readonly DataSet[] {
  const newestUid = Math.max(...sets.map(({ assignment }) => assignment.uid));
  const hasAllWriteTimes = sets.every(({ assignment, activity }) => !isLive(assignment) || activity !== undefined);
  const criteria: readonly ((set: DataSet) => number | boolean)[] = [
    // If the operator retired (permanently blocked) the user, the user must stay retired.
    ({ assignment }) => assignment.generation === RETIRED_GENERATION && assignment.uid === newestUid,
    // Prefer a set with current keys. A set from before a password reset cannot be decrypted, and the next sign-in
    // would replace it.
    ({ assignment }) => !hasOlderKeys(assignment, account),
    ({ assignment }) => isLive(assignment),
    // Prefer the most recently written set, because the user's devices have merged their data into it.
    ({ activity }) => (hasAllWriteTimes ? (activity?.writtenAt ?? 0) : 0),
    (set) => set.host === host,
    ({ assignment }) => assignment.uid,
  ];
  return sets.toSorted((a, b) => criteria.map((score) => Number(score(b)) - Number(score(a))).find(Boolean) ?? 0);
}

/** Whether the user is assigned to a node and is not retired, so that the data will not be purged. */
export function isLive({ hasNode, generation }: Assignment): boolean {
  return hasNode && generation !== RETIRED_GENERATION;
}

/** Whether a user's data were encrypted before the account's last password reset. */
export function hasOlderKeys({ keysChangedAt }: Assignment, account: AccountRecord | undefined): boolean {
  return keysChangedAt > 0n && keysChangedAt < BigInt(account?.keysChangedAt ?? 0);
}
