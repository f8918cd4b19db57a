/** Replays two devices that meet an empty storage, in every order of one interruption and in seeded random orders. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { HOUR_MS, MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { SEED } from '../../../../support/seed.ts';
import { ENGINES, SimulatedDesktop, SimulatedPhone } from './simulated-devices.ts';
import { type Kind, SteppedDevice } from './stepped-device.ts';
import type { ProtocolService, SendRequest } from './storage-service.ts';

type Instance = Pick<ProtocolService, 'user' | 'admin' | 'clock'>;

interface Setup {
  readonly kinds: readonly [Kind, Kind];
  readonly declined: readonly string[];
  /** Whether both devices have synced before, and the user has then deleted the data. */
  readonly wasDeleted: boolean;
  /** Without sessions, a stall already ends the lease. @default true */
  readonly hasSessions?: boolean;
  /** Whether the user turns their data types on again after a 503, which can cut the first list of engines short. */
  readonly checksDataTypes?: boolean;
}
type Wait = (ms: number) => void;
type Story = (first: SteppedDevice, second: SteppedDevice, wait: Wait) => Promise<unknown>;

const RANDOM_RUNS = Number(process.env['FUZZ_CASES'] ?? 40);
const ALL = Number.POSITIVE_INFINITY;
const STALL_MS = 2 * MINUTE_MS;
const LEASE_EXPIRY_MS = 11 * MINUTE_MS;
const PAIRS = {
  'two desktops': [SimulatedDesktop, SimulatedDesktop],
  'a desktop and a phone': [SimulatedDesktop, SimulatedPhone],
  'a phone and a desktop': [SimulatedPhone, SimulatedDesktop],
} as const;

/** What happens after some requests of the first device, before it continues. */
const INTERRUPTIONS: Readonly<Record<string, Story>> = {
  'the second syncs': (_first, second) => second.send(ALL),
  'the second waits for a slow upload': async (first, second, wait) => {
    for (let step = 0; step < 2; step += 1) {
      await second.send(ALL);
      wait(30_000);
      await first.send(1);
    }
    await second.send(ALL);
  },
  'the first restarts': (first) => first.restart(),
  'the first stalls, and the second gives up waiting': async (_first, second, wait) => {
    await second.send(ALL);
    wait(STALL_MS);
    await second.send(ALL);
  },
  'the first pauses, and the second takes over': (_first, second, wait) => {
    wait(LEASE_EXPIRY_MS);
    return second.send(ALL);
  },
  'the first sleeps, the second takes over, and the first wakes with a new token': async (first, second, wait) => {
    wait(LEASE_EXPIRY_MS);
    await second.send(ALL);
    wait(8 * HOUR_MS);
    first.renewToken();
  },
  'the first wakes with a new token after a takeover, and goes offline after one request': async (
    first,
    second,
    wait,
  ) => {
    wait(LEASE_EXPIRY_MS);
    await second.send(ALL);
    first.renewToken();
    await first.send(1);
    await first.goOffline();
  },
  'the first goes offline, and the second takes over': async (first, second, wait) => {
    await first.goOffline();
    wait(LEASE_EXPIRY_MS);
    await second.send(ALL);
  },
};

interface Step {
  readonly isFirst: boolean;
  /** A number sends that many requests. */
  readonly action: number | keyof typeof ACTIONS;
}

const ACTIONS = {
  sync: (device) => device.send(ALL),
  'sync tabs': (device) => device.send(ALL, ['tabs']),
  'go offline': (device) => device.goOffline(),
  'renew token': async (device) => device.renewToken(),
  stall: async (_device, wait) => wait(STALL_MS),
  pause: async (_device, wait) => wait(LEASE_EXPIRY_MS),
} satisfies Record<string, (device: SteppedDevice, wait: Wait) => Promise<unknown>>;

const RANDOM_STEPS = fc.array(
  fc.record<Step>({
    isFirst: fc.boolean(),
    action: fc.oneof(
      { weight: 2, arbitrary: fc.integer({ min: 1, max: 9 }) },
      { weight: 1, arbitrary: fc.constantFrom(...(Object.keys(ACTIONS) as (keyof typeof ACTIONS)[])) },
    ),
  }),
  { size: 'max', maxLength: 20 },
);

function storyOf(steps: readonly Step[]): Story {
  return async (first, second, wait) => {
    for (const { isFirst, action } of steps) {
      const device = isFirst ? first : second;
      await (typeof action === 'number' ? device.send(action) : ACTIONS[action](device, wait));
    }
  };
}

/** What remains stands for records that only one device has. */
function keepOwnRecords(devices: readonly SteppedDevice[]): void {
  for (const { device } of devices) for (const engine of ENGINES) device.records.set(engine, new Set([device.name]));
}

function turnOn(devices: readonly SteppedDevice[], engines: readonly string[]): void {
  for (const { device } of devices) if (device instanceof SimulatedDesktop) device.turnOn(engines);
}

/** @param instances share one database and one clock, and use `steppedWaitClock`. Requests go to each in turn. */
export function convergenceCases(instances: () => readonly [Instance, ...Instance[]]): void {
  let lastUid = 0;
  let requestCount = 0;

  async function expectConvergence(setup: Setup, story: Story, label = ''): Promise<void> {
    const { kinds, declined, wasDeleted, hasSessions = true, checksDataTypes = false } = setup;
    const all = instances();
    const [{ admin, clock }] = all;
    const uid = ++lastUid;
    const connect = (session: string, salt: string): SendRequest => {
      const claims = { salt, sid: hasSessions ? session.repeat(64) : undefined };
      const senders = all.map((instance) => instance.user(uid, claims));
      return (...request) => (senders[requestCount++ % senders.length] as SendRequest)(...request);
    };
    const first = new SteppedDevice('first', kinds[0], declined, (salt) => connect('a', salt));
    const second = new SteppedDevice('second', kinds[1], declined, (salt) => connect('b', salt));
    const wait = (ms: number) => {
      clock.ms += ms;
    };
    const syncInTurn = async (rounds: number) => {
      for (let turn = 0; turn < 2 * rounds; turn += 1) {
        await (turn % 2 === 0 ? first : second).send(ALL);
        wait(5 * MINUTE_MS);
      }
    };
    if (wasDeleted) {
      await syncInTurn(2);
      await admin.deleteData(uid);
      keepOwnRecords([first, second]);
    }
    await story(first, second, wait);
    await syncInTurn(6);
    const enabled = ENGINES.filter((engine) => !declined.includes(engine));
    if (checksDataTypes && (first.wasCutShort || second.wasCutShort)) {
      turnOn([first, second], enabled);
      await syncInTurn(2);
    }
    const results = [first, second].map(({ device: { records, enabled } }) => ({
      passwords: [...(records.get('passwords') ?? [])].sort(),
      bookmarks: [...(records.get('bookmarks') ?? [])].sort(),
      enabled,
    }));
    const expected = { passwords: ['first', 'second'], bookmarks: ['first', 'second'], enabled };
    expect({ label, results }).toEqual({ label, results: [expected, expected] });
  }

  for (const [pair, kinds] of Object.entries(PAIRS)) {
    test.each(Object.entries(INTERRUPTIONS))(`${pair} converge if after any request %s`, async (_name, interrupt) => {
      let hasEnded = false;
      for (let requests = 1; !hasEnded; requests += 1) {
        const story: Story = async (first, second, wait) => {
          hasEnded = await first.send(requests);
          await interrupt(first, second, wait);
        };
        await expectConvergence({ kinds, declined: ['addons'], wasDeleted: true }, story, `after ${requests} requests`);
      }
    });

    test(`${pair} converge in random orders`, () => {
      const setups = fc.record({
        declined: fc.subarray(['addons']),
        wasDeleted: fc.boolean(),
        hasSessions: fc.boolean(),
      });
      const property = fc.property(setups, RANDOM_STEPS, (setup, steps) =>
        expectConvergence({ ...setup, kinds, checksDataTypes: true }, storyOf(steps)),
      );
      return fc.assert(property, { seed: SEED, numRuns: RANDOM_RUNS });
    });
  }
}
