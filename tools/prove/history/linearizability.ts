/** Checks that the writes that a fault-injection test recorded for one email address are linearizable. */

import { type AccountWrite, mayHaveHappened, type Violation } from './history.ts';
import { type AccountLog, namesOf } from './split.ts';

/** Search limit. Real histories need few steps, because uids and generations constrain the order. */
const STEPS_MAX = 200_000;

/** The modeled account row; undefined if the email has no account. */
type Claim = { readonly uid: string; readonly verified: boolean; readonly generation: number } | undefined;

interface SearchState {
  /** The indexes of the writes that have been ordered so far. */
  readonly placed: ReadonlySet<number>;
  readonly account: Claim;
}

/**
 * Searches for a sequential order of the writes that explains their outcomes and the final state. The other rules
 * detect known kinds of violation; this search catches the rest.
 * @see Wing and Gong, Testing and Verifying Concurrent Objects, 1993
 */
export function orderViolations(log: AccountLog): readonly Violation[] {
  const { email, creates, verifies, passwordChanges, deletes, finalStates } = log;
  const writes: readonly AccountWrite[] = [...creates, ...verifies, ...passwordChanges, ...deletes]
    .filter(mayHaveHappened)
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const [end] = finalStates;
  if (writes.length === 0 || end === undefined) return [];
  const search = findOrder(writes, end.seen);
  if (search.found) return [];
  const left = writes.filter((one, index) => one.outcome === 'ok' && !search.deepest.has(index));
  const text = search.undecided
    ? `no order of ${writes.length} writes was found in ${STEPS_MAX} steps`
    : `the writes to ${email} are not linearizable`;
  // If all acknowledged writes could be ordered, the mismatch is in the final state, so report them all.
  return [{ rule: 'no-order', subject: email, operations: namesOf(left.length > 0 ? left : writes), text }];
}

function findOrder(writes: readonly AccountWrite[], end: Claim) {
  const open: SearchState[] = [{ placed: new Set(), account: undefined }];
  const known = new Set<string>();
  let deepest: ReadonlySet<number> = new Set();
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const position = open.pop();
    if (position === undefined) return { found: false, undecided: false, deepest };
    if (position.placed.size > deepest.size) deepest = position.placed;
    const { isComplete, indexes } = nextOf(writes, position.placed);
    if (isComplete && isSame(position.account, end)) return { found: true, undecided: false, deepest };
    for (const next of indexes.flatMap((index) => withNext(writes, position, index))) {
      const key = keyOf(next);
      if (!known.has(key)) open.push(next);
      known.add(key);
    }
  }
  return { found: false, undecided: true, deepest };
}

/** Returns the search state after one more write, or nothing if the write cannot succeed at that point. */
function withNext(
  writes: readonly AccountWrite[],
  { placed, account }: SearchState,
  index: number,
): readonly SearchState[] {
  const write = writes[index];
  const after = write === undefined ? undefined : apply(write, account);
  return after === undefined ? [] : [{ placed: new Set(placed).add(index), account: after.account }];
}

/**
 * Returns the writes that may come next, which are those invoked before any remaining acknowledged write completed. The
 * search takes candidates from the end of the list, so it tries acknowledged writes first, oldest first.
 */
function nextOf(writes: readonly AccountWrite[], placed: ReadonlySet<number>) {
  const left = [...writes.keys()].filter((index) => !placed.has(index));
  const acknowledged = left.filter((index) => writes[index]?.outcome === 'ok');
  const firstEnd = Math.min(...acknowledged.map((index) => writes[index]?.completedAt ?? 0));
  const mayCome = (index: number) => (writes[index]?.invokedAt ?? 0) <= firstEnd;
  const unknown = left.filter((index) => writes[index]?.outcome === 'unknown');
  return {
    isComplete: acknowledged.length === 0,
    indexes: [...unknown.filter(mayCome).reverse(), ...acknowledged.filter(mayCome).reverse()],
  };
}

/** Applies a write to the model. Returns undefined if its precondition fails. */
function apply(write: AccountWrite, account: Claim): { readonly account: Claim } | undefined {
  const isOwn = account !== undefined && account.uid === write.uid;
  switch (write.kind) {
    case 'create': {
      const isFree = account === undefined || (account.uid === write.replacesUid && !account.verified);
      const { uid, verified, password } = write;
      return isFree ? { account: { uid, verified, generation: password.generation } } : undefined;
    }
    case 'verify':
      return isOwn ? { account: { ...account, verified: true } } : undefined;
    case 'set-password':
      if (!isOwn || account.generation !== write.seenGeneration) return undefined;
      return { account: { ...account, generation: write.password.generation } };
    case 'delete':
      return isOwn ? { account: undefined } : undefined;
  }
}

function isSame(account: Claim, end: Claim): boolean {
  if (account === undefined || end === undefined) return account === end;
  return account.uid === end.uid && account.verified === end.verified && account.generation === end.generation;
}

function keyOf({ placed, account }: SearchState): string {
  return `${[...placed].sort((left, right) => left - right).join()} ${account?.uid} ${account?.verified} ${account?.generation}`;
}
