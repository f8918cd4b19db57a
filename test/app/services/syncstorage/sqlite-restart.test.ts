/** Tests what the storage service reads from its SQLite file at a start. Its caches hide that state while it runs. */

import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { MIGRATIONS, openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openStorageService, START } from './support/storage-service.ts';

const META = '/storage/meta/global';
const newFile = () => join(tempDir(memoryTmpdir()), 'records.sqlite');

test("each user's owner, lease and revocations survive a restart, and another user's deletion", async () => {
  const file = newFile();
  const first = openStorageService({ file });
  for (const uid of [1, 2])
    await first.user(uid, { salt: 'holder' })('PUT', META, { body: { payload: '{"syncID":"a"}' } });
  await first.user(3, { fxa_uid: 'ben' })('GET', META);
  await first.admin.revokeTokens(4, START + 1);
  await first.admin.revokeUploads(5);
  await first.admin.deleteData(1);
  await first.close();

  const second = openStorageService({ file });
  const upload = async (uid: number) =>
    (await second.user(uid, { fxa_uid: 'ana', valid_at: START })('PUT', META, { body: {} })).status;
  const statuses = {
    deleted: await upload(1),
    leased: await upload(2),
    ofBen: await upload(3),
    ofBenAgain: await upload(3),
    revokedToken: await upload(4),
    revokedUid: await upload(5),
  };
  await second.close();
  expect(statuses).toEqual({
    deleted: 200,
    leased: 503,
    ofBen: 401,
    ofBenAgain: 401,
    revokedToken: 401,
    revokedUid: 401,
  });
});

test('a file with the next schema version is refused', () => {
  const file = newFile();
  const next = MIGRATIONS.length + 1;
  using database = openRecords(file);
  database.exec(`PRAGMA user_version = ${next}`);
  expect(() => openRecords(file)).toThrow(`has schema ${next}; this release supports versions up to ${next - 1}`);
});
