/** Plays a story of password changes, recoveries and interrupted syncs on a storage service, and reports how it ends. */

import * as fc from 'fast-check';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { PasswordDesktop } from './password-desktop.ts';
import { ENGINES } from './simulated-devices.ts';
import { SteppedDevice } from './stepped-device.ts';
import type { SendRequest, StorageService } from './storage-service.ts';

export const HISTORY_DAYS = 30;
const LOGINS = ['bank', 'shop'];
const ALL = Number.POSITIVE_INFINITY;
/** Further engines would only add requests. */
const DECLINED = ENGINES.filter((engine) => !['passwords', 'bookmarks'].includes(engine));
/** The clock of a long run passes the default expiry of a token. */
const NEVER = 1e12;

type Step =
  | { readonly kind: 'sync' | 'restart' | 'go offline'; readonly device: number }
  | { readonly kind: 'send'; readonly device: number; readonly requests: number }
  | { readonly kind: 'change' | 'change and sync'; readonly device: number; readonly login: string }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'delete data' | 'reset password' };

export interface Story {
  readonly deviceCount: number;
  readonly steps: readonly Step[];
}

export const STORIES: fc.Arbitrary<Story> = fc.integer({ min: 2, max: 3 }).chain((deviceCount) => {
  const device = fc.nat(deviceCount - 1);
  const login = fc.constantFrom(...LOGINS);
  const sync = fc.record({ kind: fc.constant('sync'), device });
  const change = fc.record({ kind: fc.constantFrom('change', 'change and sync', 'change and sync'), device, login });
  const wait = (...choices: number[]) => fc.record({ kind: fc.constant('wait'), ms: fc.constantFrom(...choices) });
  const send = fc.record({ kind: fc.constant('send'), device, requests: fc.integer({ min: 1, max: 16 }) });
  const interrupt = fc.record({ kind: fc.constantFrom('restart', 'go offline'), device });
  const recovery = fc.record({ kind: fc.constantFrom('delete data', 'reset password') });
  const ordinary = fc.oneof(change, change, sync, wait(MINUTE_MS, HOUR_MS, 3 * DAY_MS, (HISTORY_DAYS + 1) * DAY_MS));
  const refilling = fc.oneof(send, send, sync, wait(2 * MINUTE_MS, HOUR_MS), interrupt, change);
  // A desktop uploads its passwords with about its twelfth request.
  const stall = fc.tuple(send, wait(2 * MINUTE_MS), sync);
  const round = fc.tuple(
    fc.array(ordinary, { maxLength: 6 }),
    recovery,
    fc.oneof(stall, fc.constant([])),
    fc.array(refilling, { maxLength: 6 }),
  );
  return fc.array(round, { minLength: 1, maxLength: 2 }).map((rounds) => ({ deviceCount, steps: rounds.flat(2) }));
});

interface Rules {
  readonly service: StorageService;
  /** Without sessions, the lease always ends after 50 idle seconds. */
  readonly hasSessions: boolean;
}

/** How a story has ended for one login. */
export interface Ending {
  /** Whether its newest password is on all devices. */
  readonly isRight: boolean;
  /** Its changes that a recovery found not uploaded. */
  readonly unsentChanges: number;
  /** Its changes that were uploaded at most the history's days before a recovery. */
  readonly recentUploads: number;
  /** Whether the history has had the newest password. */
  readonly isNewestInHistory: boolean;
}

let lastUid = 0;

/** The service must use `steppedWaitClock`. @returns an ending for each login */
export async function play({ deviceCount, steps }: Story, { service, hasSessions }: Rules): Promise<Ending[]> {
  const { clock, admin } = service;
  let uid = ++lastUid;
  const owner = `owner ${uid}`;
  const changes: { login: string; password: string }[] = [];
  const versions = new Set<string>();
  const recoveryTimesMs: number[] = [];

  const connect = (index: number, salt: string): SendRequest => {
    // A password reset gives every device a new session.
    const sid = hasSessions ? `${index}${uid}`.padEnd(64, 'f') : undefined;
    const send = service.user(uid, { salt, sid, fxa_uid: owner, expires: NEVER });
    return (...request) => {
      clock.ms += 20;
      return send(...request);
    };
  };
  const devices = Array.from(
    { length: deviceCount },
    (_, index) => new SteppedDevice(`device ${index}:`, PasswordDesktop, DECLINED, (salt) => connect(index, salt)),
  );
  const desktops = devices.map(({ device }) =>
    Object.assign(device as PasswordDesktop, { now: () => clock.ms / 1000 }),
  );
  const syncInTurn = async (rounds: number) => {
    for (const device of Array.from({ length: rounds }, () => devices).flat()) {
      await device.send(ALL);
      clock.ms += 5 * MINUTE_MS;
    }
  };
  const readVersions = async () => {
    const page = service.user(uid, { fxa_uid: owner, password_history_at: clock.ms, expires: NEVER });
    const { status, json } = await page('GET', '/password-history');
    for (const { payload } of status === 200 ? Object(json).versions : []) versions.add(JSON.parse(payload).password);
  };
  const change = (index: number, login: string) => {
    clock.ms += 10_000;
    const password = `password ${changes.length}`;
    changes.push({ login, password });
    desktops[index]?.change(login, password);
  };
  const recover = async (isReset: boolean) => {
    await readVersions();
    recoveryTimesMs.push(clock.ms);
    if (!isReset) return admin.deleteData(uid, { isByUser: true });
    await admin.revokeUploads(uid);
    uid = ++lastUid;
    for (const device of devices) await device.restart();
  };
  const run = async (step: Step): Promise<unknown> => {
    if (step.kind === 'wait') {
      await readVersions();
      clock.ms += step.ms;
      return undefined;
    }
    if (!('device' in step)) return recover(step.kind === 'reset password');
    const device = devices[step.device] as SteppedDevice;
    if ('login' in step) change(step.device, step.login);
    if (step.kind === 'restart') return device.restart();
    if (step.kind === 'go offline') return device.goOffline();
    if (step.kind === 'change') return undefined;
    return device.send(step.kind === 'send' ? step.requests : ALL);
  };

  for (const login of LOGINS) desktops[0]?.change(login, 'original');
  await syncInTurn(1);
  for (const step of steps) await run(step);
  await syncInTurn(6);
  await readVersions();

  const uploadTimes = new Map(desktops.flatMap((desktop) => [...desktop.uploadTimes]));
  const isRecent = (seconds: number) =>
    recoveryTimesMs.some((ms) => ms > seconds * 1000 && ms - seconds * 1000 < HISTORY_DAYS * DAY_MS);
  return LOGINS.map((login) => {
    const passwords = changes.filter((each) => each.login === login).map(({ password }) => password);
    const newest = passwords.at(-1) ?? 'original';
    const times = passwords.flatMap((password) => uploadTimes.get(password) ?? []);
    return {
      isRight: desktops.every(({ logins }) => logins.get(login)?.password === newest),
      unsentChanges: passwords.length - times.length,
      recentUploads: times.filter(isRecent).length,
      isNewestInHistory: versions.has(newest),
    };
  });
}
