/** The health check of the storage service fails when uploads would. */

import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createStorageHealth } from '../../../../app/services/syncstorage/sqlite/health.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openStorageService, type StorageService } from './support/storage-service.ts';

let folder: string;
let service: StorageService;
beforeEach(() => {
  folder = tempDir();
  service = openStorageService({ file: join(folder, 'records.sqlite') });
});
afterEach(async () => {
  await service.close();
});

test('it fails while less than 8 MiB are free', () => {
  let free = 8_388_607;
  const health = createStorageHealth(service.database, { now: () => 0, freeBytes: () => free });
  expect(health.check).toThrow('the disk is full');
  free += 1;
  expect(health.check).not.toThrow();
});

test('it fails with the reason when the file is read-only', async () => {
  service.database.exec('PRAGMA query_only = ON');
  const { statusCode, body } = await service.app.inject('/__heartbeat__');
  expect([statusCode, JSON.parse(body).reason]).toEqual([503, 'the records cannot be written']);
});

test('it fails after an upload found no room, although a small write would succeed', async () => {
  service.database.exec('PRAGMA max_page_count = 100');
  const upload = await service.user(7)('PUT', '/storage/tabs/a', { body: { payload: 'x'.repeat(1_000_000) } });
  expect([upload.status, (await service.app.inject('/__heartbeat__')).statusCode]).toEqual([503, 503]);
});

test('it recovers when there is room again', () => {
  const health = createStorageHealth(service.database, { now: () => 0 });
  service.database.exec('PRAGMA max_page_count = 100');
  health.noteFailure({ errcode: 13 });
  expect(health.check).toThrow('the records cannot be written');
  service.database.exec('PRAGMA max_page_count = 10000');
  expect(health.check).not.toThrow();
});

test('it writes once in 5 s, however often it is asked', () => {
  const health = createStorageHealth(service.database, { now: () => service.clock.ms });
  const changes = () => Number(service.database.prepare('SELECT total_changes() AS count').get()?.['count']);
  const before = changes();
  for (const ms of [0, 1, 4998, 1]) {
    service.clock.ms += ms;
    health.check();
  }
  expect(changes() - before).toBe(2);
});
