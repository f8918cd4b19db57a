/** Two real Firefoxes meet an empty storage, for each cause and at several points of the first one's upload. */

import { describe, expect, jest, test } from '@jest/globals';
import { hasFirefox } from '../../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT } from '../../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../../tools/waiting.ts';
import { dataOf } from '../../../app/services/syncstorage/support/firefox-data.ts';
import {
  ALL_CAUSES,
  expectConvergence,
  expectDelivery,
  startRecovery,
  syncInTurn,
  syncWithOverlap,
  syncWithPause,
  trySync,
} from './recovery.ts';
import { enabledEngines, expireToken, isIdle, isPaused, pauseBefore, syncTabs, turnOff } from './sync-controls.ts';

jest.setTimeout(300_000);

/** A little more than the time after which a restarted Firefox outwaits its own lease. */
const LEASE_EXPIRY_MS = 52_000;
const SUCCESS = { login: 'success.login', sync: 'success.sync' };
const ALL_BUT_TABS = ['prefs', 'passwords', 'bookmarks', 'addons', 'history'];

/** Firefox deletes each collection just before it uploads to it. */
const POINTS = [
  { point: 'before the keys', request: 'PUT crypto/keys', declined: [] },
  { point: 'before the passwords, with add-ons off', request: 'DELETE passwords', declined: ['addons'] },
  { point: 'after the passwords', request: 'DELETE tabs', declined: [] },
  { point: 'after the bookmarks', request: 'DELETE history', declined: [] },
];

(hasFirefox() ? describe : describe.skip)('both profiles keep all data and data types', () => {
  describe.each(ALL_CAUSES)('after %s', (cause) => {
    test.each(POINTS)('if the second starts $point', async ({ request, declined }) => {
      await using cleanup = new AsyncDisposableStack();
      const recovery = await startRecovery(cleanup, cause, { declined });
      await syncWithOverlap(recovery, request);
      await expectDelivery(recovery);
      await expectConvergence(recovery);
    });

    test('if both start at once', async () => {
      await using cleanup = new AsyncDisposableStack();
      const recovery = await startRecovery(cleanup, cause);
      await Promise.all([trySync(recovery.first), trySync(recovery.second)]);
      await expectConvergence(recovery);
    });
  });

  test.each(['a deletion', 'nodes reset'] as const)('if Firefox View syncs first after %s', async (cause) => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, cause);
    // After a reset, the first attempt only learns the new uid.
    for (let count = 0; count < 3; count += 1) await recovery.first.run(syncTabs);
    await expectConvergence(recovery);
  });

  test.each([
    { request: 'PUT crypto/keys', token: 'its' },
    { request: 'DELETE passwords', token: 'its' },
    { request: 'POST clients', token: 'a renewed' },
    { request: 'GET crypto/keys', token: 'a renewed' },
  ])('if the first stalls at $request, and returns after a takeover with $token token', async ({ request, token }) => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a deletion');
    const { first, second } = recovery;
    await syncWithPause(first, request, async () => {
      await recovery.expireLease();
      expect(await second.sync()).toMatchObject(SUCCESS);
      if (token === 'a renewed') await first.run(expireToken);
    });
    await expectConvergence(recovery);
  });

  test('if the second arrives before the keys, and outwaits the stalled first', async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a first sign-in');
    await syncWithPause(recovery.first, 'PUT crypto/keys', async () => {
      const secondSync = recovery.second.sync();
      await until('the second browser to wait', recovery.hasRequestWaited, FIREFOX_WAIT);
      await recovery.expireLease();
      expect(await secondSync).toMatchObject(SUCCESS);
    });
    await expectConvergence(recovery);
  });

  test('if the first syncs with History and Add-ons off, and the second comes after the lease', async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a deletion');
    const { first, second } = recovery;
    await first.run(turnOff, ['history', 'addons']);
    await trySync(first);
    const engines = await first.run(enabledEngines);
    expect(engines).toEqual(['prefs', 'passwords', 'tabs', 'bookmarks']);
    await recovery.expireLease();
    await trySync(second);
    await expectDelivery({ ...recovery, engines });
    await expectConvergence({ ...recovery, engines });
  });

  test('if the first restarts during its upload, and later turns two data types off', async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a first sign-in');
    await recovery.first.run(pauseBefore, 'DELETE history');
    const interrupted = recovery.first.sync().catch(() => undefined);
    await until('the pause', () => recovery.first.run(isPaused), FIREFOX_WAIT);
    await recovery.first.stop();
    await interrupted;

    const first = await recovery.reopenFirst();
    // Firefox usually syncs at its start, before the test can stop that.
    await until('the end of that sync', () => first.run(isIdle), { ...FIREFOX_WAIT, timeoutMs: 2 * LEASE_EXPIRY_MS });
    expect(await first.sync()).toMatchObject(SUCCESS);
    await trySync(first);
    await first.run(expireToken);
    for (const engine of ['addons', 'history']) {
      await first.run(turnOff, [engine]);
      expect(await first.sync()).toMatchObject(SUCCESS);
    }
    const remaining = { ...recovery, first, engines: ['prefs', 'passwords', 'tabs', 'bookmarks'] };
    await trySync(recovery.second);
    await expectDelivery(remaining);
    await expectConvergence(remaining);
  });

  test('a data type can be turned off after a takeover, with a renewed token', async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a deletion');
    const { first, second, engines } = recovery;
    await first.run(syncTabs);
    await recovery.expireLease();
    for (let count = 0; count < 2; count += 1) await trySync(second);
    await second.run(expireToken);
    await second.run(turnOff, ['prefs']);
    for (let count = 0; count < 2; count += 1) await trySync(second);
    await expectConvergence({ ...recovery, engines: engines.filter((name) => name !== 'prefs') });
  });

  test('a user who syncs only tabs gets them', async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a deletion', { declined: ALL_BUT_TABS });
    const { first, second } = recovery;
    const url = new URL('/__version__', await first.storageUrl()).href;
    await (await first.browser.newPage()).goto(url);
    await syncInTurn(recovery);
    expect(await dataOf(second).tabsElsewhere()).toContain(url);
    for (const firefox of [first, second]) expect(await firefox.run(enabledEngines)).toEqual(['tabs']);
  });
});
