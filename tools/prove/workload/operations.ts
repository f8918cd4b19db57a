/**
 * The store operations of a simulated user in fault-injection tests. They call the store as the real services do, and
 * are recorded for the consistency checker. In field names, `sealed` means encrypted, and `deadAt` is the time of a
 * deletion or revocation.
 */

import { FORGOT_CODE_TRIES } from '../../../app/domain/accounts/lifetimes.ts';
import { DAY_MS } from '../../../app/platform/durations.ts';
import { liveOneTimeToken, liveSession } from '../../../app/storage/live-tokens.ts';
import type { Requester } from '../../../app/storage/ports.ts';
import type {
  OneTimeTokenKind,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
} from '../../../app/storage/records.ts';
import type {
  Create,
  Delete,
  Outcome,
  ReadAccount,
  SessionCreation,
  SessionRevocation,
  SessionUse,
  SetPassword,
  TokenCreation,
  TokenUse,
  Verify,
} from '../history/history.ts';
import { newPassword, toObservedAccount } from './passwords.ts';
import type { Recorder } from './recorder.ts';
import type { Testbed, TestbedRegion } from './testbed.ts';

const UID_BYTES = 16;
const ID_BYTES = 32;
const SEALED_KEY_BYTES = 48;
/** How long the checker expects a one-time token to stay valid. Every kind of one-time token lives longer than this. */
const TOKEN_LIFETIME_MS = 14 * 60_000;

export interface SimulatedUser {
  readonly region: TestbedRegion;
  readonly recorder: Recorder;
  readonly testbed: Pick<Testbed, 'clock' | 'random'>;
  /** Identifies the user to the store, which limits cross-region reads per client. */
  readonly requester: Requester;
}

/** A user whose reads are not recorded. */
export type UnrecordedUser = Omit<SimulatedUser, 'recorder'>;

type AccountRef = Pick<SealedAccountRecord, 'uid' | 'normalizedEmail' | 'generation'>;

export async function readAccount(user: SimulatedUser, email: string): Promise<SealedAccountRecord | undefined> {
  const { region, recorder, requester } = user;
  let account: SealedAccountRecord | undefined;
  await recorder.record<ReadAccount>(
    { kind: 'read-account', region: region.name, email, seen: undefined },
    async () => {
      account = await region.store.sealedAccountByEmail(email, requester);
      return { outcome: 'ok', seen: toObservedAccount(account) };
    },
  );
  return account;
}

/** @returns the account and the outcome. With `unknown`, the account may exist. */
export async function createAccount(
  { region, recorder, testbed }: SimulatedUser,
  { email, replacesUid }: { email: string; replacesUid: string | undefined },
): Promise<{ account: SealedAccountRecord; outcome: Outcome }> {
  const { clock, random } = testbed;
  const uid = random.hex(UID_BYTES);
  const generation = clock.time();
  const { fingerprint, ...password } = newPassword({ uid, generation }, random);
  const account: SealedAccountRecord = {
    ...password,
    uid,
    email,
    normalizedEmail: email,
    verified: false,
    createdAt: generation,
    lockedAt: null,
    locale: null,
    sealedEmailCode: `prove.${random.hex(SEALED_KEY_BYTES)}`,
    sealedUnlockCode: null,
  };
  const invocation = {
    kind: 'create',
    region: region.name,
    email,
    uid,
    replacesUid,
    verified: false,
    password: fingerprint,
  } as const;
  const outcome = await recorder.record<Create>(invocation, async () => ({
    outcome: (await region.store.createAccount(account, { replacesUid, events: [] })) === 'created' ? 'ok' : 'refused',
  }));
  return { account, outcome };
}

export function verifyAccount(
  { region, recorder }: SimulatedUser,
  { uid, normalizedEmail }: AccountRef,
): Promise<Outcome> {
  const invocation = { kind: 'verify', region: region.name, email: normalizedEmail, uid } as const;
  return recorder.record<Verify>(invocation, async () => {
    const result = await region.store.markVerified({ uid, normalizedEmail }, { unlock: false, events: [] });
    return { outcome: result === 'unknown-account' ? 'refused' : 'ok' };
  });
}

/** Sets a new password, provided that the account's generation (password version) has not changed since it was read. */
export function setPassword(
  { region, recorder, testbed }: SimulatedUser,
  { uid, normalizedEmail, generation: seenGeneration }: AccountRef,
): Promise<Outcome> {
  const generation = Math.max(testbed.clock.time(), seenGeneration + 1);
  const { fingerprint, ...password } = newPassword({ uid, generation }, testbed.random);
  const invocation = {
    kind: 'set-password',
    region: region.name,
    email: normalizedEmail,
    uid,
    seenGeneration,
  } as const;
  return recorder.record<SetPassword>({ ...invocation, password: fingerprint }, async () => {
    const result = await region.store.setPassword({ uid, normalizedEmail }, { seenGeneration, password, events: [] });
    return { outcome: result === 'set' ? 'ok' : 'refused' };
  });
}

export function deleteAccount(
  { region, recorder, testbed }: SimulatedUser,
  { uid, normalizedEmail }: AccountRef,
): Promise<Outcome> {
  const invocation = { kind: 'delete', region: region.name, email: normalizedEmail, uid } as const;
  return recorder.record<Delete>(invocation, async () => {
    const options = { deadAt: testbed.clock.time(), onlyUnverified: false, events: [] };
    const result = await region.store.deleteAccount({ uid, normalizedEmail }, options);
    return { outcome: result === 'deleted' ? 'ok' : 'refused' };
  });
}

/** Builds a new session record. */
export function newSession(
  { uid, generation }: Pick<AccountRef, 'uid' | 'generation'>,
  { clock, random }: Pick<Testbed, 'clock' | 'random'>,
): SessionRecord {
  const now = clock.time();
  return {
    storedId: random.hex(ID_BYTES),
    uid,
    generation,
    sealedHawkKey: random.hex(SEALED_KEY_BYTES),
    createdAt: now,
    lastAccessAt: now,
    syncedAt: null,
    userAgent: null,
    deviceId: null,
    clientId: null,
    scope: null,
    deadAt: null,
  };
}

/** @returns the session's stored id, even if the write failed. */
export async function issueSession({ region, recorder, testbed }: SimulatedUser, owner: AccountRef): Promise<string> {
  const { uid, generation, normalizedEmail } = owner;
  const session = newSession(owner, testbed);
  const { storedId } = session;
  const invocation = { kind: 'session-birth', region: region.name, storedId, uid, generation } as const;
  await recorder.record<SessionCreation>(invocation, async () => {
    await region.store.createSession(session, { normalizedEmail, events: [] });
    return { outcome: 'ok' };
  });
  return storedId;
}

export function revokeSession({ region, recorder, testbed }: SimulatedUser, storedId: string): Promise<Outcome> {
  return recorder.record<SessionRevocation>({ kind: 'session-death', region: region.name, storedId }, async () => {
    await region.store.killSession(storedId, { deadAt: testbed.clock.time() });
    return { outcome: 'ok' };
  });
}

export function useSession(user: SimulatedUser, storedId: string): Promise<Outcome> {
  const { region, recorder } = user;
  return recorder.record<SessionUse>({ kind: 'session-use', region: region.name, storedId }, async () => ({
    outcome: (await isSessionUsable(user, storedId)) ? 'ok' : 'refused',
  }));
}

export async function isSessionUsable(
  { region, requester, testbed }: UnrecordedUser,
  storedId: string,
): Promise<boolean> {
  const stored = await region.store.sessionWithAccount(storedId, requester);
  return liveSession(stored, { now: testbed.clock.time(), maxIdleMs: DAY_MS }) !== undefined;
}

/** Builds a new one-time token record. */
export function newToken(
  { uid, generation }: Pick<AccountRef, 'uid' | 'generation'>,
  kind: OneTimeTokenKind,
  { clock, random }: Pick<Testbed, 'clock' | 'random'>,
): OneTimeTokenRecord {
  return {
    kind,
    storedId: random.hex(ID_BYTES),
    uid,
    generation,
    sealedHawkKey: random.hex(SEALED_KEY_BYTES),
    createdAt: clock.time(),
    payload: null,
    triesLeft: kind === 'passwordForgotToken' ? FORGOT_CODE_TRIES : 0,
    deadAt: null,
  };
}

/** @returns the token's stored id, even if the write failed. */
export async function issueToken(
  { region, recorder, testbed }: SimulatedUser,
  owner: AccountRef,
  kind: OneTimeTokenKind,
): Promise<string> {
  const { uid, generation, normalizedEmail } = owner;
  const token = newToken(owner, kind, testbed);
  const { storedId } = token;
  // A new token supersedes the account's older tokens of the same kind, except for key fetch tokens.
  const newestOf = kind === 'keyFetchToken' ? undefined : `${kind} of ${uid}`;
  const expiresAt = testbed.clock.now() + TOKEN_LIFETIME_MS;
  const invocation = { kind: 'token-birth', region: region.name, storedId, uid, generation } as const;
  await recorder.record<TokenCreation>({ ...invocation, tokenKind: kind, newestOf, expiresAt }, async () => {
    await region.store.createOneTimeToken(token, { normalizedEmail });
    return { outcome: 'ok' };
  });
  return storedId;
}

/** Checks that a one-time token is valid and then consumes it, as the real services do. */
export function consumeToken(user: SimulatedUser, kind: OneTimeTokenKind, storedId: string): Promise<Outcome> {
  const { region, recorder, testbed } = user;
  return recorder.record<TokenUse>({ kind: 'token-use', region: region.name, storedId }, async () => {
    if (!(await isTokenUsable(user, kind, storedId))) return { outcome: 'refused' };
    const wasConsumed = await region.store.takeOneTimeToken(kind, storedId, { deadAt: testbed.clock.time() });
    return { outcome: wasConsumed ? 'ok' : 'refused' };
  });
}

export async function isTokenUsable(
  { region, requester, testbed }: UnrecordedUser,
  kind: OneTimeTokenKind,
  storedId: string,
): Promise<boolean> {
  const stored = await region.store.oneTimeTokenWithAccount(kind, storedId, requester);
  return liveOneTimeToken(stored, { now: testbed.clock.time() }) !== undefined;
}
