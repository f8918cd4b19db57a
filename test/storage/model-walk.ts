/** Model-based test: a store must match the reference model on random operation sequences. */

import { expect } from '@jest/globals';
import fc from 'fast-check';
import { liveSession } from '../../app/storage/live-tokens.ts';
import type { AccountStore } from '../../app/storage/ports.ts';
import type {
  DeviceRecord,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
} from '../../app/storage/records.ts';
import { createModelStore } from './model.ts';
import {
  accountOf,
  BIRTH,
  deviceOf,
  emailOf,
  freshRecords,
  passwordOf,
  REQUESTER,
  sessionOf,
  tokenOf,
} from './records.ts';

const STEPS_MAX = 40;
/** Few emails, so that accounts collide. */
const EMAILS = 2;

/**
 * Runs random sequences, and compares every result and the final usable state.
 * @param open returns the store for a run, which may be reused.
 * @throws Error with the seed of a failing run.
 */
export async function expectAsModel(open: () => AccountStore, { runs }: { runs: number }): Promise<void> {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 10, maxLength: STEPS_MAX, size: 'max' }), async (steps) => {
      freshRecords();
      const world: World = { made: 0, accounts: [], sessions: [], tokens: [], devices: [] };
      const [store, model] = [open(), createModelStore()];
      for (const { name, ...choice } of steps) {
        const take = STEPS[name]?.(world, choice) ?? none;
        expect({ name, answer: await take(store) }).toEqual({ name, answer: await take(model) });
      }
      expect(await holdings(store, world)).toEqual(await holdings(model, world));
    }),
    { numRuns: runs },
  );
}

type Model = ReturnType<typeof createModelStore>;
type Take = (subject: Model) => Promise<unknown>;

/** The records created so far, including revoked ones. Later operations pick from them. */
interface World {
  made: number;
  readonly accounts: SealedAccountRecord[];
  readonly sessions: SessionRecord[];
  readonly tokens: OneTimeTokenRecord[];
  readonly devices: DeviceRecord[];
}
interface Choice {
  readonly first: number;
  readonly second: number;
  readonly flag: boolean;
  readonly at: number;
}

const none: Take = async () => undefined;
const events: [] = [];
const pick = <Value>(list: readonly Value[], index: number): Value | undefined => list[index % list.length];
const fresh = (world: World): number => {
  world.made += 1;
  return world.made;
};
const make = <Value>(list: Value[], value: Value): Value => {
  list.push(value);
  return value;
};
const emailNumber = (number: number) => emailOf(`meeting${number % EMAILS}`);

/**
 * Returns the generation for a new token, or undefined if the account is gone. The model revokes tokens eagerly and a
 * store compares generations, so they agree only on tokens issued for a live account at its current generation.
 */
const generationOf = async (subject: Model, { uid, normalizedEmail }: SealedAccountRecord) => {
  const account = await subject.accountByEmail(normalizedEmail, REQUESTER);
  return account?.uid === uid ? account.generation : undefined;
};

/** Operation generators. Each picks or adds records, and returns an action to run on both stores. */
const STEPS: Readonly<Record<string, (world: World, choice: Choice) => Take>> = {
  createAccount: (world, { first, second, flag, at }) => {
    const normalizedEmail = emailNumber(first);
    const replaced = pick(
      world.accounts.filter((account) => account.normalizedEmail === normalizedEmail),
      second,
    );
    const replacesUid = flag ? replaced?.uid : undefined;
    const account = make(world.accounts, accountOf(fresh(world), { normalizedEmail, createdAt: at }));
    return (subject) => subject.createAccount(account, { replacesUid, events });
  },
  setPassword: (world, { first, second }) => {
    const account = pick(world.accounts, first);
    const seenGeneration = BIRTH + (second % 3);
    const password = passwordOf(second, seenGeneration + 1);
    return account ? (subject) => subject.setPassword(account, { seenGeneration, password, events }) : none;
  },
  markVerified: (world, { first }) => {
    const account = pick(world.accounts, first);
    return account ? (subject) => subject.markVerified(account, { unlock: false, events }) : none;
  },
  deleteAccount: (world, { first, flag: onlyUnverified, at: deadAt }) => {
    const account = pick(world.accounts, first);
    return account ? (subject) => subject.deleteAccount(account, { deadAt, onlyUnverified, events }) : none;
  },
  createSession: (world, { first }) => {
    const account = pick(world.accounts, first);
    if (account === undefined) return none;
    const session = make(world.sessions, sessionOf(fresh(world), account));
    return async (subject) => {
      const generation = await generationOf(subject, account);
      if (generation !== undefined) await subject.createSession({ ...session, generation }, { ...account, events });
    };
  },
  killSession: (world, { first, at: deadAt }) => {
    const session = pick(world.sessions, first);
    return session ? (subject) => subject.killSession(session.storedId, { deadAt }) : none;
  },
  registerDevice: (world, { first }) => {
    const session = pick(world.sessions, first);
    if (session === undefined) return none;
    const device = make(world.devices, deviceOf(fresh(world), session));
    // Commands call this only for live sessions.
    return async (subject) => ((await isLive(subject, session)) ? subject.registerDevice(device) : undefined);
  },
  updateDevice: (world, { first, second, at }) => {
    const device = pick(world.devices, first);
    const session = pick(
      world.sessions.filter(({ uid }) => uid === device?.uid),
      second,
    );
    if (device === undefined || session === undefined) return none;
    const { uid, id } = device;
    const change = { uid, id, sessionStoredId: session.storedId, name: `at ${at}` };
    return async (subject) => ((await isLive(subject, session)) ? subject.updateDevice(change) : undefined);
  },
  killDevice: (world, { first, at: deadAt }) => {
    const device = pick(world.devices, first);
    return device ? (subject) => subject.killDevice(device, { deadAt }) : none;
  },
  createOneTimeToken: (world, { first, second }) => {
    const account = pick(world.accounts, first);
    const kind = pick(['keyFetchToken', 'passwordForgotToken', 'accountResetToken'] as const, second);
    if (account === undefined || kind === undefined) return none;
    const token = make(world.tokens, tokenOf(kind, fresh(world), account));
    return async (subject) => {
      const generation = await generationOf(subject, account);
      if (generation !== undefined) await subject.createOneTimeToken({ ...token, generation }, account);
    };
  },
  takeOneTimeToken: (world, { first, at: deadAt }) => {
    const token = pick(world.tokens, first);
    return token ? (subject) => subject.takeOneTimeToken(token.kind, token.storedId, { deadAt }) : none;
  },
  spendTry: (world, { first }) => {
    const token = pick(world.tokens, first);
    return token ? (subject) => subject.spendTry(token.storedId) : none;
  },
};

async function live(subject: Model, { storedId }: SessionRecord) {
  const found = liveSession(await subject.sessionWithAccount(storedId, REQUESTER), { now: BIRTH, idleMsMax: 1000 });
  return found && { token: found.token, uid: found.account.uid };
}

async function isLive(subject: Model, session: SessionRecord): Promise<boolean> {
  return (await live(subject, session)) !== undefined;
}

/** Collects the usable accounts, sessions, devices and tokens. */
async function holdings(subject: Model, { accounts, sessions, tokens }: World) {
  const emails = Array.from({ length: EMAILS }, (_, number) => emailNumber(number));
  return {
    accounts: await Promise.all(emails.map((email) => subject.accountByEmail(email, REQUESTER))),
    sessions: await Promise.all(sessions.map((session) => live(subject, session))),
    devices: await Promise.all(accounts.map((account) => subject.devicesOf(account))),
    tokens: await Promise.all(
      tokens.map(({ kind, storedId }) => subject.takeOneTimeToken(kind, storedId, { deadAt: BIRTH })),
    ),
  };
}

const step = fc.record({
  name: fc.constantFrom(...Object.keys(STEPS)),
  first: fc.nat(20),
  second: fc.nat(20),
  flag: fc.boolean(),
  at: fc.integer({ min: BIRTH, max: BIRTH + 9 }),
});
