/**
 * Applies the rules of the lease to a store's operations. Each operation states the lease on which it was decided, and
 * is decided again if another instance has changed that. Nearly all users have no lease, so the first attempt assumes
 * none, and costs no additional statement.
 */

import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import { LeaseChanged, LeaseHeld, unavailable } from '../errors.ts';
import type {
  Caller,
  LeaseUpdate,
  Precondition,
  RecordStore,
  StoredRecord,
  Target,
  Task,
  Upload,
  UploadResult,
  UserOperations,
} from '../ports.ts';
import { changesLease } from '../rules.ts';
import { decide, type Lease, type Operation } from './decide.ts';
import { isUnfinished, parseMetaGlobal } from './meta-global.ts';

/** Only one device changes a lease often, and the others are rejected while it does. */
const ATTEMPTS_MAX = 3;
const NO_LEASE: LeaseUpdate = { expected: null, next: null };

interface ClientUpload extends Upload {
  /** Whether `check` names an existing version of `recordId`. */
  readonly isUpdate?: boolean;
}

interface LeasedOperations extends Pick<UserOperations, 'collections' | 'record' | 'delete' | 'deleteAll'> {
  upload(target: Target, upload: ClientUpload): Task<UploadResult>;
}

interface Permit {
  /** Undefined for a caller that ignores the lease. */
  readonly leaseUpdate: LeaseUpdate | undefined;
  readonly ignoresRecord?: boolean | undefined;
  /** The timestamp of the `meta/global` on which it was decided. */
  readonly metaModified?: number | undefined;
}

export function withLease(store: RecordStore): LeasedOperations {
  const { users } = store;
  /** A read cannot store a lease, so this does. @returns the lease that the read must then expect */
  function* storeLease(caller: Caller, { leaseUpdate }: Permit): Task<LeaseUpdate | undefined> {
    if (!changesLease(leaseUpdate)) return leaseUpdate;
    yield* users.updateLease({ ...caller, leaseUpdate });
    return leaseUpdate && unchanged(leaseUpdate.next);
  }
  function* readRecord(target: Target, id: string, permit: Permit): Task<StoredRecord | undefined> {
    const leaseUpdate = yield* storeLease(target, permit);
    return permit.ignoresRecord ? undefined : yield* users.record({ ...target, leaseUpdate }, id);
  }
  function* readCollections(caller: Caller, knownModified: number | undefined, permit: Permit) {
    let leaseUpdate = permit.leaseUpdate && unchanged(permit.leaseUpdate.expected);
    try {
      leaseUpdate = yield* storeLease(caller, permit);
    } catch (error) {
      // Devices can still download from a full disk. The token stays untrusted, which costs a deletion one 503 at most.
      if (error instanceof LeaseChanged) throw error;
    }
    return yield* users.collections({ ...caller, leaseUpdate }, knownModified);
  }
  return {
    *collections(caller, knownModified) {
      const read = (permit: Permit) => readCollections(caller, knownModified, permit);
      try {
        return yield* runWithLease(store, caller, { kind: 'read-collections' }, read);
      } catch (error) {
        // A holder that uploads through another instance can renew its lease during every attempt.
        throw error instanceof LeaseChanged ? new LeaseHeld() : error;
      }
    },
    record: (target, id) => {
      const kind = readKindOf(target, id);
      if (kind === undefined) return users.record(target, id);
      return runWithLease(store, target, { kind }, (permit) => readRecord(target, id, permit));
    },
    upload: (target, upload) =>
      runWithLease(store, target, operationOf(target, upload), ({ leaseUpdate, ignoresRecord, metaModified }) =>
        users.upload({ ...target, leaseUpdate }, ignoresRecord ? asIfMissing(upload, metaModified) : upload),
      ),
    delete: (target, deletion) => {
      const kind = deletion.ids === undefined ? 'delete-collection' : 'delete-records';
      return runWithLease(store, target, { kind, collection: target.collection }, ({ leaseUpdate }) =>
        users.delete({ ...target, leaseUpdate }, deletion),
      );
    },
    deleteAll: (caller, check) =>
      runWithLease(store, caller, { kind: 'wipe' }, ({ leaseUpdate }) =>
        users.deleteAll({ ...caller, leaseUpdate }, check),
      ),
  };
}

function* runWithLease<Result>(
  store: RecordStore,
  caller: Caller,
  operation: Operation,
  run: (permit: Permit) => Task<Result>,
): Task<Result> {
  const { tokenId, validAt } = caller;
  // The operator's tokens are those of `purge`.
  if (tokenId === undefined || validAt === OPERATOR_VALID_AT) return yield* run({ leaseUpdate: undefined });
  const mayTakeLease = operation.kind === 'put-meta' && isUnfinished(operation.meta);
  for (let attempt = 1; ; attempt += 1) {
    try {
      const assumesNoLease = attempt === 1 && !mayTakeLease;
      return yield* run(
        assumesNoLease ? { leaseUpdate: NO_LEASE } : yield* getPermit(store, caller, tokenId, operation),
      );
    } catch (error) {
      if (!(error instanceof LeaseChanged) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** @throws StorageRefused */
function* getPermit(store: RecordStore, caller: Caller, tokenId: string, operation: Operation): Task<Permit> {
  const { users } = store;
  const { text, now } = yield* users.readLease(caller);
  const meta = { ...caller, collection: 'meta', leaseUpdate: unchanged(text) };
  const metaGlobal = yield* users.record(meta, 'global');
  const before: Lease = text === null ? { formerHolders: [] } : JSON.parse(text);
  const holderSessionId = before.holder?.sessionId;
  const { lease, ignoresRecord, requiresRefresh } = decide(operation, {
    lease: before,
    tokenId,
    sessionId: caller.sessionId,
    isHolderSignedOut: holderSessionId !== undefined && (yield* store.isSignedOut(holderSessionId)),
    now,
    stored: metaGlobal && parseMetaGlobal(metaGlobal.payload),
    hasSyncIds: (yield* users.record(meta, 'syncids')) !== undefined,
  });
  const leaseUpdate = { expected: text, next: serialize(lease) };
  if (!requiresRefresh) return { leaseUpdate, ignoresRecord, metaModified: metaGlobal?.modified };
  yield* advanceSetupTimestamps(users, caller, leaseUpdate);
  throw unavailable('after the takeover of a first sync, a token must read meta/global before it deletes collections');
}

/**
 * Makes devices download `meta/global` and `crypto/keys` again, and stores the lease. Firefox compares the timestamp of
 * the `meta` collection, but that of the keys' record.
 */
function* advanceSetupTimestamps(users: UserOperations, caller: Caller, leaseUpdate: LeaseUpdate): Task {
  const crypto = { ...caller, collection: 'crypto', leaseUpdate: unchanged(leaseUpdate.expected) };
  const keys = yield* users.record(crypto, 'keys');
  if (keys !== undefined) {
    const changes = [{ id: 'keys', payload: keys.payload, sortindex: undefined, ttl: undefined }];
    const check: Precondition = (modified) => {
      if (modified !== keys.modified) throw new LeaseChanged();
    };
    yield* users.upload(crypto, { changes, batch: undefined, isLast: true, recordId: 'keys', check });
  }
  const emptyUpload = { changes: [], batch: undefined, isLast: true, check: () => undefined };
  yield* users.upload({ ...caller, collection: 'meta', leaseUpdate }, emptyUpload);
}

function serialize(lease: Lease): string | null {
  return lease.holder === undefined && lease.formerHolders.length === 0 ? null : JSON.stringify(lease);
}

function unchanged(text: string | null): LeaseUpdate {
  return { expected: text, next: text };
}

function readKindOf({ collection }: Target, id: string): 'read-meta' | 'read-keys' | undefined {
  if (collection === 'meta' && id === 'global') return 'read-meta';
  return collection === 'crypto' && id === 'keys' ? 'read-keys' : undefined;
}

function operationOf({ collection }: Target, { recordId, changes, isUpdate = false }: ClientUpload): Operation {
  const payload = collection === 'meta' && recordId === 'global' ? changes[0]?.payload : undefined;
  if (payload === undefined) return { kind: 'upload', collection };
  return { kind: 'put-meta', meta: parseMetaGlobal(payload), isUpdate };
}

/** Lets the upload's precondition pass for this version of the record, but for no later one. */
function asIfMissing(upload: Upload, version: number | undefined): Upload {
  return { ...upload, check: (modified) => upload.check(modified === version ? 0 : modified) };
}
