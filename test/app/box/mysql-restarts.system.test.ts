/** Kills and restarts a real box and its local MySQL server. */

import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { createSyncUser } from '../../support/sync-user.ts';
import { tempDir } from '../../support/temp-dir.ts';

const OPTIONS = { parameters: ['--store', 'mysql', '--processes', '1'], isInMemory: true, readyTimeoutMs: 400_000 };

let box: TestBox;
afterAll(() => box?.stop(), 60_000);

test('keeps accounts and Sync users through kill -9 and a new URL, and can be backed up running or stopped', async () => {
  box = await startBox(OPTIONS);
  const { dataFolder } = box;
  const backUp = async () =>
    (await piclIdp(['backup', join(tempDir(), 'backup'), '--data', dataFolder, '--json'])).stdout;
  const user = await createSyncUser(box, 'ana@example.org');
  expect((await user.requestToken()).status).toBe(200);
  expect(await backUp()).toContain('"syncUsers":1');
  await box.kill();

  box = await startBox({ ...OPTIONS, dataFolder });
  expect(box.logs()).toContain('moved 1 Sync users');
  await createAccountsClient({ url: box.accountsUrl }).login({ email: user.mailbox, password: 'a password' });
  expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
  expect(await box.stop({ keepData: true })).toBe(0);
  expect(await backUp()).toContain('"syncUsers":1');
}, 900_000);
