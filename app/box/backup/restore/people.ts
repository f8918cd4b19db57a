/**
 * Turns the plan for each Sync uid into one verdict for each person. A password reset or a new storage node gives a
 * person another uid, and their devices reach only the current one, whatever the restore does with the others.
 */

import { isThunderbirdUser, uidOfUser } from '../../../domain/assignments/account-users.ts';
import type { SyncUser, UserIndex } from '../contents/user-index.ts';
import { STORAGE_SOURCES, type StorageReason, type UserPlan } from './user-plan.ts';

export interface UserIndexes {
  readonly backup: UserIndex;
  /** The accounts before the restore. */
  readonly present: UserIndex;
  /** The accounts after the restore, if it applies recorded changes to one of the two. */
  readonly changed?: UserIndex | undefined;
  readonly keepsAccounts: boolean;
}

/** Whether devices can read a uid's data, or why not. */
type Access = 'current' | 'earlierPassword' | 'deletedAccount' | 'newStorage';

export type Verdict = StorageReason | Exclude<Access, 'current'>;

export interface Person {
  /** The email address, or else the account's uid or the Sync uid. No two people have the same name. */
  readonly name: string;
  readonly verdict: Verdict;
  /** The plan for the uid that the person's devices use after the restore. */
  readonly current: UserPlan | undefined;
  /** What happens to the data that their devices use now, unless the backup's data of that uid replaces it. */
  readonly presentData: 'stays' | 'lost' | undefined;
  readonly losesHistory: boolean;
}

interface JudgedUid {
  readonly plan: UserPlan;
  /** The Sync uid stands in for an unknown owner. */
  readonly owner: string;
  readonly accessAfter: Access;
  /** Whether the backup has data that devices could read at its time. */
  readonly isUsableInBackup: boolean;
  readonly isUsableNow: boolean;
  /** Whether the owner has an account of this server after the restore. */
  readonly hasAccount: boolean;
}

/** @returns the people in the order of their first uid */
export function judgePeople(plans: readonly UserPlan[], userIndexes: UserIndexes): readonly Person[] {
  const { backup, present } = userIndexes;
  const remaining = remainingOf(userIndexes);
  const accessInBackup = accessIn(backup);
  const accessNow = accessIn(present, backup);
  const accessAfterRestore = accessIn(remaining, backup);
  const judgedUids = plans.map((plan): JudgedUid => {
    const { uid, storage, isInBackup } = plan;
    const backupUser = backup.users.get(uid);
    const presentUser = present.users.get(uid);
    const user = chooseUser(plan, userIndexes);
    const access = user && accessAfterRestore(uid, user);
    // If no database of accounts knows the uid, only the plan tells whether it is used.
    const accessAfter = access ?? (storage === 'unassigned' ? 'newStorage' : 'current');
    const owner = user?.owner ?? plan.owner;
    return {
      plan,
      owner: owner ?? `Sync uid ${uid}`,
      accessAfter,
      hasAccount: remaining.accounts.get(uidOfUser(owner ?? ''))?.address !== undefined,
      isUsableInBackup: isInBackup && (backupUser === undefined || accessInBackup(uid, backupUser) === 'current'),
      isUsableNow: presentUser === undefined ? !isInBackup : accessNow(uid, presentUser) === 'current',
    };
  });
  const byOwner = Map.groupBy(judgedUids, ({ owner }) => owner);
  const nameOf = namesAmong([...byOwner.keys()], [remaining, backup, present]);
  return [...byOwner].map(([owner, owned]) => judgePerson(nameOf(owner), owned));
}

function remainingOf({ backup, present, changed, keepsAccounts }: UserIndexes): UserIndex {
  return changed ?? (keepsAccounts ? present : backup);
}

export interface RevertedAddress {
  readonly present: string;
  readonly restored: string;
}

/** Lists the accounts that get an earlier email address back. That needs readable present accounts. */
export function findRevertedAddresses(userIndexes: UserIndexes): readonly RevertedAddress[] {
  const { backup, present } = userIndexes;
  const remaining = remainingOf(userIndexes);
  return [...present.accounts].flatMap(([uid, { address }]) => {
    const restored = remaining.accounts.get(uid)?.address;
    if (address === undefined || restored === undefined || address === restored) return [];
    // A recorded change may have brought a later address.
    return restored === backup.accounts.get(uid)?.address ? { present: address, restored } : [];
  });
}

/** A uid can have different owners in the two databases. The plan is about the backup's data, if there is any. */
function chooseUser({ uid, isInBackup }: UserPlan, { backup, present, keepsAccounts }: UserIndexes) {
  const backupUser = backup.users.get(uid);
  const presentUser = present.users.get(uid);
  const isOfPresentUser = keepsAccounts && (!isInBackup || backupUser?.owner === presentUser?.owner);
  return isOfPresentUser ? (presentUser ?? backupUser) : (backupUser ?? presentUser);
}

/** @param earlier shows that an account without a row was deleted, rather than being external */
function accessIn({ users, accounts }: UserIndex, earlier?: UserIndex): (uid: number, user: SyncUser) => Access {
  const currentUsers = new Map(
    [...users.values()].filter(({ isCurrent }) => isCurrent).map((user) => [user.owner, user]),
  );
  return (uid, { owner, key }) => {
    const account = accounts.get(uidOfUser(owner));
    const isLocal = account !== undefined || earlier?.accounts.has(uidOfUser(owner)) === true;
    if (isLocal && account?.address === undefined) return 'deletedAccount';
    const currentUser = currentUsers.get(owner);
    // The token server learns of a new key only when a device signs in with it.
    const wasReset = key !== undefined && (account?.resetAt ?? 0) > key.changedAt;
    const hasOtherKey = key !== undefined && (currentUser?.key ?? key).clientState !== key.clientState;
    if (wasReset || hasOtherKey) return 'earlierPassword';
    return currentUser !== undefined && users.get(uid) === currentUser ? 'current' : 'newStorage';
  };
}

/**
 * If several accounts have had an address, all but the one that has it after the restore are named with their uid too.
 * @param userIndexes the accounts after the restore come first
 */
function namesAmong(owners: readonly string[], userIndexes: readonly [UserIndex, ...UserIndex[]]) {
  const [{ accounts: remaining }] = userIndexes;
  const addressOf = (uid: string) => userIndexes.map(({ accounts }) => accounts.get(uid)?.address).find(Boolean);
  const holders = Map.groupBy(new Set([...remaining.keys(), ...owners.map(uidOfUser)]), addressOf);
  return (owner: string): string => {
    const uid = uidOfUser(owner);
    const address = addressOf(uid);
    if (address === undefined) return owner;
    const isAmbiguous = remaining.get(uid)?.address === undefined && holders.get(address)?.length !== 1;
    const kept = /:kept(\d+)$/.exec(owner)?.[1];
    const notes = [
      isAmbiguous && `account ${uid}`,
      isThunderbirdUser(owner) && 'Thunderbird',
      kept && `kept data ${kept}`,
    ];
    return [address, ...notes.filter(Boolean).map((note) => `(${note})`)].join(' ');
  };
}

function judgePerson(name: string, judgedUids: readonly JudgedUid[]): Person {
  const current = judgedUids.find(({ accessAfter }) => accessAfter === 'current')?.plan;
  const otherUids = judgedUids.filter(({ plan }) => plan !== current);
  const losesPresentData = judgedUids.some(
    ({ plan, isUsableNow }) => isUsableNow && plan.hasPresentData && STORAGE_SOURCES[plan.storage] === 'nowhere',
  );
  const keepsPresentData = current?.hasPresentData === true && STORAGE_SOURCES[current.storage] === 'present';
  return {
    name,
    verdict: chooseVerdict(current, otherUids),
    current,
    presentData: keepsPresentData ? 'stays' : losesPresentData ? 'lost' : undefined,
    losesHistory: judgedUids.some(({ plan }) => plan.history === 'lost'),
  };
}

function chooseVerdict(current: UserPlan | undefined, otherUids: readonly JudgedUid[]): Verdict {
  if (current?.isInBackup) return current.storage;
  const unreadable = otherUids.findLast(({ isUsableInBackup }) => isUsableInBackup);
  if (unreadable !== undefined) {
    const { accessAfter, hasAccount } = unreadable;
    if (accessAfter === 'earlierPassword' || accessAfter === 'deletedAccount') return accessAfter;
    return current !== undefined || hasAccount ? 'newStorage' : 'unassigned';
  }
  const losesStorage = otherUids.some(({ plan, isUsableNow }) => isUsableNow && plan.storage === 'unassigned');
  return current?.storage ?? (losesStorage ? 'unassigned' : 'empty');
}
