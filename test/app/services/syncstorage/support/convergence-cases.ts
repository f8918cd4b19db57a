/** Replays two devices that meet an empty storage, in every order of one interruption and in seeded random orders. */

import { expect, test } from '@jest/globals';
import fc from 'fast-check';
import { HOUR_MS, MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { SEED } from '../../../../support/seed.ts';
import { ENGINES, SimulatedDesktop, type SimulatedDevice, SimulatedPhone } from './simulated-devices.ts';
import type { ProtocolService, SendRequest } from './storage-service.ts';

type Instance = Pick<ProtocolService, 'user' | 'admin' | 'clock'>;
type Kind = typeof SimulatedDesktop | typeof SimulatedPhone;

/** A device whose requests are sent only when the test says so. */
class SteppedDevice {
  readonly device: SimulatedDevice;
  readonly #connect: (salt: string) => SendRequest;
  #sendRequest: SendRequest;
  #tokenCount = 0;
  #sync: Promise<unknown> | undefined;
  #arrival = Promise.withResolvers<void>();
  #release: (isDelivered: boolean) => void = () => undefined;

  constructor(name: string, kind: Kind, declined: readonly string[], connect: (salt: string) => SendRequest) {
    this.#connect = connect;
    this.#sendRequest = connect(name);
    const transport = async (...request: Parameters<SendRequest>) => {
      const isDelivered = await new Promise<boolean>((resolve) => {
        this.#release = resolve;
        this.#arrival.resolve();
      });
      return isDelivered ? this.#sendRequest(...request) : undefined;
    };
    this.device = new kind(name, transport, declined);
  }

  /** Sends the next requests of the running sync, or of a new one. @returns whether that sync has ended */
  async send(count: number, only?: readonly string[]): Promise<boolean> {
    if (this.#sync === undefined) await this.#untilNextRequest(() => this.#start(only));
    for (let sent = 0; sent < count && this.#sync !== undefined; sent += 1)
      await this.#untilNextRequest(() => this.#release(true));
    return this.#sync === undefined;
  }

  renewToken(): void {
    this.#tokenCount += 1;
    this.#sendRequest = this.#connect(`${this.device.name}${this.#tokenCount}`);
  }

  /** Fails all remaining requests of the running sync. */
  async goOffline(): Promise<void> {
    while (this.#sync !== undefined) await this.#untilNextRequest(() => this.#release(false));
  }

  #start(only: readonly string[] | undefined): void {
    this.#sync = this.device.sync(only).then(() => {
      this.#sync = undefined;
    });
  }

  async #untilNextRequest(proceed: () => void): Promise<void> {
    this.#arrival = Promise.withResolvers();
    proceed();
    await Promise.race([this.#arrival.promise, this.#sync]);
  }
}

interface Setup {
  readonly kinds: readonly [Kind, Kind];
  readonly declined: readonly string[];
  /** Whether both devices have synced before, and the user has then deleted the data. */
  readonly wasDeleted: boolean;
}
type Wait = (ms: number) => void;
type Story = (first: SteppedDevice, second: SteppedDevice, wait: Wait) => Promise<unknown>;

const RANDOM_RUNS = Number(process.env['FUZZ_CASES'] ?? 40);
const ALL = Number.POSITIVE_INFINITY;
const PAIRS = {
  'two desktops': [SimulatedDesktop, SimulatedDesktop],
  'a desktop and a phone': [SimulatedDesktop, SimulatedPhone],
  'a phone and a desktop': [SimulatedPhone, SimulatedDesktop],
} as const;

/** What happens after some requests of the first device, before it continues. */
const INTERRUPTIONS: Readonly<Record<string, Story>> = {
  'the second syncs': (_first, second) => second.send(ALL),
  'the first pauses, and the second takes over': (_first, second, wait) => {
    wait(2 * MINUTE_MS);
    return second.send(ALL);
  },
  'the first sleeps, the second takes over, and the first wakes with a new token': async (first, second, wait) => {
    wait(2 * MINUTE_MS);
    await second.send(ALL);
    wait(8 * HOUR_MS);
    first.renewToken();
  },
  'the first wakes with a new token after a takeover, and goes offline after one request': async (
    first,
    second,
    wait,
  ) => {
    wait(2 * MINUTE_MS);
    await second.send(ALL);
    first.renewToken();
    await first.send(1);
    await first.goOffline();
  },
  'the first goes offline, and the second takes over': async (first, second, wait) => {
    await first.goOffline();
    wait(2 * MINUTE_MS);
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
  pause: async (_device, wait) => wait(2 * MINUTE_MS),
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

/** @param instances share one database and one clock. Requests go to each in turn. */
export function convergenceCases(instances: () => readonly [Instance, ...Instance[]]): void {
  let lastUid = 0;
  let requestCount = 0;

  async function expectConvergence({ kinds, declined, wasDeleted }: Setup, story: Story, label = ''): Promise<void> {
    const all = instances();
    const [{ admin, clock }] = all;
    const uid = ++lastUid;
    const connect = (salt: string): SendRequest => {
      const senders = all.map((instance) => instance.user(uid, { salt }));
      return (...request) => (senders[requestCount++ % senders.length] as SendRequest)(...request);
    };
    const first = new SteppedDevice('first', kinds[0], declined, connect);
    const second = new SteppedDevice('second', kinds[1], declined, connect);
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
      // These stand for records that only one device has.
      for (const { device } of [first, second])
        for (const engine of ENGINES) device.records.set(engine, new Set([device.name]));
    }
    await story(first, second, wait);
    await syncInTurn(6);
    const results = [first, second].map(({ device: { records, enabled } }) => ({
      passwords: [...(records.get('passwords') ?? [])].sort(),
      bookmarks: [...(records.get('bookmarks') ?? [])].sort(),
      enabled,
    }));
    const enabled = ENGINES.filter((engine) => !declined.includes(engine));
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
      });
      const property = fc.asyncProperty(setups, RANDOM_STEPS, (setup, steps) =>
        expectConvergence({ ...setup, kinds }, storyOf(steps)),
      );
      return fc.assert(property, { seed: SEED, numRuns: RANDOM_RUNS });
    });
  }
}
