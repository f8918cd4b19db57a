/**
 * Decides for each user what a restore takes from the backup, what stays and what is lost. Nothing else decides that:
 * records.ts carries the plan out, and people.ts works out what it means for each person. A user is a Sync uid.
 */

/** The data types that a user syncs, and those that they have turned off. */
export interface TypeChoice {
  readonly on: readonly string[];
  readonly off: readonly string[];
  readonly chosenAt: number;
}

/** What one of the two databases holds for a user. Times are Sync timestamps. */
export interface UserData {
  readonly modified: number;
  readonly hasData: boolean;
  /** Whether devices would adopt the data. One that finds no usable `meta/global` wipes it, and uploads only its own. */
  readonly isFirstSyncFinished: boolean;
  /** When the user last chose "Delete synced data" or deleted their account, or 0. */
  readonly deletedAt: number;
  /** Whether the storage was empty at the upgrade from 0.8.0 or earlier, and has had no write since. */
  readonly isEmptySinceUpgrade: boolean;
  readonly types: TypeChoice;
}

export const NO_DATA: UserData = {
  modified: 0,
  hasData: false,
  isFirstSyncFinished: false,
  deletedAt: 0,
  isEmptySinceUpgrade: false,
  types: { on: [], off: [], chosenAt: 0 },
};

export interface HistoryFacts {
  /** The owner's present switch, or else the backup's. */
  readonly isEnabled: boolean;
  /** Whether an older release has done something that erases it at the next start. */
  readonly awaitsErasure: boolean;
  /** Whether the backup knows of a later erasure than the present database. */
  readonly isErasedInBackup: boolean;
}

export interface UserFacts {
  readonly uid: number;
  /** Whether the uid has an account once the restore is complete. */
  readonly isAssigned: boolean;
  readonly backup: UserData;
  readonly present: UserData;
  /** The number of present password records that are newer than the backup. */
  readonly newerPasswords: number;
  /** Whether both databases have the same `crypto/keys`. */
  readonly hasSameKeys: boolean;
  /** The uid's owner in each database, if it records one. */
  readonly owners: Readonly<Record<'backup' | 'present', string | undefined>>;
  /** The present password history, if there is one. */
  readonly history: HistoryFacts | undefined;
}

export interface Situation {
  /** Whether the data folder lists the backup, and so is at least as new. */
  readonly isFolderNewer: boolean;
  /** Whether the "backup" is a copy of the Sync database alone, which is installed under the present accounts. */
  readonly isCopy?: boolean;
}

/** Each reason, and where the user's storage then comes from. */
export const STORAGE_SOURCES = {
  restored: 'backup',
  deletedData: 'present',
  emptyAtUpgrade: 'present',
  joinedLater: 'present',
  unfinishedInBackup: 'present',
  unassigned: 'nowhere',
  /** There is nothing to restore or to lose. */
  empty: 'nowhere',
} as const;

export type StorageReason = keyof typeof STORAGE_SOURCES;

/** Changes since the backup. Each one is lost with `--no-keep-passwords`. */
export interface PasswordChanges {
  /** The number of records that can be copied into the restored storage. */
  readonly records: number;
  /** Whether there are newer records that the restored keys would not decrypt. These are always lost. */
  readonly hasOtherKeys: boolean;
}

/** How the user's later choice of data types differs from the backup's. */
interface TypeChanges {
  readonly turnedOff: readonly string[];
  readonly turnedOn: readonly string[];
  /** The time of the choice that holds after the restore. */
  readonly chosenAt: number;
}

export interface UserPlan {
  readonly uid: number;
  /** The owner that the Sync databases record. */
  readonly owner: string | undefined;
  readonly storage: StorageReason;
  /** Whether the backup has data of this uid. */
  readonly isInBackup: boolean;
  readonly hasPresentData: boolean;
  readonly passwords: PasswordChanges;
  readonly types: TypeChanges;
  readonly history: 'none' | 'kept' | 'lost';
}

const NO_CHANGES: PasswordChanges = { records: 0, hasOtherKeys: false };

export function planUser(facts: UserFacts, situation: Situation): UserPlan {
  const { uid, backup, present, owners } = facts;
  const storage = chooseStorage(facts, situation);
  const isCompared = storage === 'restored' && (situation.isFolderNewer || !hasOtherOwner(facts));
  const types = findTypeChanges(backup.types, isCompared ? present.types : backup.types);
  return {
    uid,
    owner: owners.backup ?? owners.present,
    storage,
    isInBackup: backup.hasData,
    hasPresentData: present.hasData,
    passwords: isCompared && !types.turnedOff.includes('passwords') ? findPasswordChanges(facts) : NO_CHANGES,
    types: STORAGE_SOURCES[storage] === 'present' ? findTypeChanges(present.types, present.types) : types,
    history: chooseHistory(facts, situation),
  };
}

function hasOtherOwner({ owners }: UserFacts): boolean {
  return owners.backup !== undefined && owners.present !== undefined && owners.backup !== owners.present;
}

function findTypeChanges(backup: TypeChoice, present: TypeChoice): TypeChanges {
  if (present.chosenAt <= backup.chosenAt) return { turnedOff: [], turnedOn: [], chosenAt: backup.chosenAt };
  return {
    turnedOff: present.off.filter((name) => !backup.off.includes(name)),
    turnedOn: present.on.filter((name) => backup.off.includes(name)),
    chosenAt: present.chosenAt,
  };
}

function chooseStorage(facts: UserFacts, { isFolderNewer, isCopy }: Situation): StorageReason {
  const { isAssigned, backup, present } = facts;
  const isPresentNewer = isFolderNewer || (isCopy && present.modified > backup.modified && !hasOtherOwner(facts));
  if (!backup.hasData && !(isPresentNewer && present.hasData)) return 'empty';
  if (!isAssigned) return 'unassigned';
  if (!backup.hasData) return 'joinedLater';
  // A deletion's timestamp shows that this storage is the newer one, even if the folder as a whole may not be.
  if (present.deletedAt > backup.modified && !hasOtherOwner(facts)) return 'deletedData';
  if (!isFolderNewer) return 'restored';
  if (present.isEmptySinceUpgrade && present.modified > backup.modified) return 'emptyAtUpgrade';
  if (present.hasData && !backup.isFirstSyncFinished) return 'unfinishedInBackup';
  return 'restored';
}

function chooseHistory(
  { history, owners, isAssigned }: UserFacts,
  { isFolderNewer, isCopy }: Situation,
): UserPlan['history'] {
  if (history === undefined) return 'none';
  const restoredOwner = owners.backup ?? (isFolderNewer || isCopy ? owners.present : undefined);
  const staysWithOwner = isAssigned && restoredOwner !== undefined && restoredOwner === owners.present;
  const isErased = !history.isEnabled || history.awaitsErasure || (!isFolderNewer && history.isErasedInBackup);
  return staysWithOwner && !isErased ? 'kept' : 'lost';
}

function findPasswordChanges({ newerPasswords, hasSameKeys }: UserFacts): PasswordChanges {
  return {
    records: hasSameKeys ? newerPasswords : 0,
    hasOtherKeys: !hasSameKeys && newerPasswords > 0,
  };
}
