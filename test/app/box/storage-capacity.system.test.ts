/** Restarts a real box with another `--storage-capacity`, and checks which users get a Sync token. */

import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { fixedPorts } from '../../support/ports.ts';
import { createSyncUser } from '../../support/sync-user.ts';
import { tempDir } from '../../support/temp-dir.ts';

test('a box admits as many users as its latest start allows', async () => {
  const ports = await fixedPorts();
  const dataFolder = join(tempDir(), 'data');
  const tokenStatuses = async (capacity: number, names: readonly string[], options: readonly string[] = []) => {
    const parameters = [...ports.options, '--storage-capacity', String(capacity), ...options];
    const box = await startBox({ dataFolder, parameters });
    try {
      const statuses: number[] = [];
      for (const name of names) {
        const user = await createSyncUser(box, `${name}@example.org`);
        statuses.push((await user.requestToken()).status);
      }
      return statuses;
    } finally {
      await box.stop({ keepData: true });
    }
  };
  expect(await tokenStatuses(5, ['ana'])).toEqual([200]);
  expect(await tokenStatuses(2, ['bob', 'cid'])).toEqual([200, 503]);
  expect(await tokenStatuses(3, ['dan', 'eve'], ['--separate-processes'])).toEqual([200, 503]);
}, 120_000);
