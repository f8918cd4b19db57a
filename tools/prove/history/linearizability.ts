/** Checks that the writes to one email are linearizable. */

import { type AccountWrite, mayHaveHappened, type Violation } from './history.ts';
import { type AccountLog, namesOf } from './split.ts';

/** Search limit. Real histories need few steps, because uids and generations constrain the order. */
const STEPS_MAX = 200_000;

/** The modeled account row; undefined if the email has no account. */
type Claim = { readonly uid: string; readonly verified: boolean; readonly generation: number } | undefined;

interface SearchState {
  readonly placed: ReadonlySet<number>;
  readonly claim: Claim;
}

/**
 * Searches for a sequential order of the writes that explains their outcomes and the final state. The other rules
 * detect known kinds of violation; this search catches the rest.
 * @see Wing and Gong, Testing and Verifying Concurrent Objects, 1993
 */
export function orderViolations(log: AccountLog): readonly Violation[] {
  const { email, creates, verifies, sets, deletes, finals } = log;
  const writes: readonly AccountWrite[] = [...creates, ...verifies, ...sets, ...deletes]
    .filter(mayHaveHappened)
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const [end] = finals;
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
  const open: SearchState[] = [{ placed: new Set(), claim: undefined }];
  const known = new Set<string>();
  let deepest: ReadonlySet<number> = new Set();
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const position = open.pop();
    if (position === undefined) return { found: false, undecided: false, deepest };
    if (position.placed.size > deepest.size) deepest = position.placed;
    const { isComplete, indexes } = nextOf(writes, position.placed);
    if (isComplete && isSame(position.claim, end)) return { found: true, undecided: false, deepest };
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
  { placed, claim }: SearchState,
  index: number,
): readonly SearchState[] {
  const write = writes[index];
  const after = write === undefined ? undefined : apply(write, claim);
  return after === undefined ? [] : [{ placed: new Set(placed).add(index), claim: after.claim }];
}

/**
 * Returns the writes that may come next: those invoked before any remaining acknowledged write completed. The search
 * pops from the end, so it tries acknowledged before unknown, and earlier before later.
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
function apply(write: AccountWrite, claim: Claim): { readonly claim: Claim } | undefined {
  const isOwn = claim !== undefined && claim.uid === write.uid;
  switch (write.kind) {
    case 'create': {
      const isFree = claim === undefined || (claim.uid === write.replacesUid && !claim.verified);
      const { uid, verified, password } = write;
      return isFree ? { claim: { uid, verified, generation: password.generation } } : undefined;
    }
    case 'verify':
      return isOwn ? { claim: { ...claim, verified: true } } : undefined;
    case 'set-password':
      if (!isOwn || claim.generation !== write.seenGeneration) return undefined;
      return { claim: { ...claim, generation: write.password.generation } };
    case 'delete':
      return isOwn ? { claim: undefined } : undefined;
  }
}

function isSame(claim: Claim, end: Claim): boolean {
  if (claim === undefined || end === undefined) return claim === end;
  return claim.uid === end.uid && claim.verified === end.verified && claim.generation === end.generation;
}

function keyOf({ placed, claim }: SearchState): string {
  return `${[...placed].sort((left, right) => left - right).join()} ${claim?.uid} ${claim?.verified} ${claim?.generation}`;
}
