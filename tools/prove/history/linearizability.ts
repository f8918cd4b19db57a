/**
 * Checks that the writes that a fault-injection test recorded for one email address are linearizable.
 *
 * A depth-first search applies the writes one at a time to a model of the account. A valid order includes every
 * acknowledged write (`ok`), and ends in the observed final state. A write whose outcome is `unknown` may be included
 * or left out.
 */

import { type AccountWrite, mayHaveHappened, type Violation } from './history.ts';
import { type AccountLog, operationIds } from './split.ts';

/** Search limit. Real histories need few steps, because uids and generations constrain the order. */
const MAX_SEARCH_STEPS = 200_000;

/** The modeled account row; undefined if the email has no account. */
type AccountModel = { readonly uid: string; readonly verified: boolean; readonly generation: number } | undefined;

interface SearchState {
  /** The indexes of the writes that have been ordered so far. */
  readonly placed: ReadonlySet<number>;
  readonly account: AccountModel;
}

/**
 * Searches for a sequential order of the writes that explains their outcomes and the final state. The other rules
 * detect known kinds of violation; this search catches the rest.
 * @see Wing and Gong, Testing and Verifying Concurrent Objects, 1993
 */
export function linearizabilityViolations(log: AccountLog): readonly Violation[] {
  const { email, creates, verifies, passwordChanges, deletes, finalStates } = log;
  const writes: readonly AccountWrite[] = [...creates, ...verifies, ...passwordChanges, ...deletes]
    .filter(mayHaveHappened)
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const [finalState] = finalStates;
  if (writes.length === 0 || finalState === undefined) return [];
  const search = findOrder(writes, finalState.seen);
  if (search.found) return [];
  const unordered = writes.filter((write, index) => write.outcome === 'ok' && !search.deepest.has(index));
  const text = search.undecided
    ? `no order of ${writes.length} writes was found in ${MAX_SEARCH_STEPS} steps`
    : `the writes to ${email} are not linearizable`;
  // If all acknowledged writes could be ordered, the mismatch is in the final state, so report them all.
  return [
    { rule: 'no-order', subject: email, operations: operationIds(unordered.length > 0 ? unordered : writes), text },
  ];
}

function findOrder(writes: readonly AccountWrite[], finalState: AccountModel) {
  const stack: SearchState[] = [{ placed: new Set(), account: undefined }];
  const visited = new Set<string>();
  let deepest: ReadonlySet<number> = new Set();
  for (let steps = 0; steps < MAX_SEARCH_STEPS; steps += 1) {
    const state = stack.pop();
    if (state === undefined) return { found: false, undecided: false, deepest };
    if (state.placed.size > deepest.size) deepest = state.placed;
    const { isComplete, indexes } = findCandidates(writes, state.placed);
    if (isComplete && isSame(state.account, finalState)) return { found: true, undecided: false, deepest };
    for (const next of indexes.flatMap((index) => advance(writes, state, index))) {
      const key = stateKey(next);
      if (!visited.has(key)) stack.push(next);
      visited.add(key);
    }
  }
  return { found: false, undecided: true, deepest };
}

/** Returns the search state after one more write, or nothing if the write cannot succeed at that point. */
function advance(
  writes: readonly AccountWrite[],
  { placed, account }: SearchState,
  index: number,
): readonly SearchState[] {
  const write = writes[index];
  const applied = write === undefined ? undefined : apply(write, account);
  return applied === undefined ? [] : [{ placed: new Set(placed).add(index), account: applied.account }];
}

/**
 * Returns the writes that may come next. A write cannot come next if another remaining write was acknowledged before it
 * started. The caller pushes the result onto a stack, so the list is in reverse order of preference: the oldest
 * acknowledged write is last.
 */
function findCandidates(writes: readonly AccountWrite[], placed: ReadonlySet<number>) {
  const remaining = [...writes.keys()].filter((index) => !placed.has(index));
  const acknowledged = remaining.filter((index) => writes[index]?.outcome === 'ok');
  const earliestCompletion = Math.min(...acknowledged.map((index) => writes[index]?.completedAt ?? 0));
  const mayComeNext = (index: number) => (writes[index]?.invokedAt ?? 0) <= earliestCompletion;
  const unknown = remaining.filter((index) => writes[index]?.outcome === 'unknown');
  return {
    isComplete: acknowledged.length === 0,
    indexes: [...unknown.filter(mayComeNext).reverse(), ...acknowledged.filter(mayComeNext).reverse()],
  };
}

/** Applies a write to the model. Returns undefined if its precondition fails. */
function apply(write: AccountWrite, account: AccountModel): { readonly account: AccountModel } | undefined {
  const isSameAccount = account !== undefined && account.uid === write.uid;
  switch (write.kind) {
    case 'create': {
      const isFree = account === undefined || (account.uid === write.replacesUid && !account.verified);
      const { uid, verified, password } = write;
      return isFree ? { account: { uid, verified, generation: password.generation } } : undefined;
    }
    case 'verify':
      return isSameAccount ? { account: { ...account, verified: true } } : undefined;
    case 'set-password':
      if (!isSameAccount || account.generation !== write.seenGeneration) return undefined;
      return { account: { ...account, generation: write.password.generation } };
    case 'delete':
      return isSameAccount ? { account: undefined } : undefined;
  }
}

function isSame(account: AccountModel, finalState: AccountModel): boolean {
  if (account === undefined || finalState === undefined) return account === finalState;
  return (
    account.uid === finalState.uid &&
    account.verified === finalState.verified &&
    account.generation === finalState.generation
  );
}

function stateKey({ placed, account }: SearchState): string {
  return `${[...placed].sort((left, right) => left - right).join()} ${account?.uid} ${account?.verified} ${account?.generation}`;
}
