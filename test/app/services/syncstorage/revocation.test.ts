/** What the storage service rejects although the Hawk MAC is right: another body than the signed one, and uploads of revoked uids. */

import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { writeHawkHeader } from '../../../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash } from '../../../../app/platform/hawk/mac.ts';
import { createBatches } from '../../../../app/services/syncstorage/sqlite/batches.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createRevokedUsers } from '../../../../app/services/syncstorage/sqlite/revoked-users.ts';
import { createSignOuts } from '../../../../app/services/syncstorage/sqlite/sign-outs.ts';
import { STEP_BYTES } from '../../../../app/services/syncstorage/sqlite/steps.ts';
import { restoreRecords } from '../../../support/cli/backups.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openStorageService, START, type StorageService, tokenOf } from './support/storage-service.ts';

let service: StorageService;
beforeEach(() => {
  service = openStorageService();
});
afterEach(() => service.close());

const revokedUsers = () => createRevokedUsers(service.database, () => service.clock.ms / 10);

test.each([
  ['PUT', '/1.5/7/storage/forms/a', '{"payload":"sïgned"}'],
  ['POST', '/1.5/7/storage/forms', '[{"id":"a","payload":"sïgned"}]'],
] as const)(
  'a %s with a payload hash is valid for that body only, and one without for any',
  async (method, resource, signed) => {
    const { id, key } = tokenOf({ uid: 7 });
    const other = signed.replace('sïgned', 'other');
    const upload = async (payload: string, hash: string | undefined) => {
      const artifacts = {
        method,
        resource,
        host: 'storage.example.org',
        port: 8000,
        ts: START / 1000,
        nonce: 'n',
        hash,
      };
      const authorization = writeHawkHeader({ ...artifacts, id, mac: hawkMac(Buffer.from(key), artifacts) });
      const headers = { authorization, 'content-type': 'application/json; charset=utf-8' };
      return (await service.app.inject({ method, url: resource, headers, payload })).statusCode;
    };
    const hash = hawkPayloadHash('application/json', signed);
    expect([await upload(signed, hash), await upload(other, hash)]).toEqual([200, 401]);
    expect((await service.user(7)('GET', '/storage/forms/a')).json).toMatchObject({ payload: 'sïgned' });
    expect(await upload(other, undefined)).toBe(200);
  },
);

test.each(['cleaning up a deleted collection', 'filling its batch'])(
  'an upload stores nothing if its account is deleted while it pauses after %s',
  async (pause) => {
    const send = service.user(7);
    const body = [{ id: 'a', payload: 'x' }];
    let batch: string | undefined;
    if (pause === 'filling its batch') {
      batch = ((await send('POST', '/storage/forms?batch=true', { body })).json as { batch: string }).batch;
    } else {
      await send('POST', '/storage/history', { body });
      await send('DELETE', '/storage/history');
    }
    const changes = [{ id: 'b', payload: 'x', sortindex: undefined, ttl: undefined }];
    const upload = service.operations.upload(
      { uid: 7, validAt: START, collection: 'forms' },
      { changes, batch, isLast: true, check: () => undefined },
    );
    expect(upload.next()).toEqual({ done: false, value: undefined });

    await service.admin.revokeUploads(7);
    await service.admin.deleteData(7);

    expect(() => [...upload]).toThrow('the token is revoked');
    expect(service.database.prepare('SELECT name FROM collections').all()).toEqual([]);
  },
);

test('a revocation frees a batch that a large upload is still filling', () => {
  const changes = ['a', 'b'].map((id) => ({
    id,
    payload: 'x'.repeat(STEP_BYTES),
    sortindex: undefined,
    ttl: undefined,
  }));
  const batches = createBatches(service.database, () => service.clock.ms / 10);
  const batch = batches.start({ uid: 7, collection: 'forms' });
  batches.add(batch, changes).next();
  // Replacing large records takes a step for each.
  batches.add(batch, changes).next();
  expect(service.database.prepare('SELECT state FROM batches').all()).toEqual([{ state: 'filling' }]);

  revokedUsers().add([7]);
  while (service.clean());

  expect(service.database.prepare('SELECT id FROM batchRecords').all()).toEqual([]);
});

test('a revocation frees the open batches of its uid, and is forgotten once no token can be left', async () => {
  for (const uid of [7, 8])
    await service.user(uid)('POST', '/storage/forms?batch=true', { body: [{ id: 'a', payload: 'x' }] });
  revokedUsers().add([7]);
  while (service.clean());
  expect(service.database.prepare('SELECT uid FROM batches').all()).toEqual([{ uid: 8 }]);
  service.clock.ms += 26 * 3_600_000;
  revokedUsers().add([8]);
  expect(revokedUsers().revokedAt(7)).toBe(START / 10);
  service.clock.ms += 10;
  revokedUsers().add([9]);
  expect([7, 8, 9].map((uid) => revokedUsers().revokedAt(uid) > 0)).toEqual([false, true, true]);
});

test.each([true, false])(
  'a restore keeps later sign-outs, and later revocations if it keeps the accounts: %s',
  (keepsAccounts) => {
    const folder = tempDir();
    const file = join(folder, 'backup.sqlite');
    const newerFile = join(folder, 'newer.sqlite');
    revokedUsers().add([7]);
    revokedUsers().revokeTokens(8, START);
    createSignOuts(service.database, () => START / 10).add(['a'.repeat(64)]);
    service.database.prepare('VACUUM INTO ?').run(newerFile);
    restoreRecords({ file, newerFile, keepsAccounts, assignedUids: [], now: START / 10 });
    using restored = openRecords(file);
    expect(createRevokedUsers(restored, () => START / 10).revokedAt(7) > 0).toBe(keepsAccounts);
    expect(createRevokedUsers(restored, () => START / 10).revokedBefore(8)).toBe(keepsAccounts ? START : 0);
    expect(createSignOuts(restored, () => START / 10).has('a'.repeat(64))).toBe(true);
  },
);

test('a revocation time only rises, survives a restart, and is forgotten once no token can be left', () => {
  for (const time of [START, START - 1]) revokedUsers().revokeTokens(7, time);
  expect(revokedUsers().revokedBefore(7)).toBe(START);
  service.clock.ms += 26 * 3_600_000;
  revokedUsers().revokeTokens(8, service.clock.ms);
  expect(revokedUsers().revokedBefore(7)).toBe(START);
  service.clock.ms += 10;
  revokedUsers().revokeTokens(8, service.clock.ms);
  expect(revokedUsers().revokedBefore(7)).toBe(0);
});
