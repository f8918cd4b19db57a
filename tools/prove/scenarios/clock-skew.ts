/**
 * Fault-injection scenario `clock.skew`: a writer whose clock is ten minutes ahead changes a row, and then a writer
 * with a correct clock changes it again. The second change must win.
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { DeviceRecord, SealedAccountRecord, SessionRecord } from '../../../app/storage/records.ts';
import { expectZero, type Scenario, scaled } from '../scenario.ts';
import {
  createAccount,
  isSessionUsable,
  isTokenUsable,
  newSession,
  newToken,
  type SimulatedUser,
  setPassword,
} from '../workload/operations.ts';
import { newPassword } from '../workload/passwords.ts';
import { createRandom, type Random } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { type Clock, realClock } from '../workload/testbed.ts';

const AHEAD_MS = 600_000;
const ROUNDS = 100;
const CONCURRENCY = 4;
/** Time allowed for replication. A write in the other region before that would be concurrent instead of later. */
const REPLICATED_MS = 1000;

/** The two writers and the account that they change. The writers may be in the same region or in different regions. */
interface Writers {
  readonly ahead: SimulatedUser & { readonly store: AccountStore };
  readonly later: SimulatedUser & { readonly store: AccountStore };
  readonly account: SealedAccountRecord;
  readonly random: Random;
}

/** Performs both changes, and resolves to whether the later change won. */
type Change = (writers: Writers) => Promise<boolean>;

const CHANGES: Readonly<Record<string, Change>> = {
  'a session that was ended later': async ({ ahead, later, account, random }) => {
    const session = await createSession(ahead, account);
    await ahead.store.touchSession(session.storedId, { lastAccessAt: ahead.testbed.clock.time(), userAgent: 'ahead' });
    await replicated();
    await later.store.killSession(session.storedId, { deadAt: Date.now() });
    await ahead.store.touchSession(session.storedId, {
      lastAccessAt: ahead.testbed.clock.time() + 1,
      userAgent: random.hex(4),
    });
    return !(await isSessionUsable(later, session.storedId));
  },
  'a device that was renamed later': async ({ ahead, later, account, random }) => {
    const device = await createDevice(ahead, account, random);
    await ahead.store.updateDevice({ ...keyOf(device), name: 'ahead' });
    await replicated();
    await later.store.updateDevice({ ...keyOf(device), name: 'later' });
    const [found] = await later.store.devicesOf(account);
    return found?.device.name === 'later';
  },
  'a device that was destroyed later': async ({ ahead, later, account, random }) => {
    const device = await createDevice(ahead, account, random);
    await ahead.store.updateDevice({ ...keyOf(device), name: 'ahead' });
    await replicated();
    await later.store.killDevice(device, { deadAt: Date.now() });
    const left = await later.store.devicesOf(account);
    return left.length === 0 && !(await isSessionUsable(later, device.sessionStoredId));
  },
  'a password that was set later': async ({ ahead, later, account, random }) => {
    await setPassword(ahead, account);
    const seen = await later.store.confirmedAccount(account, later.requester);
    if (seen === undefined) return false;
    const { fingerprint, ...password } = newPassword({ uid: account.uid, generation: seen.generation + 1 }, random);
    const set = await later.store.setPassword(account, { seenGeneration: seen.generation, password, events: [] });
    const now = await later.store.confirmedAccount(account, later.requester);
    return set === 'set' && now?.generation === fingerprint.generation && now.authSalt === password.authSalt;
  },
  'an account that was deleted later, and made anew': async ({ ahead, later, account }) => {
    await setPassword(ahead, account);
    const deleted = await later.store.deleteAccount(account, { deadAt: Date.now(), onlyUnverified: false, events: [] });
    const { account: next, outcome } = await createAccount(later, { email: account.email, replacesUid: undefined });
    const found = await later.store.accountByEmail(account.email, later.requester);
    const byUid = await later.store.accountByUid(next.uid, later.requester);
    return deleted === 'deleted' && outcome === 'ok' && found?.uid === next.uid && byUid?.uid === next.uid;
  },
  'a one-time token that a later one replaces': async ({ ahead, later, account }) => {
    const kind = 'accountResetToken';
    const { normalizedEmail } = account;
    const [first, second] = [newToken(account, kind, ahead.testbed), newToken(account, kind, later.testbed)];
    await ahead.store.createOneTimeToken(first, { normalizedEmail });
    await replicated();
    await later.store.createOneTimeToken(second, { normalizedEmail });
    return (await isTokenUsable(later, kind, second.storedId)) && !(await isTokenUsable(later, kind, first.storedId));
  },
  'a counter that was changed later': async ({ ahead, later, random }) => {
    const key = `skew-${random.hex(8)}`;
    const recordAt = (now: number, hits: number) => ({
      hits,
      windowStartedAt: now,
      blockedUntil: 0,
      expiresAt: now + AHEAD_MS,
    });
    const before = ahead.testbed.clock.time();
    await ahead.store.changeLimit(key, { now: before, change: () => recordAt(before, 1) });
    const now = Date.now();
    await later.store.changeLimit(key, { now, change: () => recordAt(now, 2) });
    const left = await later.store.changeLimit(key, { now, change: (record) => record });
    // Rate limit counters are per region, so this check does not wait for replication.
    return left?.hits === 2;
  },
};

export const clockSkew: Scenario = {
  name: 'clock.skew',
  maxRatio: 0,
  run: async ({ environment, scale, seed, runName, progress }) => {
    const rounds = scaled(ROUNDS, scale, { atLeast: 4 });
    const random = createRandom(seed);
    const lost = new Map(Object.keys(CHANGES).map((what) => [what, 0]));
    const changes = Array.from({ length: rounds }, (_, round) => round).flatMap((round) =>
      Object.entries(CHANGES).map(([what, change]) => ({ what, change, round })),
    );
    let begun = 0;
    await forEachConcurrent(changes, { atOnce: CONCURRENCY }, async ({ what, change, round }) => {
      const email = `${runName}-${begun}@example.org`;
      begun += 1;
      progress(`${begun} of ${changes.length} changes`);
      const aheadRegion = random.pick(environment.regions);
      const createWriter = async (region: string, aheadMs: number) => {
        const store = await environment.store(region, { aheadMs });
        const clock: Clock = { ...realClock, time: () => Date.now() + aheadMs };
        const recorder = createRecorder(clock, 'skew');
        return {
          store,
          region: { name: region, store },
          recorder,
          testbed: { clock, random },
          requester: { clientAddress: email },
        };
      };
      const ahead = await createWriter(aheadRegion, AHEAD_MS);
      const later = await createWriter(round % 2 === 0 ? aheadRegion : random.pick(environment.regions), 0);
      const { account } = await createAccount(ahead, { email, replacesUid: undefined });
      if (!(await change({ ahead, later, account, random }))) lost.set(what, (lost.get(what) ?? 0) + 1);
    });
    const total = [...lost.values()].reduce((sum, count) => sum + count, 0);
    return {
      tried: `${changes.length} changes after those of a writer whose clock is ${AHEAD_MS / 60_000} minutes ahead, half of them in the same region`,
      findings: [...lost].map(([what, count]) => expectZero(`${what}: lost`, count)),
      value: total,
      unit: 'later changes lost',
      limit: changes.length,
      details: { lost: Object.fromEntries(lost) },
    };
  },
};

function replicated(): Promise<void> {
  return realClock.pause(REPLICATED_MS);
}

async function createSession(
  { store, testbed }: Writers['ahead'],
  account: SealedAccountRecord,
): Promise<SessionRecord> {
  const session = newSession(account, testbed);
  await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  return session;
}

async function createDevice(
  ahead: Writers['ahead'],
  account: SealedAccountRecord,
  random: Random,
): Promise<DeviceRecord> {
  const { storedId } = await createSession(ahead, account);
  const device: DeviceRecord = {
    uid: account.uid,
    id: random.hex(16),
    sessionStoredId: storedId,
    name: 'born',
    type: 'desktop',
    createdAt: ahead.testbed.clock.time(),
    pushCallback: null,
    pushPublicKey: null,
    pushAuthKey: null,
    availableCommands: null,
  };
  const { outcome } = await ahead.store.registerDevice(device);
  if (outcome !== 'registered') throw new Error(`a device was not registered: ${outcome}`);
  return device;
}

function keyOf({ uid, id, sessionStoredId }: DeviceRecord) {
  return { uid, id, sessionStoredId };
}
