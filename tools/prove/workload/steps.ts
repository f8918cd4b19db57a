/**
 * The store operations of a simulated user. They run as the dbwriter's commands would, and are recorded in the history.
 */

import { FORGOT_CODE_TRIES } from '../../../app/accounts/lifetimes.ts';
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
  SessionEnd,
  SessionUse,
  SetPassword,
  TokenCreation,
  TokenUse,
  Verify,
} from '../history/history.ts';
import { newPassword, seenOf } from './passwords.ts';
import type { Recorder } from './recorder.ts';
import type { Testbed, TestbedRegion } from './testbed.ts';

const UID_BYTES = 16;
const ID_BYTES = 32;
const SEALED_KEY_BYTES = 48;
const DAY_MS = 86_400_000;
/** Shorter than the lifetime of every kind of one-time token. */
const TOKEN_LIFE_MS = 14 * 60_000;

export interface Person {
  readonly region: TestbedRegion;
  readonly recorder: Recorder;
  readonly testbed: Pick<Testbed, 'clock' | 'random'>;
  /** Each user is a separate client for the limit on confirmation reads. */
  readonly requester: Requester;
}

/** A user whose reads are not recorded. */
export type AccountReading = Omit<Person, 'recorder'>;

type Owner = Pick<SealedAccountRecord, 'uid' | 'normalizedEmail' | 'generation'>;

export async function readAccount(person: Person, email: string): Promise<SealedAccountRecord | undefined> {
  const { region, recorder, requester } = person;
  let account: SealedAccountRecord | undefined;
  await recorder.record<ReadAccount>(
    { kind: 'read-account', region: region.name, email, seen: undefined },
    async () => {
      account = await region.store.sealedAccountByEmail(email, requester);
      return { outcome: 'ok', seen: seenOf(account) };
    },
  );
  return account;
}

/** @returns the account and the outcome. With `unknown`, the account may exist. */
export async function createAccount(
  { region, recorder, testbed }: Person,
  { email, replacesUid }: { email: string; replacesUid: string | undefined },
): Promise<{ account: SealedAccountRecord; outcome: Outcome }> {
  const { clock, random } = testbed;
  const uid = random.hex(UID_BYTES);
  const generation = clock.time();
  const { mark, ...password } = newPassword({ uid, generation }, random);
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
  const asked = {
    kind: 'create',
    region: region.name,
    email,
    uid,
    replacesUid,
    verified: false,
    password: mark,
  } as const;
  const outcome = await recorder.record<Create>(asked, async () => ({
    outcome: (await region.store.createAccount(account, { replacesUid, events: [] })) === 'created' ? 'ok' : 'refused',
  }));
  return { account, outcome };
}

export function verify({ region, recorder }: Person, { uid, normalizedEmail }: Owner): Promise<Outcome> {
  const asked = { kind: 'verify', region: region.name, email: normalizedEmail, uid } as const;
  return recorder.record<Verify>(asked, async () => {
    const marked = await region.store.markVerified({ uid, normalizedEmail }, { unlock: false, events: [] });
    return { outcome: marked === 'unknown-account' ? 'refused' : 'ok' };
  });
}

/** Sets a new password, conditional on the generation that was read. */
export function setPassword(
  { region, recorder, testbed }: Person,
  { uid, normalizedEmail, generation: seenGeneration }: Owner,
): Promise<Outcome> {
  const generation = Math.max(testbed.clock.time(), seenGeneration + 1);
  const { mark, ...password } = newPassword({ uid, generation }, testbed.random);
  const asked = { kind: 'set-password', region: region.name, email: normalizedEmail, uid, seenGeneration } as const;
  return recorder.record<SetPassword>({ ...asked, password: mark }, async () => {
    const set = await region.store.setPassword({ uid, normalizedEmail }, { seenGeneration, password, events: [] });
    return { outcome: set === 'set' ? 'ok' : 'refused' };
  });
}

export function deleteAccount(
  { region, recorder, testbed }: Person,
  { uid, normalizedEmail }: Owner,
): Promise<Outcome> {
  const asked = { kind: 'delete', region: region.name, email: normalizedEmail, uid } as const;
  return recorder.record<Delete>(asked, async () => {
    const options = { deadAt: testbed.clock.time(), onlyUnverified: false, events: [] };
    const deleted = await region.store.deleteAccount({ uid, normalizedEmail }, options);
    return { outcome: deleted === 'deleted' ? 'ok' : 'refused' };
  });
}

/** Builds a new session record. */
export function newSession(
  { uid, generation }: Pick<Owner, 'uid' | 'generation'>,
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
export async function openSession({ region, recorder, testbed }: Person, owner: Owner): Promise<string> {
  const { uid, generation, normalizedEmail } = owner;
  const session = newSession(owner, testbed);
  const { storedId } = session;
  const asked = { kind: 'session-birth', region: region.name, storedId, uid, generation } as const;
  await recorder.record<SessionCreation>(asked, async () => {
    await region.store.createSession(session, { normalizedEmail, events: [] });
    return { outcome: 'ok' };
  });
  return storedId;
}

export function endSession({ region, recorder, testbed }: Person, storedId: string): Promise<Outcome> {
  return recorder.record<SessionEnd>({ kind: 'session-death', region: region.name, storedId }, async () => {
    await region.store.killSession(storedId, { deadAt: testbed.clock.time() });
    return { outcome: 'ok' };
  });
}

export function useSession(person: Person, storedId: string): Promise<Outcome> {
  const { region, recorder } = person;
  return recorder.record<SessionUse>({ kind: 'session-use', region: region.name, storedId }, async () => ({
    outcome: (await isSessionUsable(person, storedId)) ? 'ok' : 'refused',
  }));
}

export async function isSessionUsable(
  { region, requester, testbed }: AccountReading,
  storedId: string,
): Promise<boolean> {
  const found = await region.store.sessionWithAccount(storedId, requester);
  return liveSession(found, { now: testbed.clock.time(), idleMsMax: DAY_MS }) !== undefined;
}

/** Builds a new one-time token record. */
export function newToken(
  { uid, generation }: Pick<Owner, 'uid' | 'generation'>,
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
export async function openToken(
  { region, recorder, testbed }: Person,
  owner: Owner,
  kind: OneTimeTokenKind,
): Promise<string> {
  const { uid, generation, normalizedEmail } = owner;
  const token = newToken(owner, kind, testbed);
  const { storedId } = token;
  const newestOf = kind === 'keyFetchToken' ? undefined : `${kind} of ${uid}`;
  const expiresAt = testbed.clock.now() + TOKEN_LIFE_MS;
  const asked = { kind: 'token-birth', region: region.name, storedId, uid, generation } as const;
  await recorder.record<TokenCreation>({ ...asked, tokenKind: kind, newestOf, expiresAt }, async () => {
    await region.store.createOneTimeToken(token, { normalizedEmail });
    return { outcome: 'ok' };
  });
  return storedId;
}

/** Consumes a token as commands do: checks that it is valid, and then takes it. */
export function takeToken(person: Person, kind: OneTimeTokenKind, storedId: string): Promise<Outcome> {
  const { region, recorder, testbed } = person;
  return recorder.record<TokenUse>({ kind: 'token-use', region: region.name, storedId }, async () => {
    if (!(await isTokenUsable(person, kind, storedId))) return { outcome: 'refused' };
    const taken = await region.store.takeOneTimeToken(kind, storedId, { deadAt: testbed.clock.time() });
    return { outcome: taken ? 'ok' : 'refused' };
  });
}

export async function isTokenUsable(
  { region, requester, testbed }: AccountReading,
  kind: OneTimeTokenKind,
  storedId: string,
): Promise<boolean> {
  const found = await region.store.oneTimeTokenWithAccount(kind, storedId, requester);
  return liveOneTimeToken(found, { now: testbed.clock.time() }) !== undefined;
}
