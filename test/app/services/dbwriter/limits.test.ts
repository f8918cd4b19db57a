/** Tests the rate limit rules and their store-backed counters with a fake clock. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { LimitedAction } from '../../../../app/dbwriter-protocol/limit-commands.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { type CountersOptions, createCounters } from '../../../../app/services/dbwriter/limits/counters.ts';
import { createLimits, type Limits } from '../../../../app/services/dbwriter/limits/limits.ts';
import { createMailAllowances, type MailAllowance } from '../../../../app/services/dbwriter/limits/mail-allowances.ts';
import {
  BAD_LOGIN_RULE,
  blockedSeconds,
  countHit,
  STATUS_RULE,
} from '../../../../app/services/dbwriter/limits/rules.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { LimitRecord } from '../../../../app/storage/records.ts';
import { openStoreFixture, type StoreFixture } from '../../../support/store-fixture.ts';
import { accountOf } from '../../storage/records.ts';

const MAIL = { to: 'me@example.org', kind: 'reset-password', generation: 1 } as const;

describe('a rule', () => {
  test.each([
    ['status', STATUS_RULE, 5],
    ['bad login', BAD_LOGIN_RULE, 2],
  ] as const)('for %s allows its quota, then blocks for 15 minutes', (_name, rule, hits) => {
    let record: LimitRecord | undefined;
    for (let count = 1; count <= hits; count += 1) {
      record = countHit(record, { rule, now: 1000 * count });
      expect(blockedSeconds(record, 1000 * count)).toBe(0);
    }
    record = countHit(record, { rule, now: 10_000 });
    expect(blockedSeconds(record, 10_000)).toBe(900);
    // Hits during a block do not extend it.
    record = countHit(record, { rule, now: 500_000 });
    expect(blockedSeconds(record, 500_000)).toBe(410);
    expect(blockedSeconds(record, 910_000)).toBe(0);
    expect(countHit(record, { rule, now: 910_000 }).hits).toBe(1);
  });

  test('resets when its window expires', () => {
    let record: LimitRecord | undefined;
    for (const now of [0, 1, 2, 15 * MINUTE_MS]) record = countHit(record, { rule: STATUS_RULE, now });
    expect(record).toEqual({ hits: 1, windowStartedAt: 15 * MINUTE_MS, blockedUntil: 0, expiresAt: 30 * MINUTE_MS });
  });
});

describe('store-backed limits', () => {
  let fixture: StoreFixture;
  let limits: Limits;
  beforeEach(async () => {
    fixture = await openStoreFixture();
    const now = () => fixture.clock.now;
    limits = createLimits({ store: fixture.store, now, enabled: true, lockout: true, hashKey: Buffer.alloc(32, 1) });
  });
  afterEach(() => fixture.close());

  const login = { action: 'accountLogin', clientAddress: '192.0.2.1', email: 'Me@example.org' } as const;
  const failure = { clientAddress: '192.0.2.1', email: 'me@example.org' };

  const limitRequest = {
    action: 'passwordForgotSendCode',
    clientAddress: '192.0.2.1',
    email: 'me@example.org',
  } as const;

  test("requests that send no email do not use the recipient's quota", async () => {
    for (let calls = 0; calls < 101; calls += 1)
      await limits.check({ ...limitRequest, clientAddress: `198.51.100.${calls}` });
    expect(await limits.check(limitRequest)).toEqual({ outcome: 'allowed' });
  });

  test('failed emails are limited even though they hold no allowance', async () => {
    for (let tried = 0; tried <= 100; tried += 1) {
      expect(await limits.check({ ...limitRequest, clientAddress: `198.51.100.${tried}` })).toEqual({
        outcome: 'allowed',
      });
      const place = await limits.takeMailAllowance(MAIL);
      await place?.release({ wasSent: false });
    }
    expect(await limits.check(limitRequest)).toMatchObject({ outcome: 'blocked', scope: 'email' });
  });

  test('three wrong passwords block only that IP and email pair, until a reset', async () => {
    for (let count = 0; count < 3; count += 1) await limits.recordFailure(failure);
    expect(await limits.check(login)).toEqual({
      outcome: 'blocked',
      retryAfterSeconds: 900,
      scope: 'address-and-email',
    });
    expect(await limits.check({ ...login, clientAddress: '192.0.2.2' })).toEqual({ outcome: 'allowed' });
    expect(await limits.check({ ...login, email: 'other@example.org' })).toEqual({ outcome: 'allowed' });
    await limits.recordRecovery(failure);
    expect(await limits.check(login)).toEqual({ outcome: 'allowed' });
  });

  test('the 21st wrong password in three hours from any IP locks the account, and 15 idle minutes reset the count', async () => {
    const fail = (count: number) => limits.recordFailure({ ...failure, clientAddress: `192.0.2.${count}` });
    for (let count = 1; count <= 20; count += 1) {
      expect(await fail(count)).toEqual({ lock: false });
      fixture.clock.now += 9 * MINUTE_MS - 1;
    }
    expect(await fail(21)).toEqual({ lock: true });
    fixture.clock.now += MINUTE_MS;
    for (let count = 22; count <= 41; count += 1) expect(await fail(count)).toEqual({ lock: false });
    fixture.clock.now += 16 * MINUTE_MS;
    expect(await fail(42)).toEqual({ lock: false });
  });

  test('a ban blocks every action for a day', async () => {
    await limits.ban({ clientAddress: '192.0.2.1' });
    await limits.ban({ email: 'Banned@example.org' });
    expect(await limits.check({ action: 'accountLock', clientAddress: '192.0.2.1' })).toEqual({
      outcome: 'blocked',
      retryAfterSeconds: 86_400,
      scope: 'address',
    });
    expect(await limits.check({ ...login, clientAddress: '192.0.2.3', email: 'banned@example.org' })).toMatchObject({
      scope: 'email',
    });
    await limits.ban({ clientAddress: '2001:db8::1' });
    expect(await limits.check({ ...login, clientAddress: '2001:db8:0:0::/64' })).toMatchObject({ scope: 'address' });
    fixture.clock.now += 24 * 60 * MINUTE_MS;
    expect(await limits.check(login)).toEqual({ outcome: 'allowed' });
  });

  test('concurrent hits are all counted', async () => {
    const all = await Promise.all(
      Array.from({ length: 20 }, () => limits.check({ action: 'accountStatusCheck', clientAddress: '192.0.2.9' })),
    );
    expect(all.filter(({ outcome }) => outcome === 'allowed')).toHaveLength(5);
  });
});

test('a check during a store outage causes no unhandled rejection', async () => {
  let calls = 0;
  const changeLimit = async () => {
    calls += 1;
    await new Promise((resolve) => setTimeout(resolve, calls === 1 ? 20 : 0));
    throw new StoreUnavailable('gone');
  };
  const limits = createLimits({
    store: { changeLimit, accountByEmail: changeLimit },
    now: Date.now,
    hashKey: Buffer.alloc(32, 1),
    enabled: true,
    lockout: true,
  });
  const unhandled: unknown[] = [];
  const note = (error: unknown) => void unhandled.push(error);
  process.on('unhandledRejection', note);
  const limitRequest = { action: 'accountLogin', clientAddress: '192.0.2.1', email: 'me@example.org' } as const;
  await expect(limits.check(limitRequest)).rejects.toThrow('gone');
  process.off('unhandledRejection', note);
  expect(unhandled).toEqual([]);
});

/** An in-memory counter store. */
function memoryLimits(): CountersOptions['store'] {
  const records = new Map<string, LimitRecord | undefined>();
  return {
    changeLimit: async (key, { now, change }) => {
      const record = records.get(key);
      records.set(key, change(record !== undefined && record.expiresAt > now ? record : undefined));
      return records.get(key);
    },
  };
}

const someMail = fc.record({
  pauseMs: fc.oneof(fc.nat(5000), fc.nat(20 * MINUTE_MS)),
  wireMs: fc.oneof(fc.constant(0), fc.nat(5000), fc.nat(14 * MINUTE_MS)),
  wasSent: fc.boolean(),
});

test('allows exactly three emails per 15 minutes, regardless of mail server delays and failures', () =>
  fc.assert(
    fc.property(fc.array(someMail, { maxLength: 40 }), async (mails) => {
      const clock = { now: 1_700_000_000_000 };
      const now = () => clock.now;
      const counters = createCounters({ store: memoryLimits(), now, hashKey: Buffer.alloc(32, 1) });
      const allowances = createMailAllowances({ counters, now });
      const left: number[] = [];
      let inFlight: { endsAt: number; wasSent: boolean; place: MailAllowance }[] = [];
      const advanceTo = async (until: number) => {
        const ended = inFlight.filter(({ endsAt }) => endsAt <= until).sort((one, other) => one.endsAt - other.endsAt);
        inFlight = inFlight.filter(({ endsAt }) => endsAt > until);
        for (const { endsAt, wasSent, place } of ended) {
          clock.now = endsAt;
          await place.release({ wasSent });
          if (wasSent) left.push(endsAt);
        }
        clock.now = until;
      };
      for (const { pauseMs, wireMs, wasSent } of mails) {
        await advanceTo(clock.now + pauseMs);
        const counted = inFlight.length + left.filter((at) => clock.now - at < 15 * MINUTE_MS).length;
        expect(counted).toBeLessThanOrEqual(3);
        expect((await allowances.look(MAIL)) === undefined).toBe(counted < 3);
        // Try to acquire even after a failed check, as a concurrent request would.
        const place = await allowances.take(MAIL);
        expect(place !== undefined).toBe(counted < 3);
        if (place !== undefined) inFlight.push({ endsAt: clock.now + wireMs, wasSent, place });
      }
      await advanceTo(clock.now + 15 * MINUTE_MS);
      for (const [index, at] of left.entries())
        expect(at - (left[index - 3] ?? Number.NEGATIVE_INFINITY)).toBeGreaterThanOrEqual(15 * MINUTE_MS);
    }),
    { seed: 1, numRuns: 100 },
  ));

describe('each limit', () => {
  const owner = { clientAddress: '192.0.2.1', email: 'me@example.org' };
  const otherAddress = { ...owner, clientAddress: '198.51.100.1' };
  const otherEmail = { ...owner, email: 'other@example.org' };
  const clock = { now: 1 };
  let limits: Limits;
  beforeEach(() => {
    const accountByEmail = async (email: string) => accountOf(1, { email, generation: 1 });
    const store = { ...memoryLimits(), accountByEmail };
    limits = createLimits({ store, now: () => clock.now, enabled: true, lockout: true, hashKey: Buffer.alloc(32) });
  });
  const isAllowed = async (action: LimitedAction, caller = owner) =>
    (await limits.check({ action, ...caller })).outcome === 'allowed';
  const repeat = async (count: number, step: () => Promise<unknown>) => {
    for (let done = 0; done < count; done += 1) await step();
  };

  test.each<[LimitedAction, number, 'address' | 'email']>([
    ['accountStatusCheck', 5, 'address'],
    ['accountCreate', 100, 'address'],
    ['recoveryEmailResendCode', 100, 'address'],
    ['passwordForgotSendCode', 100, 'address'],
    ['passwordForgotResendCode', 100, 'address'],
    ['accountUnlockResendCode', 100, 'address'],
    ['createAuthorizationCode', 100, 'email'],
    ['sendDeviceCommand', 100, 'email'],
    ['notifyDevices', 100, 'email'],
    ['changeSecurity', 100, 'email'],
    ['accountDestroy', 3, 'email'],
    ['passwordChange', 3, 'email'],
  ])(
    'allows %s for an unverified account %d times per %s, then blocks for 15 minutes',
    async (action, quota, scope) => {
      await repeat(quota - 1, () => isAllowed(action));
      clock.now += 899_999;
      expect([await isAllowed(action), await isAllowed(action, { ...owner, email: 'ME@example.org' })]).toEqual([
        true,
        false,
      ]);
      expect(await isAllowed(action, otherAddress)).toBe(scope === 'address');
      expect(await isAllowed(action, otherEmail)).toBe(scope === 'email');
      clock.now += 899_999;
      expect(await isAllowed(action)).toBe(false);
      clock.now += 1;
      expect(await isAllowed(action)).toBe(true);
    },
  );

  test.each<[LimitedAction, string]>([
    ['recoveryEmailResendCode', 'verify-email'],
    ['passwordForgotSendCode', 'reset-password'],
    ['passwordForgotResendCode', 'reset-password'],
    ['accountUnlockResendCode', 'unlock-account'],
  ])('blocks %s after three %s emails, for that recipient only', async (action, kind) => {
    await repeat(3, () => limits.takeMailAllowance({ ...MAIL, kind }));
    expect([await isAllowed(action), await isAllowed(action, otherEmail)]).toEqual([false, true]);
  });

  test.each(['accountLogin', 'accountDestroy', 'passwordChange'] as const)(
    'blocks %s after three wrong passwords, even just after a recovery',
    async (action) => {
      await limits.recordRecovery(owner);
      await repeat(3, () => limits.recordFailure(owner));
      expect(await isAllowed(action)).toBe(false);
      expect(await limits.checkGuess(owner, async () => 'checked')).toEqual({
        outcome: 'too-many-guesses',
        retryAfterSeconds: 900,
      });
    },
  );

  test('allows five password changes per account', async () => {
    await repeat(4, () => limits.countPasswordChange(owner.email));
    expect(await limits.countPasswordChange(owner.email)).toBe(0);
    expect(await limits.countPasswordChange('ME@example.org')).toBe(900);
    expect(await limits.countPasswordChange(otherEmail.email)).toBe(0);
  });

  test.each([
    [3_599_999, false],
    [3_600_000, true],
  ])('%d ms after a recovery, locks that account at the 21st failure: %s', async (elapsedMs, lock) => {
    await limits.recordRecovery(owner);
    clock.now += elapsedMs;
    await limits.recordRecovery(otherEmail);
    await repeat(20, () => limits.recordFailure(otherAddress));
    expect(await limits.recordFailure(otherAddress)).toEqual({ lock });
    expect(await limits.guessDelay(owner)).toBe(0);
    expect(await limits.guessDelay({ ...owner, clientAddress: '203.0.113.1' })).toBe(lock ? 0 : 900);
  });

  test('remembers a device for seven days, separately for each account', async () => {
    const isNew = (uid: string) => limits.isNewDevice({ uid, clientAddress: owner.clientAddress, device: 'Firefox' });
    await isNew('aa');
    clock.now += 7 * 86_400_000 - 1;
    expect([await isNew('aa'), await isNew('bb')]).toEqual([false, true]);
    clock.now += 1;
    expect(await isNew('aa')).toBe(true);
  });
});
