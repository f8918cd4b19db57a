/** The time of a deletion by the user, with which a restore compares a backup. */

import { expect, test } from '@jest/globals';
import { openStorageService, START } from './support/storage-service.ts';

test("a repeated deletion keeps the first one's time, unless a device has written since", async () => {
  await using cleanup = new AsyncDisposableStack();
  const clock = { ms: START };
  const service = openStorageService({ clock });
  cleanup.defer(service.close);
  const upload = () => service.user(7)('PUT', '/storage/passwords/a', { body: { payload: 'login' } });
  const deleteAt = async (ms: number, isByUser: boolean) => {
    clock.ms = ms;
    await service.admin.deleteData(7, { isByUser });
    return Number(service.database.prepare('SELECT deletedAt FROM dataDeletions').get()?.['deletedAt']) * 10;
  };

  await upload();
  expect(await deleteAt(START + 1000, true)).toBe(START + 1000);
  expect(await deleteAt(START + 2000, false)).toBe(START + 1000);
  expect(await deleteAt(START + 3000, true)).toBe(START + 1000);
  await upload();
  expect(await deleteAt(START + 4000, true)).toBe(START + 4000);
});
