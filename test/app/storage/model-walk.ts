/** Model-based test: a store must match the reference model on random operation sequences. */

import { expect } from '@jest/globals';
import * as fc from 'fast-check';
import { liveSession } from '../../../app/storage/live-tokens.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type {
  DeviceRecord,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
} from '../../../app/storage/records.ts';
import { createModelStore } from './model.ts';
import {
  accountOf,
  CREATED_AT,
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
export async function expectMatchesModel(open: () => AccountStore, { runs }: { runs: number }): Promise<void> {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: STEPS_MAX, size: 'max' }), async (steps) => {
      freshRecords();
      const state: RunState = { made: 0, accounts: [], sessions: [], tokens: [], devices: [] };
      const store = open();
      const model = createModelStore();
      for (const { name, ...choice } of steps) {
        const action = STEPS[name]?.(state, choice) ?? none;
        expect({ name, answer: await action(store) }).toEqual({ name, answer: await action(model) });
      }
      expect(await usableState(store, state)).toEqual(await usableState(model, state));
    }),
    { numRuns: runs },
  );
}

type Model = ReturnType<typeof createModelStore>;
type Action = (subject: Model) => Promise<unknown>;

/** The records created so far, including revoked ones. Later operations pick from them. */
interface RunState {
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

const none: Action = async () => undefined;
const events: [] = [];
const pick = <Value>(list: readonly Value[], index: number): Value | undefined => list[index % list.length];
const fresh = (state: RunState): number => {
  state.made += 1;
  return state.made;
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
const STEPS: Readonly<Record<string, (state: RunState, choice: Choice) => Action>> = {
  createAccount: (state, { first, second, flag, at }) => {
    const normalizedEmail = emailNumber(first);
    const replaced = pick(
      state.accounts.filter((account) => account.normalizedEmail === normalizedEmail),
      second,
    );
    const replacesUid = flag ? replaced?.uid : undefined;
    const account = make(state.accounts, accountOf(fresh(state), { normalizedEmail, createdAt: at }));
    return (subject) => subject.createAccount(account, { replacesUid, events });
  },
  setPassword: (state, { first, second }) => {
    const account = pick(state.accounts, first);
    const seenGeneration = CREATED_AT + (second % 3);
    const password = passwordOf(second, seenGeneration + 1);
    return account ? (subject) => subject.setPassword(account, { seenGeneration, password, events }) : none;
  },
  markVerified: (state, { first }) => {
    const account = pick(state.accounts, first);
    return account ? (subject) => subject.markVerified(account, { unlock: false, events }) : none;
  },
  deleteAccount: (state, { first, flag: onlyUnverified, at: deadAt }) => {
    const account = pick(state.accounts, first);
    return account ? (subject) => subject.deleteAccount(account, { deadAt, onlyUnverified, events }) : none;
  },
  createSession: (state, { first }) => {
    const account = pick(state.accounts, first);
    if (account === undefined) return none;
    const session = make(state.sessions, sessionOf(fresh(state), account));
    return async (subject) => {
      const generation = await generationOf(subject, account);
      if (generation !== undefined) await subject.createSession({ ...session, generation }, { ...account, events });
    };
  },
  killSession: (state, { first, at: deadAt }) => {
    const session = pick(state.sessions, first);
    return session ? (subject) => subject.killSession(session.storedId, { deadAt }) : none;
  },
  registerDevice: (state, { first }) => {
    const session = pick(state.sessions, first);
    if (session === undefined) return none;
    const device = make(state.devices, deviceOf(fresh(state), session));
    // Commands call this only for live sessions.
    return async (subject) => ((await isLive(subject, session)) ? subject.registerDevice(device) : undefined);
  },
  updateDevice: (state, { first, second, at }) => {
    const device = pick(state.devices, first);
    const session = pick(
      state.sessions.filter(({ uid }) => uid === device?.uid),
      second,
    );
    if (device === undefined || session === undefined) return none;
    const { uid, id } = device;
    const change = { uid, id, sessionStoredId: session.storedId, name: `at ${at}` };
    return async (subject) => ((await isLive(subject, session)) ? subject.updateDevice(change) : undefined);
  },
  killDevice: (state, { first, at: deadAt }) => {
    const device = pick(state.devices, first);
    return device ? (subject) => subject.killDevice(device, { deadAt }) : none;
  },
  createOneTimeToken: (state, { first, second }) => {
    const account = pick(state.accounts, first);
    const kind = pick(['keyFetchToken', 'passwordForgotToken', 'accountResetToken'] as const, second);
    if (account === undefined || kind === undefined) return none;
    const token = make(state.tokens, tokenOf(kind, fresh(state), account));
    return async (subject) => {
      const generation = await generationOf(subject, account);
      if (generation !== undefined) await subject.createOneTimeToken({ ...token, generation }, account);
    };
  },
  takeOneTimeToken: (state, { first, at: deadAt }) => {
    const token = pick(state.tokens, first);
    return token ? (subject) => subject.takeOneTimeToken(token.kind, token.storedId, { deadAt }) : none;
  },
  spendTry: (state, { first }) => {
    const token = pick(state.tokens, first);
    return token ? (subject) => subject.spendTry(token.storedId) : none;
  },
};

async function live(subject: Model, { storedId }: SessionRecord) {
  const found = liveSession(await subject.sessionWithAccount(storedId, REQUESTER), {
    now: CREATED_AT,
    maxIdleMs: 1000,
  });
  return found && { token: found.token, uid: found.account.uid };
}

async function isLive(subject: Model, session: SessionRecord): Promise<boolean> {
  return (await live(subject, session)) !== undefined;
}

/** Collects the usable accounts, sessions, devices and tokens. */
async function usableState(subject: Model, { accounts, sessions, tokens }: RunState) {
  const emails = Array.from({ length: EMAILS }, (_, number) => emailNumber(number));
  return {
    accounts: await Promise.all(emails.map((email) => subject.accountByEmail(email, REQUESTER))),
    sessions: await Promise.all(sessions.map((session) => live(subject, session))),
    devices: await Promise.all(accounts.map((account) => subject.devicesOf(account))),
    tokens: await Promise.all(
      tokens.map(({ kind, storedId }) => subject.takeOneTimeToken(kind, storedId, { deadAt: CREATED_AT })),
    ),
  };
}

const step = fc.record({
  name: fc.constantFrom(...Object.keys(STEPS)),
  first: fc.nat(20),
  second: fc.nat(20),
  flag: fc.boolean(),
  at: fc.integer({ min: CREATED_AT, max: CREATED_AT + 9 }),
});
