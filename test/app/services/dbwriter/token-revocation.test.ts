/** A new generation revokes the account's tokens at a real storage service, and a sign-out those of its session. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { credentialValidAt } from '../../../../app/domain/assignments/token-payload.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createServiceCaller, type ServiceCaller } from '../../../../app/platform/service-call/caller.ts';
import { createSyncData, type SyncData } from '../../../../app/services/dbwriter/assignments/sync-data.ts';
import {
  startRevocationRelay,
  withTokenRevocation,
} from '../../../../app/services/dbwriter/assignments/token-revocation.ts';
import { createStorageClient } from '../../../../app/services/syncstorage/client.ts';
import { toJournalEntries } from '../../../../app/storage/journal/entries.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { addAccount, assignUser, EMPTY_STORES, type OpenedStore } from '../../../support/stores.ts';
import { deviceOf, passwordOf, sessionOf } from '../../storage/records.ts';
import { NODE, openStorageService, type StorageService } from '../syncstorage/support/storage-service.ts';

const CALLS = { url: 'http://127.0.0.1:8000', secrets: { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } } };
const EXTERNAL = 'https://external.example';

describe.each(EMPTY_STORES)('%s', (_name, open) => {
  let opened: OpenedStore;
  let storage: StorageService;
  let caller: ServiceCaller;
  let syncData: SyncData;
  let ana: SealedAccountRecord;
  let uid: number;
  let now: number;
  let isDown: boolean;

  beforeEach(async () => {
    now = Date.now();
    isDown = false;
    opened = await open();
    const { store } = opened;
    storage = openStorageService({ serviceCalls: CALLS });
    storage.clock.ms = now;
    await storage.app.listen({ host: '127.0.0.1', port: 0 });
    const contact = { host: '127.0.0.1', port: listeningPort(storage.app) };
    caller = createServiceCaller({ ...CALLS, contact, connectionsMax: 1, callsMax: 10, timeoutMs: 60_000 });
    const connect = async () => (isDown ? Promise.reject(new Error('down')) : createStorageClient(caller));
    syncData = createSyncData({ reader: store, storage: connect, accountsHost: 'accounts.example' });
    for (const node of [NODE, EXTERNAL]) await store.addNode('sync-1.5', { node, capacity: 10 });
    ana = await addAccount(store, 1);
    await assignUser(store, `${ana.uid}@accounts.example`, { node: EXTERNAL });
    uid = await assignUser(store, `${ana.uid}:thunderbird@accounts.example`, { node: NODE });
  });
  afterEach(async () => {
    await caller.close();
    await Promise.all([storage.close(), opened.close()]);
  });

  const setPassword = (kind: 'reset' | 'passwordChange') =>
    withTokenRevocation(opened.store, syncData, SILENT).setPassword(ana, {
      seenGeneration: ana.generation,
      password: passwordOf(1, now),
      events: [{ kind, uid: ana.uid, at: now, details: { generation: now } }],
    });
  const issued = (generation: number, at: number) => ({
    valid_at: credentialValidAt({ generation: BigInt(generation) }, at),
  });
  const statuses = async (claims: object) => {
    const send = storage.user(uid, claims);
    const path = '/storage/forms/a';
    return [await send('PUT', path, { body: {} }), await send('GET', path), await send('DELETE', path)].map(
      ({ status }) => status,
    );
  };
  const untilRevoked = () =>
    until('the revocation', async () => (await statuses(issued(ana.generation, now)))[0] === 401);

  test('earlier tokens are rejected, and later ones work at once even if the clocks differ', async () => {
    await setPassword('reset');
    await untilRevoked();
    expect({
      oldFromFastClock: await statuses(issued(ana.generation, now + 60_000)),
      fromOlderRelease: await statuses({ expires: now / 1000 + 3600 }),
      newFromSlowClock: await statuses(issued(now, now - 60_000)),
      afterRestore: await statuses(issued(ana.generation, now + 300_000)),
    }).toEqual({
      oldFromFastClock: [401, 401, 401],
      fromOlderRelease: [401, 401, 401],
      newFromSlowClock: [200, 200, 200],
      afterRestore: [200, 200, 200],
    });
  });

  test.each(['reset', 'passwordChange'] as const)('a %s during a storage outage is delivered later', async (kind) => {
    isDown = true;
    expect(await setPassword(kind)).toBe('set');
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(startRevocationRelay(syncData, { store: opened.store, now: Date.now, log: SILENT, intervalMs: 10 }));
    expect(await statuses(issued(ana.generation, now))).toEqual([200, 200, 200]);
    isDown = false;
    await untilRevoked();
  });

  const signIn = async (number: number) => {
    const session = sessionOf(number, ana, { lastAccessAt: now });
    await opened.store.createSession(session, { normalizedEmail: ana.normalizedEmail, events: [] });
    return session;
  };
  const untilSignedOut = (sid: string) => until('the sign-out', async () => (await statuses({ sid }))[0] === 401);

  test("a sign-out reaches storage without the relay, and spares the user's other sessions", async () => {
    const lost = await signIn(1);
    const kept = await signIn(2);
    await withTokenRevocation(opened.store, syncData, SILENT).killSession(lost.storedId, { deadAt: now });
    await untilSignedOut(lost.storedId);
    expect(await statuses({ sid: kept.storedId })).toEqual([200, 200, 200]);
  });

  test("more sign-outs than a call takes, and a device's removal, are delivered after a storage outage", async () => {
    isDown = true;
    const store = withTokenRevocation(opened.store, syncData, SILENT);
    const withDevice = await signIn(1);
    const kept = await signIn(2);
    const lost = [];
    for (let number = 3; number <= 203; number += 1) lost.push((await signIn(number)).storedId);
    for (const storedId of lost) await store.killSession(storedId, { deadAt: now });
    const device = deviceOf(1, withDevice);
    await store.registerDevice(device);
    expect(await store.killDevice(device, { deadAt: now })).toBe('destroyed');
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(startRevocationRelay(syncData, { store: opened.store, now: Date.now, log: SILENT, intervalMs: 10 }));
    expect(await statuses({ sid: withDevice.storedId })).toEqual([200, 200, 200]);
    isDown = false;
    for (const sid of [...lost, withDevice.storedId]) await untilSignedOut(sid);
    expect(await statuses({ sid: kept.storedId })).toEqual([200, 200, 200]);
    const events = (await store.eventsAfter(undefined, 1000)).filter(({ details }) => 'sessionId' in details);
    expect([events.length, toJournalEntries(events)]).toEqual([202, []]);
  });
});
