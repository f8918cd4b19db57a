/** Tests the email queue under mail server failures and dbwriter crashes. */

import { randomBytes } from 'node:crypto';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import type { Mail } from '../../../../app/mail/mail.ts';
import { openMailer } from '../../../../app/mail/mailer.ts';
import { openSmtpTransport } from '../../../../app/mail/transport-smtp.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { withRequestId } from '../../../../app/platform/http/request-id.ts';
import { createLogger } from '../../../../app/platform/log/log.ts';
import { createMailQueue, type MailQueue } from '../../../../app/services/dbwriter/mails/queue.ts';
import { dueMinutes, startMailRetries } from '../../../../app/services/dbwriter/mails/retries.ts';
import type { QueuedMail } from '../../../../app/storage/mail-ports.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { until } from '../../../../tools/waiting.ts';
import {
  CONTEXT,
  openEmbeddedBacking,
  openStoreFixture,
  proofOf,
  SILENT,
  type StoreBacking,
  stretched,
  TEST_KEYRING,
} from '../../../support/store-fixture.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';
import { accountOf, freshRecords } from '../../storage/records.ts';

const SETTINGS = { contentUrl: 'https://a.example', syncUrl: 'https://a.example', sender: 'no-reply@a.example' };

describe.each([
  ['an embedded store', openEmbeddedBacking],
  ['Cassandra', async () => backingOver(memoryCluster())],
])('emails queued in %s', (_name, open: () => Promise<StoreBacking>) => {
  let backing: StoreBacking;
  let store: AccountStore;
  let account: SealedAccountRecord;
  let now: number;
  let logged: string;
  /** The Message-IDs of received emails. */
  let arrived: string[];
  const closing: (() => unknown)[] = [];
  beforeEach(async () => {
    freshRecords();
    backing = await open();
    ({ store } = backing);
    account = accountOf(1, { verified: false });
    await store.createAccount(account, { replacesUid: undefined, events: [] });
    now = Date.now();
    arrived = [];
    logged = '';
  });
  afterEach(async () => {
    for (const close of closing.splice(0).reverse()) await close();
    await backing.close();
  });

  const startServer = async (options: SMTPServerOptions = {}): Promise<number> => {
    const server = new SMTPServer({
      disabledCommands: ['STARTTLS', 'AUTH'],
      onData: async (stream, _session, done) => {
        const text = Buffer.concat(await stream.toArray()).toString();
        arrived.push(/^message-id: (.*)$/im.exec(text)?.[1]?.trim() ?? '');
        done();
      },
      ...options,
    });
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => server.close(() => resolve())));
    return (server.server.address() as AddressInfo).port;
  };
  /** Starts an email queue and retry loop, as a dbwriter does. */
  const startQueue = (port: number, over = store): MailQueue => {
    const mailer = openMailer({ ...SETTINGS, transport: openSmtpTransport({ host: '127.0.0.1', port, tls: false }) });
    const limits = { takeMailAllowance: async () => ({ release: async () => undefined }) };
    const write = (line: string) => {
      logged += line;
    };
    const deps = {
      keyring: TEST_KEYRING,
      limits,
      now: () => now,
      random: randomBytes,
      log: createLogger({ service: 'dbwriter', write }),
    };
    const queue = createMailQueue({ ...deps, store: over, mailer });
    const stopRetries = startMailRetries({ store, queue, now: () => now, log: SILENT, intervalMs: 10 });
    closing.push(async () => {
      await stopRetries();
      await queue.stop();
      mailer.close();
    });
    return queue;
  };
  const verify = (): Mail => ({
    kind: 'verify-email',
    to: account.email,
    uid: account.uid,
    code: 'c0'.repeat(16),
    context: {},
  });
  const hasFailed = async () => (await store.mailFailedAt({ uid: account.uid, kind: 'verify-email' })) !== undefined;
  const waiting = (minute = Math.floor(now / MINUTE_MS)) => store.waitingMails(minute, { after: '', limit: 10 });

  test('are sent after a delayed SMTP greeting, without blocking the request', async () => {
    const { promise: isAnswered, resolve: answer } = Promise.withResolvers<void>();
    const port = await startServer({ onConnect: (_session, greet) => void isAnswered.then(() => greet()) });
    await startQueue(port).post(verify(), { account });
    expect(arrived).toEqual([]);
    answer();
    await until('the email', () => arrived.length === 1);
    await until('an empty queue', async () => (await waiting()).length === 0);
  });

  test('arrive in request order even if the first is slow', async () => {
    const subjects: string[] = [];
    let connections = 0;
    const port = await startServer({
      onConnect: (_session, greet) => {
        connections += 1;
        setTimeout(greet, connections === 1 ? 100 : 0);
      },
      onData: async (stream, _session, done) => {
        const text = Buffer.concat(await stream.toArray()).toString();
        subjects.push(/^subject: (.*)$/im.exec(text)?.[1]?.trim() ?? '');
        done();
      },
    });
    const queue = startQueue(port);
    await queue.post(verify(), { account });
    await queue.post({ kind: 'email-verified', to: account.email, context: {} }, { account });
    await until('two emails', () => subjects.length === 2);
    expect(subjects).toEqual(['Verify your Firefox Account', 'Firefox Account Verified']);
  });

  test('are retried by the next dbwriter with the same Message-ID', async () => {
    const isRefused = { now: true };
    const ids: string[] = [];
    const port = await startServer({
      onData: async (stream, _session, done) => {
        const text = Buffer.concat(await stream.toArray()).toString();
        ids.push(/^message-id: (.*)$/im.exec(text)?.[1]?.trim() ?? '');
        done(isRefused.now ? Object.assign(new Error(`${account.email}: later`), { responseCode: 451 }) : null);
      },
    });
    const queue = startQueue(port);
    await withRequestId('a-1', () => queue.post(verify(), { account }));
    await until('the failure', hasFailed);
    for (const close of closing.splice(1).reverse()) await close();
    isRefused.now = false;
    startQueue(port);
    await until('the lease', async () => (await store.takeFeed('mails', { ...LEASE_PROBE, now })) === undefined);
    expect(ids).toHaveLength(1);
    now += 5 * MINUTE_MS;
    await until('the retry', () => ids.length === 2);
    expect(ids[1]).toBe(ids[0]);
    await until('an empty queue', async () => (await waiting(Math.floor(now / MINUTE_MS) - 5)).length === 0);
    expect(await hasFailed()).toBe(false);
    expect(logged).toMatch(/the mail transport failed: .* DATA 451.*failed to send email/);
    expect(logged).toMatch(/"requestId":"a-1".*failed to send email.*\n.*"requestId":"a-1".*email sent/);
    expect(logged).not.toContain(account.email);
  });

  test('are dropped if obsolete or if the recipient does not exist', async () => {
    let refusal = 451;
    const port = await startServer({
      onRcptTo: (_address, _session, done) =>
        done(Object.assign(new Error(`${refusal === 550 ? '5.1.1' : '4.2.0'} no`), { responseCode: refusal })),
    });
    const queue = startQueue(port);
    await queue.post(verify(), { account });
    await until('the failure', hasFailed);
    const [mail] = await waiting();
    if (mail === undefined) throw new Error('expected the rejected email to stay queued');
    await store.markVerified(account, { unlock: false, events: [] });
    expect(await queue.tryAgain(mail)).toBe('needless');
    expect(await waiting()).toEqual([]);
    refusal = 550;
    await queue.post(verify(), { account });
    await until('the failure', hasFailed);
    await until('an empty queue', async () => (await waiting()).length === 0);
  });

  test('are logged and reported as failed when a full queue drops them', async () => {
    const addMail = (mail: QueuedMail) => store.addMail(mail, { waitingMax: 1 });
    const full: AccountStore = Object.create(store, { addMail: { value: addMail } });
    const port = await startServer({
      onRcptTo: (_address, _session, done) => done(Object.assign(new Error('4.2.0 later'), { responseCode: 450 })),
    });
    const queue = startQueue(port, full);
    await queue.post(verify(), { account });
    await until('the failure', hasFailed);
    const { uid, email: to } = account;
    await queue.post({ kind: 'reset-password', to, token: '', code: '', context: {} }, { account });
    expect(await waiting()).toMatchObject([{ kind: 'reset-password' }]);
    expect(logged).toContain(
      `"mail":"verify-email","uid":"${uid}","msg":"email queue is full: one email will not be retried"`,
    );
    await queue.post({ kind: 'password-changed', to, context: {} }, { account });
    await until('the last attempt', () =>
      /"mail":"password-changed".*"isLast":true.*failed to send email/.test(logged),
    );
    expect(await store.mailFailedAt({ uid, kind: 'password-changed' })).toBe(now);
    expect(await waiting()).toMatchObject([{ kind: 'reset-password' }]);
  });

  test('are not all attempted while the mail server is down', async () => {
    let tries = 0;
    const tryAgain = async () => {
      tries += 1;
      return 'away' as const;
    };
    closing.push(startMailRetries({ store, queue: { tryAgain }, now: () => now, log: SILENT, intervalMs: 5 }));
    const takenAt = now;
    for (let number = 0; number < 60; number += 1) {
      const id = randomBytes(16).toString('hex');
      await store.addMail({ id, uid: account.uid, kind: `${number}`, sealed: 'a.00', takenAt }, { waitingMax: 100 });
    }
    await until('the lease', async () => (await store.takeFeed('mails', { ...LEASE_PROBE, now })) === undefined);
    now += 5 * MINUTE_MS;
    await until('20 attempts', () => tries >= 20);
    now += MINUTE_MS;
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(tries).toBe(20);
    // The next retry resumes sending.
    now += 4 * MINUTE_MS;
    await until('40 attempts', () => tries >= 40);
  });
});

/** A lease request that succeeds only if the lease is free. */
const LEASE_PROBE = { holder: 'nobody', heldUntil: 0, cursor: undefined };

test('each email is retried once per age, regardless of the polling interval', () => {
  const start = 30_000_000;
  const tries = new Map<number, number[]>();
  let after = start;
  for (const pause of [1, 1, 3, 1, 60, 1, 700, 2, 5000, 1, 1, 30]) {
    const until = after + pause;
    for (const minute of dueMinutes({ after, until }))
      tries.set(minute, [...(tries.get(minute) ?? []), until - minute]);
    after = until;
  }
  // Ages that pass between two polls result in one retry.
  expect(tries.get(start + 1 - 5)).toEqual([5, 10, 70, 771, 5773]);
  expect(dueMinutes({ after: start, until: start + 1 }).map((minute) => start + 1 - minute)).toEqual([
    5120, 2560, 1280, 640, 320, 160, 80, 40, 20, 10, 5,
  ]);
  // After a week's gap, long-expired buckets are not read.
  expect(dueMinutes({ after: start - 10_080, until: start })[0]).toBeGreaterThan(start - 5760 - 5120);
});

test('failed resends are not counted, and three sent emails block further resends', async () => {
  const fixture = await openStoreFixture({ limits: true });
  const { writer, transport, mails } = fixture;
  const email = 'me@example.org';
  const checkLimit = () => writer.checkLimit({ action: 'recoveryEmailResendCode', clientAddress: '192.0.2.1', email });
  const request = { email, password: await stretched('secret'), preVerified: false, wantsKeys: false, mail: {} };
  transport.gone = true;
  const created = await writer.createAccount({ ...request, request: CONTEXT });
  if (created.outcome !== 'created') throw new Error(created.outcome);
  const proof = proofOf('sessionToken', created.session.sessionToken, 'POST', '/v1/recovery_email/resend_code');
  const resend = async () => {
    const { outcome } = await checkLimit();
    if (outcome === 'allowed') await writer.resendVerifyCode({ proof, mail: {}, request: CONTEXT });
    await fixture.queue.stop();
    return outcome;
  };
  const resendTimes = async (count: number) => {
    const outcomes = [];
    for (let index = 0; index < count; index += 1) outcomes.push(await resend());
    return outcomes;
  };
  expect(await resendTimes(6)).toEqual(Array.from({ length: 6 }, () => 'allowed'));
  expect(mails).toEqual([]);
  transport.gone = false;
  expect(await resendTimes(4)).toEqual(['allowed', 'allowed', 'allowed', 'blocked']);
  expect(mails).toHaveLength(3);
  await fixture.close();
});

test('an email over the limit stays queued until an allowance is free', async () => {
  const fixture = await openStoreFixture({ limits: true });
  const { store, queue, mails, clock } = fixture;
  freshRecords();
  const account = accountOf(1, { verified: false });
  await store.createAccount(account, { replacesUid: undefined, events: [] });
  const { email: to, uid } = account;
  for (let count = 0; count < 4; count += 1) {
    await queue.post({ kind: 'verify-email', to, uid, code: 'c0'.repeat(16), context: {} }, { account });
    await queue.stop();
  }
  expect(mails).toHaveLength(3);
  const [waiting] = await store.waitingMails(Math.floor(clock.now / MINUTE_MS), { after: '', limit: 10 });
  if (waiting === undefined) throw new Error('expected the fourth email to be queued');
  expect(await queue.tryAgain(waiting)).toBe('held');
  // Emails that a third party cannot trigger are not limited.
  await queue.post({ kind: 'email-verified', to, context: {} }, { account });
  await queue.stop();
  expect(mails).toHaveLength(4);
  clock.now += 15 * MINUTE_MS;
  expect(await queue.tryAgain(waiting)).toBe('left');
  await fixture.close();
});
