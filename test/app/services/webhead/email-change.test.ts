/** Tests changing an email address: on SQLite, its limits and emails, beside an older dbwriter, and on Cassandra. */

import { afterEach, describe, expect, test } from '@jest/globals';
import { createRemoteWriter } from '../../../../app/dbwriter-protocol/remote-writer.ts';
import { COMMANDS } from '../../../../app/dbwriter-protocol/table.ts';
import { renderMail } from '../../../../app/mail/render.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { cassandraStore, move, sqliteStore, type TestStore } from '../../../cli/store/stores.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import {
  changeAddress,
  operatorOf,
  requestChange,
  saltedClientOf,
  sentMails,
  unusedAddress,
} from '../../../support/email-codes.ts';
import { clientOf, errnoOf, plainUser } from '../../../support/secured-user.ts';
import { CONTEXT, openEmbeddedBacking } from '../../../support/store-fixture.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';
import { describeEmailChange } from '../../storage/email-change-conformance.ts';

describeEmailChange('SQLite', openEmbeddedBacking);

const started: AccountsService[] = [];
afterEach(() => Promise.all(started.splice(0).map((service) => service.close())));
async function start(options?: Parameters<typeof startAccountsService>[0]) {
  const service = await startAccountsService(options);
  started.push(service);
  return { service, ...(await plainUser(service, saltedClientOf(service))) };
}

test('a fourth request in 15 minutes is refused, and leaves the latest codes valid', async () => {
  const { service, ...user } = await start({ limits: true, remote: true });
  const newEmail = unusedAddress();
  for (let request = 0; request < 2; request += 1) await requestChange(service, user, newEmail);
  const change = await requestChange(service, user, newEmail);
  await expect(user.client.sendEmailCodes(user.owner, unusedAddress())).rejects.toMatchObject({
    errno: 114,
    extras: { retryAfter: 900 },
  });
  await user.client.changeEmail(change);
});

test('asking whether addresses are taken counts toward the limit on sign-ups', async () => {
  const { service, client, owner, email } = await start({ limits: true });
  const other = await plainUser(service);
  // The limit is 100, and the two sign-ups count.
  for (let request = 0; request < 98; request += 1)
    expect(await errnoOf(client.sendEmailCodes(owner, other.email))).toBe(101);
  expect(await errnoOf(client.sendEmailCodes(other.owner, email))).toBe(114);
});

test('codes that wait in the queue are dropped once a new password has voided them', async () => {
  const { service, client, owner, email, clock } = await start();
  const { transport, store, queue, mails } = service.fixture;
  transport.gone = true;
  await client.sendEmailCodes(owner, unusedAddress());
  await sentMails(service);
  const waiting = await store.waitingMails(Math.floor(clock.now / MINUTE_MS), { after: '', limit: 10 });
  transport.gone = false;
  await client.changePassword({ email, oldPassword: 'first', newPassword: 'second' });
  expect(await Promise.all(waiting.map(queue.tryAgain))).toEqual(['needless', 'needless']);
  expect(mails.map(({ kind }) => kind)).toEqual(['password-changed']);
});

test.each(['en', 'pt-BR'])(
  'the emails in %s have their code, and only one names the other address',
  async (language) => {
    const { service, ...user } = await start();
    const newEmail = await changeAddress(service, user, "o'neil&co@example.net");
    const settings = { id: '00', contentUrl: 'https://a.example', syncUrl: 'https://a.example', sender: 'a@a.example' };
    const rendered = (await sentMails(service)).map((mail) => ({
      mail,
      ...renderMail({ ...mail, context: { acceptLanguage: language } }, settings),
    }));
    expect(rendered.map(({ text }) => [text.includes(newEmail), text.includes(user.email)])).toEqual([
      [true, false],
      [false, false],
      [false, false],
      [false, false],
    ]);
    expect(rendered[0]?.html).not.toContain(newEmail);
    for (const { mail, text, html, headers } of rendered) {
      const { code, detail } = { code: '', detail: '', ...mail };
      for (const part of [text, html]) expect(part).toContain(code + detail);
      expect([headers['Content-Language'], headers['X-Email-Change-Code'] ?? '']).toEqual([language, code]);
    }
  },
);

test('a reset link that goes to another mailbox has the address with which the user signs in', () => {
  const settings = { id: '00', contentUrl: 'https://a.example', syncUrl: 'https://a.example', sender: 'a@a.example' };
  const mail = { kind: 'reset-password', token: '01', code: '02', context: {} } as const;
  const { to, headers } = renderMail({ ...mail, to: 'new@b.example', accountEmail: 'old@b.example' }, settings);
  expect([to, new URL(headers['X-Link'] ?? '').searchParams.get('email')]).toEqual(['new@b.example', 'old@b.example']);
});

test('a dbwriter of an older release, which lacks the command, changes nothing', async () => {
  const { service, ...user } = await start();
  const change = await requestChange(service, user);
  const older = createRemoteWriter(COMMANDS, { caller: { call: async () => ({ statusCode: 404, body: {} }) } });
  const { changeEmail } = service.service.writer;
  Object.assign(service.service.writer, { changeEmail: older.changeEmail });
  expect(await errnoOf(user.client.changeEmail(change))).toBe(201);
  expect(await user.kBOf(await user.client.login(user.credentials))).toBe(user.kB);
  Object.assign(service.service.writer, { changeEmail });
  await user.client.changeEmail(change);
});

describe('on Cassandra', () => {
  test('the routes and the command say that it is not supported', async () => {
    const { service, client, owner, email, credentials } = await start({ backing: backingOver(memoryCluster()) });
    const newEmail = unusedAddress();
    const unsupported = { errno: 1106, statusCode: 400, message: expect.stringContaining('not supported') };
    await expect(client.sendEmailCodes(owner, newEmail)).rejects.toMatchObject(unsupported);
    const change = { ...credentials, sessionToken: owner, newEmail, codes: ['AAAA'] };
    await expect(client.changeEmail(change)).rejects.toMatchObject(unsupported);
    const issued = await operatorOf(service).operatorIssueEmailCode({ account: email, email: newEmail });
    expect(issued).toEqual({ outcome: 'not-supported' });
  });

  test('an account that was moved from SQLite signs in with its new address, and keeps kB', async () => {
    const source = sqliteStore();
    const target = cassandraStore();
    const serve = async (tested: TestStore) => {
      const store = await tested.dbwriter();
      return startAccountsService({ backing: { store, reader: store, close: () => store.close() } });
    };
    const before = await serve(source);
    const user = await plainUser(before, saltedClientOf(before));
    const email = await changeAddress(before, user, 'Moved@example.net');
    await before.close();
    await move(source, target);
    const after = await serve(target);
    started.push(after);
    const client = saltedClientOf(after);
    const session = await client.login({ email: email.toLowerCase(), password: 'first', keys: true });
    expect((await client.fetchKeys({ keyFetchToken: '', ...session })).kB).toBe(user.kB);
    expect(await errnoOf(client.login(user.credentials))).toBe(102);
  });

  test('a security record from SQL still sends the reset link to the new mailbox', async () => {
    const { service: source, ...user } = await start();
    const { service: target } = await start({ backing: backingOver(memoryCluster()) });
    const mailbox = await changeAddress(source, user);
    const changed = await source.fixture.store.sealedAccountByUid(user.account.uid, CONTEXT);
    if (changed?.sealedSecurity === undefined) throw new Error('no security record');
    // A restore has taken the row back to its old address.
    const row = { ...changed, email: user.email, normalizedEmail: user.email };
    const { store, mails } = target.fixture;
    await store.createAccount(row, { replacesUid: undefined, events: [] });
    await store.setSecurity(row, { seen: undefined, sealedSecurity: changed.sealedSecurity, events: [] });
    await clientOf(target).sendForgotCode(user.email);
    expect(mails).toMatchObject([{ kind: 'reset-password', to: mailbox }]);
  });
});
