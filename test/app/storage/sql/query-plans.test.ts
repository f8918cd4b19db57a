/** Checks with EXPLAIN QUERY PLAN that every SQL statement uses an index. */

import { DatabaseSync } from 'node:sqlite';
import { expect, jest, test } from '@jest/globals';
import type { AssignmentStore } from '../../../../app/storage/assignment-ports.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import { accountOf, CREATED_AT, deviceOf, eventOf, passwordOf, REQUESTER, sessionOf, tokenOf } from '../records.ts';
import { openEmbedded, temporaryFile } from './temporary.ts';

/** Runs every account operation, covering its different paths. */
async function runAccountOperations(store: AccountStore): Promise<void> {
  const account = accountOf(1);
  const events = [eventOf('login', account)];
  await store.createAccount(accountOf(9, { normalizedEmail: account.normalizedEmail }), {
    replacesUid: undefined,
    events,
  });
  await store.createAccount(account, { replacesUid: accountOf(9).uid, events });
  await store.accountByEmail(account.normalizedEmail, REQUESTER);
  await store.sealedAccountByEmail(account.normalizedEmail, REQUESTER);
  await store.resealSecrets(account, { seen: '', sealedSecrets: '' });
  await store.markVerified(account, { unlock: true, events });
  await store.lockAccount(account, { lockedAt: 1, sealedUnlockCode: 'a.01' });
  await store.unlockAccount(account);
  await store.backfillLocale(account, 'en');
  const session = sessionOf(1, account);
  await store.createSession(session, { ...account, events });
  await store.sessionWithAccount(session.storedId, REQUESTER);
  await store.touchSession(session.storedId, { lastAccessAt: CREATED_AT, userAgent: null });
  const device = deviceOf(1, session);
  await store.registerDevice(device);
  await store.updateDevice(device);
  await store.devicesOf(account);
  await store.sessionsOf(account);
  await store.countSessions(account);
  await store.addDeviceCommand({
    uid: device.uid,
    deviceId: device.id,
    command: 'open',
    payload: '{}',
    sender: null,
    createdAt: CREATED_AT,
  });
  await store.killDevice(device, { deadAt: CREATED_AT });
  await store.killSession(session.storedId, { deadAt: CREATED_AT });
  const token = tokenOf('passwordForgotToken', 1, account);
  await store.createOneTimeToken(token, account);
  await store.oneTimeTokenWithAccount(token.kind, token.storedId, REQUESTER);
  for (let tries = 0; tries < 3; tries += 1) await store.spendTry(token.storedId);
  await store.takeOneTimeToken(token.kind, token.storedId, { deadAt: CREATED_AT });
  await store.setPassword(account, { seenGeneration: CREATED_AT, password: passwordOf(1, CREATED_AT + 1), events });
  const record = { hits: 1, windowStartedAt: 0, blockedUntil: 0, expiresAt: CREATED_AT };
  await store.changeLimit('a', { now: 0, change: () => record });
  await store.changeLimit('a', { now: 0, change: () => ({ ...record, hits: 2 }) });
  await store.changeLimit('b', { now: 0, change: () => record });
  await store.changeLimit('b', { now: 0, change: () => undefined });
  await store.eventsAfter('0', 10);
  await store.createOneTimeToken(tokenOf('keyFetchToken', 2, account), account);
  await store.createSession(sessionOf(2, account), { ...account, events: [] });
  await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: true, events });
  await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events });
  await store.createSession(sessionOf(3, account), { ...account, events: [] });
  const mail = { id: 'ab', uid: account.uid, kind: 'verify-email', sealed: 'a.01', takenAt: CREATED_AT };
  for (const isLast of [false, true]) {
    await store.addMail(mail, { waitingMax: 9 });
    await store.waitingMails(0, { after: '', limit: 9 });
    await store.waitingPairingMail(account.uid);
    await store.failMail(mail, { failedAt: CREATED_AT, isLast });
    await store.mailFailedAt(mail);
  }
  await store.endMail(mail);
  await store.addMail(mail, { waitingMax: 0 });
  await store.addMail(mail, { waitingMax: 9 });
  const keep = { sessionIdleMs: 1, deadRowsRetentionMs: 1, eventsRetentionMs: 1, rowsMax: 100 };
  expect(await store.prune({ ...keep, now: CREATED_AT + 1e10 })).toBeGreaterThan(8);
}

async function runAssignmentOperations(store: AssignmentStore): Promise<void> {
  const service = 'sync-1.5';
  const node = 'https://node.example.org';
  const user = { service, email: 'a@b' };
  const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
  await store.addNode(service, { node, capacity: 1 });
  await store.updateNode(service, { node, capacity: 2, revokedAt: 1 });
  for (const _user of ['new', 'known']) {
    const { user: seen } = await store.findUser(user);
    await store.assignUser(user, { seen, claims, node });
  }
  await store.assignUser({ ...user, email: 'c@d' }, { seen: undefined, claims });
  const { user: seen } = await store.findUser(user);
  if (seen !== undefined) await store.raiseUser(user, { seen, claims: { ...claims, generation: 2n } });
  await store.endOlderCredentials(user.email, { generation: 9 });
  await store.nodesOf(service);
  await store.unassignUser(user);
  await store.unassignNode(service, { node, after: undefined, usersMax: 5 });
  await store.retireUser(user.email);
  const data = await store.leftData(service, { leftBefore: Date.now() + 1, after: undefined, rowsMax: 5 });
  expect(data.length).toBeGreaterThan(1);
  for (const left of data) await store.forgetData(service, left);
  await store.recountNodes({ service });
  await store.removeNode(service, node);
}

test('no statement does a full table scan', async () => {
  const { file, remove } = await temporaryFile();
  const prepare = jest.spyOn(DatabaseSync.prototype, 'prepare');
  const store = openEmbedded(file);
  await store.ping();
  prepare.mockClear();
  await runAccountOperations(store);
  await runAssignmentOperations(store);
  const statements = new Set(
    prepare.mock.calls.map(([sql]) => sql).filter((sql) => /^(select|update|delete)/.test(sql)),
  );
  prepare.mockRestore();
  expect(statements.size).toBeGreaterThan(40);
  const sqlite = new DatabaseSync(file);
  const scans = [...statements].filter((sql) => {
    const plan = sqlite.prepare(`EXPLAIN QUERY PLAN ${sql}`).all(...(sql.match(/\?/g) ?? []).map(() => null));
    // sqlite_sequence has one row per table, and cannot be indexed.
    return plan.some(({ detail }) => /^SCAN (?!CONSTANT|sqlite_sequence)/.test(String(detail)));
  });
  expect(scans).toEqual([]);
  sqlite.close();
  await store.close();
  await remove();
});
