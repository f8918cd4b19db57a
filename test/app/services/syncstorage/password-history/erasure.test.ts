/** Tests which events and starts of the storage service erase the password history, and which keep it. */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { OPERATOR_VALID_AT } from '../../../../../app/domain/assignments/token-payload.ts';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { testFolder } from '../../../../support/cli/stopped-box.ts';
import {
  HISTORY,
  type HistoryUser,
  historyUser,
  PASSWORDS,
  storedAfterCleanup,
  storedVersions,
} from '../support/password-history.ts';
import { openStorageService, START, type StorageService } from '../support/storage-service.ts';

const NOW = START + DAY_MS;

let folder: Awaited<ReturnType<typeof testFolder>>;
let service: StorageService;
let ana: HistoryUser;
let ben: HistoryUser;
function open(passwordHistoryDays: number | undefined, clock: { ms: number }): void {
  service = openStorageService({ file: join(folder.path, 'records.sqlite'), passwordHistoryDays, clock });
  ana = historyUser(service, 7, 'ana');
  ben = historyUser(service, 8, 'ben');
}
async function restart(passwordHistoryDays: number | undefined): Promise<void> {
  await service.close();
  open(passwordHistoryDays, service.clock);
}
beforeEach(async () => {
  folder = await testFolder();
  open(30, { ms: START });
  for (const keys of ['old keys', 'keys']) await ana.saveKeys(keys);
  await ana.save('a', 'old', 'current');
  await ben.save('a', 'of Ben', 'current of Ben');
  service.clock.ms = NOW;
});
afterEach(async () => {
  await service.close();
  await folder.remove();
});

const setEnabled = async (user: HistoryUser, isEnabled: boolean) =>
  expect((await user.page('PUT', HISTORY, { body: { isEnabled } })).status).toBe(200);
const purge = () => service.user(7, { valid_at: OPERATOR_VALID_AT })('DELETE', '');

describe.each([
  ['with its records', async () => undefined],
  ['after a wipe that is not cleaned up', () => ana.device('DELETE', '/storage')],
])('a history %s', (_state, prepare) => {
  test.each([
    ['the user', () => ana.page('DELETE', HISTORY)],
    ['the off switch', () => setEnabled(ana, false)],
    ['a deletion of the Sync data', () => service.admin.deleteData(7)],
    ["the uid's revocation", () => service.admin.revokeUploads(7)],
    ['a purge', purge],
    ['a listing with a later key', () => historyUser(service, 7, 'ana', '2-a').list()],
  ])('is erased by %s', async (_name, erase) => {
    await prepare();
    await erase();
    expect(await ana.list()).toMatchObject({ keys: [], versions: [] });
    expect(await storedAfterCleanup(service)).toEqual(['of Ben']);

    await ben.save('a', 'new');
    expect(await ben.list()).toMatchObject({
      isEnabled: true,
      since: START,
      versions: [{ payload: 'current of Ben' }, { payload: 'of Ben' }],
    });
  });
});

test("an erasure covers all uids of the account, and keeps another user's pending wipe", async () => {
  await historyUser(service, 9, 'ana').save('a', 'of the second uid', 'new');
  await ben.device('DELETE', '/storage');
  await ana.page('DELETE', HISTORY);
  expect(await storedAfterCleanup(service)).toEqual(['current of Ben', 'of Ben']);
});

test("an operator's deletion of one login leaves no version", async () => {
  await service.user(7, { valid_at: OPERATOR_VALID_AT })('DELETE', `${PASSWORDS}/a`);
  expect(await storedAfterCleanup(service)).toEqual(['of Ben']);
});

test('a token without a key id erases nothing', async () => {
  await service.user(7, { fxa_uid: 'ana' })('DELETE', `${PASSWORDS}/a`);
  expect(await ana.payloads()).toEqual(['current', 'old']);
});

test('an upload of keys with a later key erases the earlier versions before any listing', async () => {
  await historyUser(service, 7, 'ana', '2-a').saveKeys('new keys');
  expect(await storedAfterCleanup(service)).toEqual(['keys', 'of Ben']);
});

test("the user's erasure is not undone by versions that are recorded before the cleanup", async () => {
  await ana.page('DELETE', HISTORY);
  await ana.save('a', 'new');
  expect(await ana.list()).toMatchObject({ isEnabled: true, since: NOW, versions: [{ payload: 'current' }] });
  expect(await storedAfterCleanup(service)).toEqual(['current', 'of Ben']);
});

test.each([
  ['an upload', (user: HistoryUser) => user.save('a', 'new')],
  ['a deletion', (user: HistoryUser) => user.device('DELETE', `${PASSWORDS}/a`)],
  ['a wipe', (user: HistoryUser) => user.device('DELETE', '/storage')],
])('%s with a later key erases the earlier versions, and starts a new history', async (_name, write) => {
  const afterReset = historyUser(service, 7, 'ana', '2-a');
  await write(afterReset);
  expect(await afterReset.payloads()).toEqual(['current']);
});

test.each([
  ['a deletion of the Sync data', () => service.admin.deleteData(7)],
  ['a purge', purge],
])('%s that cannot erase the history turns no login into a version', async (_name, erase) => {
  service.database.exec(`CREATE TEMP TRIGGER failErasure BEFORE UPDATE OF uid ON main.passwordHistories
    BEGIN SELECT RAISE(ABORT, 'the write failed'); END`);
  await erase().catch(() => undefined);
  expect(await storedAfterCleanup(service)).toEqual(['of Ben', 'old', 'old keys']);
});

test.each([
  ['a purge', purge],
  ['a deletion of the Sync data', () => service.admin.deleteData(7)],
  ["the uid's revocation", () => service.admin.revokeUploads(7)],
  ["the account's deletion", () => service.admin.forgetAccount?.('ana')],
])("%s forgets the id of the user's key", async (_name, remove) => {
  await historyUser(service, 7, 'ana', '1-a').list();
  await historyUser(service, 8, 'ben', '1-b').list();
  await remove();
  const keyIds = service.database.prepare('SELECT uid, keyId FROM passwordHistoryKeyIds').all();
  expect(keyIds).toEqual([{ uid: 8, keyId: '1-b' }]);
});

test('a new password keeps the history', async () => {
  await service.admin.revokeTokens(7, START);
  expect(await ana.payloads()).toEqual(['old']);
});

test('a device that deletes from a revoked uid leaves no version', async () => {
  await ana.save('b', 'other');
  await service.admin.revokeUploads(7);
  for (const path of [`${PASSWORDS}/a`, '/storage']) {
    expect((await ana.device('DELETE', path)).status).toBe(200);
    expect(await storedAfterCleanup(service)).toEqual(['of Ben']);
  }
});

test("a new uid's history begins at the old one's revocation, not at its purge", async () => {
  await service.admin.revokeUploads(7);
  service.clock.ms += 7 * DAY_MS;
  await purge();
  expect((await historyUser(service, 9, 'ana').list()).since).toBe(NOW);
});

test('a uid that has only versions is listed for its owner until they are erased', async () => {
  await ana.device('DELETE', '/storage');
  await storedAfterCleanup(service);
  expect(await service.admin.uidsOf('ana')).toEqual([7]);
  await service.admin.deleteData(7);
  expect(await service.admin.uidsOf('ana')).toEqual([]);
});

describe('the off switch', () => {
  test('outlasts a deletion of the Sync data, a new uid, and a start with 0 days', async () => {
    await setEnabled(ana, false);
    await service.admin.deleteData(7);
    await service.admin.revokeUploads(7);
    await restart(0);
    await restart(30);
    const renewed = historyUser(service, 9, 'ana');
    await renewed.save('a', 'first', 'second');
    await renewed.page('DELETE', HISTORY);
    await renewed.device('DELETE', '/storage');
    expect(await renewed.list()).toMatchObject({ isEnabled: false, versions: [] });
    expect(await storedAfterCleanup(service)).toEqual([]);
  });

  test('is forgotten with its own account only', async () => {
    for (const user of [ana, ben]) await setEnabled(user, false);
    await service.admin.forgetAccount?.('ana');
    expect([await ana.list(), await ben.list()]).toMatchObject([{ isEnabled: true }, { isEnabled: false, since: NOW }]);
  });

  test('can be turned back on, which erases nothing when repeated', async () => {
    await setEnabled(ana, false);
    service.clock.ms += 1000;
    await setEnabled(ana, true);
    await ana.save('a', 'new');
    service.clock.ms += 1000;
    await setEnabled(ana, true);
    expect(await ana.list()).toMatchObject({ isEnabled: true, since: NOW + 1000, versions: [{ payload: 'current' }] });
  });
});

describe('a start', () => {
  test('with the option keeps the history, also that of a wipe before it', async () => {
    await ana.device('DELETE', '/storage');
    await restart(30);
    expect(await ana.list()).toMatchObject({ since: START, keys: ['keys', 'old keys'] });
    expect(await ana.payloads()).toEqual(['current', 'old']);
  });

  test('without the option records and serves nothing, and a later one with it reports the gap', async () => {
    await restart(undefined);
    await ana.save('a', 'new');
    await ana.device('DELETE', '/storage');
    expect((await ana.page('GET', HISTORY)).status).toBe(404);
    service.clock.ms += 1000;
    await restart(30);
    expect(await ana.list()).toMatchObject({ since: NOW + 1000, keys: ['old keys'], versions: [{ payload: 'old' }] });
  });

  test('without the option still erases, and expires after the remembered days', async () => {
    await restart(10);
    await restart(undefined);
    await service.admin.deleteData(7);
    service.clock.ms = START + 10 * DAY_MS - 10;
    expect(await storedAfterCleanup(service)).toEqual(['of Ben']);
    service.clock.ms += 10;
    expect(await storedAfterCleanup(service)).toEqual([]);
  });

  test.each([
    ['changed a login', 0, ['of Ben', 'old', 'old keys']],
    ['deleted the collections or changed the keys', 1, ['of Ben']],
  ])(
    'after a release without the history has %s reports the gap, and erases what may be unwanted',
    async (_name, mustErase, kept) => {
      {
        using earlierRelease = new DatabaseSync(join(folder.path, 'records.sqlite'));
        earlierRelease.prepare('INSERT INTO passwordHistoryGaps VALUES (7, ?)').run(mustErase);
      }
      await restart(30);
      expect(await storedAfterCleanup(service)).toEqual(kept);
      expect((await ben.list()).since).toBe(NOW);
    },
  );

  test('with more days does not claim versions that have expired', async () => {
    service.clock.ms = START + 31 * DAY_MS;
    await storedAfterCleanup(service);
    await restart(60);
    expect((await ben.list()).since).toBe(START + 20);
  });

  test("with 0 days erases everyone's history before it serves, and leaves no trigger of it", async () => {
    await ana.device('DELETE', '/storage');
    await restart(0);
    expect(storedVersions(service)).toEqual([]);
    await ben.save('a', 'new');
    expect(await storedAfterCleanup(service)).toEqual([]);
    const triggers = "SELECT name FROM sqlite_schema WHERE type = 'trigger' AND sql LIKE '%password%'";
    expect(service.database.prepare(triggers).all()).toEqual([]);
  });
});
