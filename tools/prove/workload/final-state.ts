/** Reads the final state after a fault-injection workload: every account and token that it used, in every region. */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type {
  FinalAccount,
  FinalState,
  FinalToken,
  Operation,
  SessionCreation,
  TokenCreation,
} from '../history/history.ts';
import { isSessionUsable, isTokenUsable, type UnrecordedUser } from './operations.ts';
import { canLogIn, toObservedAccount } from './passwords.ts';
import { retryStoreCall } from './retry-store-call.ts';
import type { Testbed, TestbedRegion } from './testbed.ts';

/** Poll interval for rows on which the regions disagree. */
const POLL_INTERVAL_MS = 500;

interface FinalStateOptions {
  readonly operations: readonly Operation[];
  readonly atOnce: number;
  readonly onProgress?: (read: number, total: number) => void;
}

/** An account (by email) or a token to read. */
type Subject = { readonly email: string } | { readonly creation: SessionCreation | TokenCreation };

/** @throws StoreUnavailable if a region cannot be read completely. */
export function readFinalState(testbed: Testbed, { operations, ...options }: FinalStateOptions): Promise<FinalState> {
  return readSubjects(testbed, { subjects: listSubjects(operations), ...options });
}

/**
 * Reads the final state, and rereads differences until the regions agree or the timeout expires.
 * @returns the state, the initial number of differences, and the ms until convergence.
 */
export async function readConvergedState(
  testbed: Testbed,
  { operations, timeoutMs, ...options }: FinalStateOptions & { readonly timeoutMs: number },
): Promise<{ final: FinalState; differedAtFirst: number; convergedMs: number }> {
  const { now, sleep } = testbed.clock;
  const subjects = listSubjects(operations);
  let final = await readSubjects(testbed, { subjects, ...options });
  const startedAt = now();
  let divergent = subjects.filter(differsIn(final));
  const differedAtFirst = divergent.length;
  while (divergent.length > 0 && now() - startedAt < timeoutMs) {
    await sleep(POLL_INTERVAL_MS);
    final = merge(final, await readSubjects(testbed, { subjects: divergent, ...options }));
    divergent = divergent.filter(differsIn(final));
  }
  return { final, differedAtFirst, convergedMs: differedAtFirst === 0 ? 0 : now() - startedAt };
}

function listSubjects(operations: readonly Operation[]): readonly Subject[] {
  const emails = new Set(operations.flatMap((operation) => ('email' in operation ? [operation.email] : [])));
  const creations = operations.filter(
    (operation) => operation.kind === 'session-birth' || operation.kind === 'token-birth',
  );
  return [...[...emails].map((email) => ({ email })), ...creations.map((creation) => ({ creation }))];
}

async function readSubjects(
  testbed: Testbed,
  { subjects, atOnce, onProgress }: Omit<FinalStateOptions, 'operations'> & { subjects: readonly Subject[] },
): Promise<FinalState> {
  const accounts: FinalAccount[] = [];
  const tokens: FinalToken[] = [];
  const reads = testbed.regions.flatMap((region) => subjects.map((subject) => ({ region, subject })));
  await forEachConcurrent(reads, { atOnce }, async ({ region, subject }) => {
    const read = async () => {
      if ('email' in subject) accounts.push(await readFinalAccount(region, subject.email));
      else tokens.push(await readFinalToken({ region, testbed }, subject.creation));
    };
    await retryStoreCall(read, { pause: testbed.clock.sleep });
    onProgress?.(accounts.length + tokens.length, reads.length);
  });
  return { at: testbed.clock.now(), accounts, tokens };
}

/** Returns a predicate for whether the regions disagree on a subject. */
function differsIn({ accounts, tokens }: FinalState): (subject: Subject) => boolean {
  const accountsByEmail = Map.groupBy(accounts, ({ email }) => email);
  const tokensById = Map.groupBy(tokens, ({ storedId }) => storedId);
  return (subject) => {
    const regionStates =
      'email' in subject ? accountsByEmail.get(subject.email) : tokensById.get(subject.creation.storedId);
    return new Set(regionStates?.map(({ region, ...state }) => JSON.stringify(state))).size > 1;
  };
}

function merge(before: FinalState, after: FinalState): FinalState {
  const emails = new Set(after.accounts.map(({ email }) => email));
  const storedIds = new Set(after.tokens.map(({ storedId }) => storedId));
  return {
    at: after.at,
    accounts: [...before.accounts.filter(({ email }) => !emails.has(email)), ...after.accounts],
    tokens: [...before.tokens.filter(({ storedId }) => !storedIds.has(storedId)), ...after.tokens],
  };
}

async function readFinalToken(
  context: Pick<UnrecordedUser, 'region' | 'testbed'>,
  creation: SessionCreation | TokenCreation,
): Promise<FinalToken> {
  const { storedId } = creation;
  const reader: UnrecordedUser = { ...context, requester: { clientAddress: storedId } };
  const usable =
    creation.kind === 'session-birth'
      ? await isSessionUsable(reader, storedId)
      : await isTokenUsable(reader, creation.tokenKind, storedId);
  return { region: context.region.name, storedId, usable };
}

async function readFinalAccount({ name, store }: TestbedRegion, email: string): Promise<FinalAccount> {
  const requester = { clientAddress: email };
  const account = await store.sealedAccountByEmail(email, requester);
  const accountByUid = account === undefined ? undefined : await store.sealedAccountByUid(account.uid, requester);
  return {
    region: name,
    email,
    seen: toObservedAccount(account),
    inDirectory: accountByUid !== undefined,
    opens: account !== undefined && canLogIn(account),
  };
}
