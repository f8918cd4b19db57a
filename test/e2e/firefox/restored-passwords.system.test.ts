/** A saved password that was changed after the backup survives `restore --keep-passwords`, whichever device syncs first. */

import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { signIn, signUp, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(600_000);

const ANA = { email: 'ana@example.org', password: 'the account password' };
const SYNC_ID = 'services.sync.client.syncID';

async function syncInTurn(...devices: readonly TestFirefox[]): Promise<void> {
  for (const device of devices) await syncs(device);
}

(hasFirefox() ? test : test.skip)('a changed password stays, and a deleted one returns only on request', async () => {
  await using cleanup = new AsyncDisposableStack();
  const root = tempDir();
  const dataFolder = join(root, 'data');
  const { options: parameters } = await fixedPorts();
  let box = await startBox({ dataFolder, parameters });
  cleanup.defer(async () => void (await box.stop()));
  const run = async (...words: readonly string[]) =>
    expect(await piclIdp([...words, '--data', dataFolder])).toMatchObject({ code: 0 });
  const restore = async (backup: string, option: string) => {
    await box.stop({ keepData: true });
    await run('restore', backup, option);
    box = await startBox({ dataFolder, parameters });
  };
  await signUp(box, ANA);
  const openProfile = async () => {
    const firefox = cleanup.adopt(await startFirefox({ accountsUrl: box.accountsUrl }), ({ stop }) => stop());
    await signIn(firefox, ANA);
    await syncs(firefox);
    await dataOf(firefox).syncOnlyOnRequest();
    return firefox;
  };
  const current = await openProfile();
  const behind = await openProfile();

  for (const [name, order] of Object.entries({ behind: [behind, current], current: [current, behind] })) {
    const changed = `https://changed.${name}-first.example`;
    const deleted = `https://deleted.${name}-first.example`;
    const passwordsOn = async (device: TestFirefox) => ({
      changed: await dataOf(device).passwords(changed),
      deleted: await dataOf(device).passwords(deleted),
    });
    for (const origin of [changed, deleted])
      await dataOf(current).saveLogin({ origin, username: 'ana', password: 'old' });
    await syncInTurn(current, behind);
    const backup = join(root, `${name}.tar.gz`);
    await run('backup', backup);
    await dataOf(current).changePassword(changed, 'new');
    await dataOf(current).deleteLogin(deleted);
    await syncs(current);

    const syncId = await behind.preference(SYNC_ID);
    await restore(backup, '--keep-passwords');
    expect(await passwordsOn(behind)).toEqual({ changed: ['old'], deleted: ['old'] });
    await syncInTurn(...order, ...order);

    expect(await behind.preference(SYNC_ID)).not.toBe(syncId);
    for (const device of order) expect(await passwordsOn(device)).toEqual({ changed: ['new'], deleted: [] });

    await restore(backup, '--no-keep-passwords');
    await syncInTurn(...order, ...order);
    for (const device of order) expect(await passwordsOn(device)).toEqual({ changed: ['new'], deleted: ['old'] });
  }
});
