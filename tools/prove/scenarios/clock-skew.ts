/**
 * Fault-injection scenario `clock.skew`: a writer whose clock is ten minutes ahead changes a row, and then a writer
 * with a correct clock changes it again. The second change must win.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { DeviceRecord, SealedAccountRecord, SessionRecord } from '../../../app/storage/records.ts';
import type { StoreEnvironment } from '../environment/environment.ts';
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
import { realClock, type TestbedClock } from '../workload/testbed.ts';

const CLOCK_SKEW_MS = 600_000;
const ROUNDS = 100;
const CONCURRENCY = 4;
/**
 * The wait between the two changes. If the first change has not replicated yet, a second change in the other region is
 * concurrent with it, and is not required to win.
 */
const REPLICATION_WAIT_MS = 1000;

/**
 * The two writers and the account that they change. `ahead` has the fast clock and writes first. `later` has the
 * correct clock and writes second, in the same region or in the other region.
 */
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
    await waitForReplication();
    await later.store.killSession(session.storedId, { deadAt: Date.now() });
    await ahead.store.touchSession(session.storedId, {
      lastAccessAt: ahead.testbed.clock.time() + 1,
      userAgent: random.hex(4),
    });
    return !(await isSessionUsable(later, session.storedId));
  },
  'a device that was renamed later': async ({ ahead, later, account, random }) => {
    const device = await createDevice(ahead, account, random);
    await ahead.store.updateDevice({ ...deviceKey(device), name: 'ahead' });
    await waitForReplication();
    await later.store.updateDevice({ ...deviceKey(device), name: 'later' });
    const [listed] = await later.store.devicesOf(account);
    return listed?.device.name === 'later';
  },
  'a device that was destroyed later': async ({ ahead, later, account, random }) => {
    const device = await createDevice(ahead, account, random);
    await ahead.store.updateDevice({ ...deviceKey(device), name: 'ahead' });
    await waitForReplication();
    await later.store.killDevice(device, { deadAt: Date.now() });
    const remainingDevices = await later.store.devicesOf(account);
    return remainingDevices.length === 0 && !(await isSessionUsable(later, device.sessionStoredId));
  },
  'a password that was set later': async ({ ahead, later, account, random }) => {
    await setPassword(ahead, account);
    const current = await later.store.confirmedAccount(account, later.requester);
    if (current === undefined) return false;
    const { fingerprint, ...password } = newPassword({ uid: account.uid, generation: current.generation + 1 }, random);
    const outcome = await later.store.setPassword(account, {
      seenGeneration: current.generation,
      password,
      events: [],
    });
    const updated = await later.store.confirmedAccount(account, later.requester);
    return (
      outcome === 'set' && updated?.generation === fingerprint.generation && updated.authSalt === password.authSalt
    );
  },
  'an account that was deleted later, and made anew': async ({ ahead, later, account }) => {
    await setPassword(ahead, account);
    const deleted = await later.store.deleteAccount(account, { deadAt: Date.now(), onlyUnverified: false, events: [] });
    const { account: recreated, outcome } = await createAccount(later, {
      email: account.email,
      replacesUid: undefined,
    });
    const byEmail = await later.store.accountByEmail(account.email, later.requester);
    const byUid = await later.store.accountByUid(recreated.uid, later.requester);
    return deleted === 'deleted' && outcome === 'ok' && byEmail?.uid === recreated.uid && byUid?.uid === recreated.uid;
  },
  'a one-time token that a later one replaces': async ({ ahead, later, account }) => {
    const kind = 'accountResetToken';
    const { normalizedEmail } = account;
    const first = newToken(account, kind, ahead.testbed);
    const second = newToken(account, kind, later.testbed);
    await ahead.store.createOneTimeToken(first, { normalizedEmail });
    await waitForReplication();
    await later.store.createOneTimeToken(second, { normalizedEmail });
    return (await isTokenUsable(later, kind, second.storedId)) && !(await isTokenUsable(later, kind, first.storedId));
  },
  'a counter that was changed later': async ({ ahead, later, random }) => {
    const key = `skew-${random.hex(8)}`;
    const recordAt = (now: number, hits: number) => ({
      hits,
      windowStartedAt: now,
      blockedUntil: 0,
      expiresAt: now + CLOCK_SKEW_MS,
    });
    const skewedNow = ahead.testbed.clock.time();
    await ahead.store.changeLimit(key, { now: skewedNow, change: () => recordAt(skewedNow, 1) });
    const now = Date.now();
    await later.store.changeLimit(key, { now, change: () => recordAt(now, 2) });
    const counter = await later.store.changeLimit(key, { now, change: (record) => record });
    // Rate limit counters are per region, so this check does not wait for replication.
    return counter?.hits === 2;
  },
};

export const clockSkew: Scenario<StoreEnvironment> = {
  name: 'clock.skew',
  maxRatio: 0,
  run: async ({ environment, scale, seed, runName, progress }) => {
    const rounds = scaled(ROUNDS, scale, { atLeast: 4 });
    const random = createRandom(seed);
    const lostCounts = new Map(Object.keys(CHANGES).map((what) => [what, 0]));
    const changes = Array.from({ length: rounds }, (_, round) => round).flatMap((round) =>
      Object.entries(CHANGES).map(([what, change]) => ({ what, change, round })),
    );
    let startedCount = 0;
    await forEachConcurrent(changes, { atOnce: CONCURRENCY }, async ({ what, change, round }) => {
      const email = `${runName}-${startedCount}@example.org`;
      startedCount += 1;
      progress(`${startedCount} of ${changes.length} changes`);
      const aheadRegion = random.pick(environment.regions);
      const createWriter = async (region: string, aheadMs: number) => {
        const store = await environment.store(region, { aheadMs });
        const clock: TestbedClock = { ...realClock, time: () => Date.now() + aheadMs };
        const recorder = createRecorder(clock, 'skew');
        return {
          store,
          region: { name: region, store },
          recorder,
          testbed: { clock, random },
          requester: { clientAddress: email },
        };
      };
      const ahead = await createWriter(aheadRegion, CLOCK_SKEW_MS);
      const later = await createWriter(round % 2 === 0 ? aheadRegion : random.pick(environment.regions), 0);
      const { account } = await createAccount(ahead, { email, replacesUid: undefined });
      if (!(await change({ ahead, later, account, random }))) lostCounts.set(what, (lostCounts.get(what) ?? 0) + 1);
    });
    const total = [...lostCounts.values()].reduce((sum, count) => sum + count, 0);
    return {
      tried: `${changes.length} changes after those of a writer whose clock is ${CLOCK_SKEW_MS / 60_000} minutes ahead, half of them in the same region`,
      findings: [...lostCounts].map(([what, count]) => expectZero(`${what}: lost`, count)),
      value: total,
      unit: 'later changes lost',
      limit: changes.length,
      details: { lost: Object.fromEntries(lostCounts) },
    };
  },
};

function waitForReplication(): Promise<void> {
  return realClock.sleep(REPLICATION_WAIT_MS);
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

function deviceKey({ uid, id, sessionStoredId }: DeviceRecord) {
  return { uid, id, sessionStoredId };
}
