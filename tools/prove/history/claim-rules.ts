/**
 * Consistency rules that the fault-injection tests apply to the recorded operations on one email address. The address
 * has at most one account. That account exists only if it was created, and stays readable until it is deleted or
 * replaced.
 *
 * An operation's outcome is `ok` if it was acknowledged, and `refused` if it was rejected. `finalStates` has one read
 * per region from the end of the run. `seen` is the account that a read returned.
 */

import {
  type AccountWrite,
  type FinalAccount,
  type History,
  mayHaveHappened,
  type Rule,
  type Violation,
} from './history.ts';
import { type AccountLog, findPasswordWrites, findRemovals, operationIds } from './split.ts';
import { isBefore, mayPrecede, readableFrom } from './timing.ts';

export function accountViolations(log: AccountLog, history: History): readonly Violation[] {
  return [
    ...lostAccounts(log),
    ...resurrectedAccounts(log),
    ...lostVerifications(log),
    ...replacedAndVerified(log),
    ...differingRegions(log),
    ...unusableAccounts(log),
    ...unexplainedRejections(log),
    ...readsAfterDeletion(log, history),
    ...missingReads(log),
  ];
}

/** An acknowledged account must be in the final state, unless it may have been deleted or replaced. */
function lostAccounts(log: AccountLog): readonly Violation[] {
  const { email, creates, verifies, passwordChanges, finalStates } = log;
  if (finalStates.length === 0) return [];
  const acknowledged = [...creates, ...verifies, ...passwordChanges].filter(({ outcome }) => outcome === 'ok');
  const lost = new Map<string, readonly AccountWrite[]>();
  for (const [uid, accountWrites] of Map.groupBy(acknowledged, (write) => write.uid)) {
    const isLost = finalStates.some(({ seen }) => seen?.uid !== uid);
    if (isLost && findRemovals(log, uid).length === 0) lost.set(uid, accountWrites);
  }
  return [...lost].map(([uid, accountWrites]) => {
    const currentAccount = finalStates.find(({ seen }) => seen !== undefined && seen.uid !== uid)?.seen;
    if (currentAccount === undefined)
      return violation(log, 'lost-write', accountWrites, `account ${uid} of ${email} is missing but was never deleted`);
    const rivalCreates = creates.filter((write) => write.uid === currentAccount.uid);
    const text = `${email} was given to both ${uid} and ${currentAccount.uid}, although the first was never deleted`;
    return violation(log, 'duplicate-claim', [...accountWrites, ...rivalCreates], text);
  });
}

/** An account whose deletion was acknowledged does not return. */
function resurrectedAccounts(log: AccountLog): readonly Violation[] {
  const { creates, deletes, finalStates } = log;
  return finalStates.flatMap(({ seen, region }) => {
    if (seen === undefined) return [];
    const removals = [
      ...deletes.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok'),
      ...creates.filter(({ replacesUid, outcome }) => replacesUid === seen.uid && outcome === 'ok'),
    ];
    if (removals.length === 0) return [];
    return [
      violation(log, 'lost-write', removals, `account ${seen.uid} was deleted or replaced but exists in ${region}`),
    ];
  });
}

function lostVerifications(log: AccountLog): readonly Violation[] {
  return log.finalStates.flatMap(({ seen, region }) => {
    if (seen === undefined || seen.verified) return [];
    const lost = [
      ...log.verifies.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok'),
      ...log.creates.filter(({ uid, outcome, verified }) => uid === seen.uid && outcome === 'ok' && verified),
    ];
    if (lost.length === 0) return [];
    return [violation(log, 'lost-write', lost, `account ${seen.uid} was verified but is unverified in ${region}`)];
  });
}

/**
 * A sign-up may replace only an unverified account. The rule is skipped if the old account may have been deleted,
 * because a deletion frees the email address even if the account was verified.
 */
function replacedAndVerified(log: AccountLog): readonly Violation[] {
  const { creates, verifies, deletes } = log;
  return creates.flatMap((create) => {
    if (create.outcome !== 'ok' || create.replacesUid === undefined) return [];
    const replaced = create.replacesUid;
    const verified = verifies.filter(({ uid, outcome }) => uid === replaced && outcome === 'ok');
    const isDeleted = deletes.some((write) => write.uid === replaced && mayHaveHappened(write));
    if (verified.length === 0 || isDeleted) return [];
    const text = `account ${replaced} was verified but ${create.uid} replaced it as unverified`;
    return [violation(log, 'replaced-and-verified', [...verified, create], text)];
  });
}

function differingRegions(log: AccountLog): readonly Violation[] {
  const [first, ...otherStates] = log.finalStates;
  return otherStates.flatMap((other) => {
    if (first === undefined || describeAccount(first) === describeAccount(other)) return [];
    const uids = [first, other].map(({ seen }) => seen?.uid);
    const writes = [...log.creates, ...log.passwordChanges, ...log.verifies, ...log.deletes].filter(
      (write) => uids.includes(write.uid) && mayHaveHappened(write),
    );
    const text = `${first.region} has ${describeAccount(first)}, ${other.region} has ${describeAccount(other)}`;
    return [violation(log, 'regions-differ', writes, text)];
  });
}

function describeAccount({ seen }: FinalAccount): string {
  if (seen === undefined) return 'no account';
  const { uid, verified, generation, fields } = seen;
  return `${uid}, ${verified ? 'verified' : 'unverified'}, generation ${generation}, ${JSON.stringify(fields)}`;
}

/**
 * An existing account must come from a create that was not rejected. It must also be readable by uid (`inDirectory`)
 * and accept its password (`opens`).
 */
function unusableAccounts(log: AccountLog): readonly Violation[] {
  return log.finalStates.flatMap(({ seen, region, inDirectory, opens }) => {
    if (seen === undefined) return [];
    const { uid } = seen;
    const writes = findPasswordWrites(log, uid);
    const violations: Violation[] = [];
    if (!writes.some((write) => write.kind === 'create' && mayHaveHappened(write)))
      violations.push(
        violation(log, 'from-nobody', writes, `account ${uid} exists in ${region} but was never created`),
      );
    if (!inDirectory)
      violations.push(
        violation(log, 'claim-without-directory', writes, `account ${uid} cannot be found by uid in ${region}`),
      );
    if (!opens)
      violations.push(violation(log, 'nobody-can-log-in', writes, `no password works for account ${uid} in ${region}`));
    return violations;
  });
}

/** Every rejection needs a cause: another operation that may have taken effect before the rejection was returned. */
function unexplainedRejections(log: AccountLog): readonly Violation[] {
  const { creates, verifies, passwordChanges, deletes } = log;
  const rejected = [...creates, ...verifies, ...passwordChanges, ...deletes].filter(
    ({ outcome }) => outcome === 'refused',
  );
  return rejected.flatMap((write) =>
    findPossibleCauses(log, write).some((cause) => mayPrecede(cause, write))
      ? []
      : [
          violation(
            log,
            'refused-without-reason',
            [write],
            `${write.kind} of ${write.uid} was rejected without a conflicting operation`,
          ),
        ],
  );
}

/** Returns the writes that could explain why a write was rejected. */
function findPossibleCauses(log: AccountLog, rejected: AccountWrite): readonly AccountWrite[] {
  const { creates, verifies, passwordChanges } = log;
  const otherAppliedWrites = (writes: readonly AccountWrite[]) =>
    writes.filter((write) => write !== rejected && mayHaveHappened(write));
  if (rejected.kind === 'create') return otherAppliedWrites(creates);
  const { uid } = rejected;
  const forThisAccount = (writes: readonly AccountWrite[]) =>
    otherAppliedWrites(writes).filter((write) => write.uid === uid);
  // If the account may not have existed yet, the rejection ("unknown account") is valid without a conflicting write.
  // The rejected write is then returned as its own cause, so that the caller reports no violation.
  const creation = creates.find((write) => write.uid === uid);
  const definitelyExisted = creation?.outcome === 'ok' && isBefore(creation, rejected);
  const causes = [...findRemovals(log, uid), ...(definitelyExisted ? [] : [rejected])];
  switch (rejected.kind) {
    case 'verify':
      return causes;
    case 'set-password': {
      const seen = findPasswordWrites(log, uid).find(({ password }) => password.generation === rejected.seenGeneration);
      const generationWasCommitted = seen?.outcome === 'ok' && isBefore(seen, rejected);
      return [...causes, ...forThisAccount(passwordChanges), ...(generationWasCommitted ? [] : [rejected])];
    }
    case 'delete':
      return [...causes, ...forThisAccount(verifies)];
  }
}

/** A read must not return a deleted account once the deletion has had time to replicate. */
function readsAfterDeletion(log: AccountLog, history: History): readonly Violation[] {
  return log.reads.flatMap((read) => {
    const { seen, region, outcome } = read;
    if (outcome !== 'ok' || seen === undefined) return [];
    const removals = findRemovals(log, seen.uid).filter(
      (write) => write.outcome === 'ok' && readableFrom(write, region, history) < read.invokedAt,
    );
    if (removals.length === 0) return [];
    return [
      violation(
        log,
        'ended-account-read',
        [...removals, read],
        `account ${seen.uid} was read in ${region} after its deletion`,
      ),
    ];
  });
}

/** Every region must find an existing account, because the store repeats a local miss as a cross-region read. */
function missingReads(log: AccountLog): readonly Violation[] {
  const { creates, verifies, passwordChanges, reads } = log;
  const acknowledged = [...creates, ...verifies, ...passwordChanges].filter(({ outcome }) => outcome === 'ok');
  return reads.flatMap((read) => {
    if (read.outcome !== 'ok' || read.seen !== undefined) return [];
    const existing = acknowledged.filter(
      (write) => isBefore(write, read) && !findRemovals(log, write.uid).some((removal) => mayPrecede(removal, read)),
    );
    if (existing.length === 0) return [];
    return [violation(log, 'standing-account-missing', [...existing, read], `no account was found in ${read.region}`)];
  });
}

function violation(
  { email }: AccountLog,
  rule: Rule,
  operations: readonly { readonly id: string }[],
  text: string,
): Violation {
  return { rule, subject: email, operations: operationIds(operations), text };
}
