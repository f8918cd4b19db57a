/** Two real Firefoxes with different passwords for one login meet an empty storage. */

import { setTimeout as wait } from 'node:timers/promises';
import { describe, expect, jest, test } from '@jest/globals';
import { hasFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { dataOf } from '../../../app/services/syncstorage/support/firefox-data.ts';
import { type Browsers, expectConvergence, type Recovery, startRecovery, syncWithPause, trySync } from './recovery.ts';

jest.setTimeout(480_000);

const STALL_MS = 120_000;
/** A date lies halfway between two syncs, so a change must take less time to upload than has passed before it. */
const PAUSE_MS = 8000;

const siteOf = (name: string) => `https://${name}.example`;

/** Both browsers get each login with the password `old`. */
async function share({ first, second }: Browsers, names: readonly string[]): Promise<void> {
  for (const name of names) await dataOf(first).saveLogin({ origin: siteOf(name), username: 'ana', password: 'old' });
  for (const firefox of [first, second]) await syncs(firefox);
}

async function changeAndUpload(firefox: TestFirefox, name: string, password: string): Promise<void> {
  await wait(PAUSE_MS);
  await dataOf(firefox).changePassword(siteOf(name), password);
  await syncs(firefox);
}

async function expectPasswords(recovery: Recovery, expected: Readonly<Record<string, string>>): Promise<void> {
  await expectConvergence(recovery);
  for (const firefox of [recovery.first, recovery.second]) {
    const passwords: Record<string, string> = {};
    for (const name of Object.keys(expected)) passwords[name] = String(await dataOf(firefox).passwords(siteOf(name)));
    expect(passwords).toEqual(expected);
  }
}

(hasFirefox() ? describe : describe.skip)('the newer password ends on both profiles', () => {
  test.each(['first', 'second'] as const)(
    'after a password reset, if the %s has it, and also one that the first never uploaded',
    async (current) => {
      await using cleanup = new AsyncDisposableStack();
      const prepare = async (browsers: Browsers) => {
        await share(browsers, ['changed', 'unsent']);
        await changeAndUpload(browsers[current], 'changed', 'new');
        await dataOf(browsers.first).changePassword(siteOf('unsent'), 'new');
      };
      const recovery = await startRecovery(cleanup, 'a password reset', { prepare });
      await expectPasswords(recovery, { changed: 'new', unsent: 'new' });
    },
  );

  test('if the second has downloaded an earlier change, which Firefox stamps with the time of the download', async () => {
    await using cleanup = new AsyncDisposableStack();
    const prepare = async (browsers: Browsers) => {
      await share(browsers, ['changed']);
      await changeAndUpload(browsers.first, 'changed', 'earlier');
      await wait(2 * PAUSE_MS);
      await syncs(browsers.second);
      await changeAndUpload(browsers.first, 'changed', 'new');
    };
    await expectPasswords(await startRecovery(cleanup, 'a deletion', { prepare }), { changed: 'new' });
  });

  test('if the first stalls for two minutes, while the second syncs', async () => {
    await using cleanup = new AsyncDisposableStack();
    const prepare = async (browsers: Browsers) => {
      await share(browsers, ['changed', 'unsent']);
      await changeAndUpload(browsers.first, 'changed', 'new');
      // This login has no date, so only the lease protects it.
      await dataOf(browsers.first).changePassword(siteOf('unsent'), 'new');
    };
    const recovery = await startRecovery(cleanup, 'a password reset', { prepare });
    await syncWithPause(recovery.first, 'DELETE passwords', async () => {
      await Promise.all([wait(STALL_MS), wait(STALL_MS / 2).then(() => trySync(recovery.second))]);
    });
    await expectPasswords(recovery, { changed: 'new', unsent: 'new' });
  });
});
