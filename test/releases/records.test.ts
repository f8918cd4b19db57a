/** The current storage service opens the password versions and the lease that 0.8.0 stored. */

import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { memoryTmpdir } from '../../tools/rigs/memory-tmpdir.ts';
import { historyUser } from '../app/services/syncstorage/support/password-history.ts';
import { openStorageService, type StorageService } from '../app/services/syncstorage/support/storage-service.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

/** The time of the fixture's last write, which took the lease. */
const LEASED_AT = 1_798_991_267_990;
const UID_WITH_LEASE = 31765667;
const OTHER_UID = 31765642;

let service: StorageService;

beforeEach(() => {
  const folder = tempDir(memoryTmpdir());
  unpack(fileOf('63506fa', 'data.tar.gz'), folder);
  const file = join(folder, 'data/records.sqlite');
  service = openStorageService({ file, passwordHistoryDays: 30, clock: { ms: LEASED_AT + 1000 } });
});
afterEach(() => service.close());

test('the history lists a deleted and a changed password', async () => {
  const keyId = '1798991240085-KuCz21n49zeyMHIHoCF_aw';
  const user = historyUser(service, OTHER_UID, 'f9b901c9a74f49fa983f142922680aa0', keyId);
  expect(await user.payloads()).toEqual([
    '10e2a88811f160d58d429ec9bc7fcb967851e94df0050d4470704ff2dd84b6ef497b9c4b260c3cfd ü',
    'a4dccb901be2bb5522950686700526086e5d46803558fc452942f83b040bb69175824f4fdec1ffea ü',
  ]);
});

test("the lease blocks only its user's other devices, until it expires", async () => {
  const readMeta = async (uid: number) => (await service.user(uid)('GET', '/storage/meta/global')).status;
  expect(await readMeta(UID_WITH_LEASE)).toBe(503);
  expect(await readMeta(OTHER_UID)).toBe(404);
  service.clock.ms += 3_600_000;
  expect(await readMeta(UID_WITH_LEASE)).toBe(404);
});
