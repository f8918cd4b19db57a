/** An operator loses the data folder, and brings the users' data back with only what the server tells them. */

import { execFileSync, execSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { runStart, startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox } from '../../../tools/rigs/firefox.ts';
import { signUp, startSyncingFirefox, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(600_000);

const ANA = { email: 'ana@example.org', password: 'the first password' };
const PROFILES = ['laptop', 'desktop'].map((name) => ({
  bookmark: { title: `Saved on the ${name}`, url: `https://${name}.example/page` },
  login: { origin: `https://${name}.example`, username: 'ana', password: `pässword of the ${name}` },
}));

const monitorStatus = async (box: TestBox) => (await fetch(`${box.accountsUrl}/__backups__`)).status;

/** Mounts a new NTFS disk, on which every file has mode 777. */
function mountDisk(mountPoint: string, cleanup: AsyncDisposableStack): void {
  const image = `${mountPoint}.img`;
  mkdirSync(mountPoint);
  execFileSync('truncate', ['--size=256M', image]);
  execFileSync('mkntfs', ['--force', '--quick', image], { stdio: 'pipe' });
  execFileSync('ntfs-3g', [image, mountPoint]);
  cleanup.defer(() => void execFileSync('umount', [mountPoint]));
}

(hasFirefox() ? test : test.skip)('after a lost disk, a new profile receives the bookmarks and passwords', async () => {
  await using cleanup = new AsyncDisposableStack();
  const root = tempDir();
  const dataFolder = join(root, 'data');
  const backups = join(root, 'usb disk/backups');
  mountDisk(join(root, 'usb disk'), cleanup);
  const { options: portOptions } = await fixedPorts();
  const start = (...options: readonly string[]) => startBox({ dataFolder, parameters: [...portOptions, ...options] });
  let box = await start();
  cleanup.defer(async () => void (await box.stop()));

  await signUp(box, ANA);
  for (const { bookmark, login } of PROFILES) {
    await using profile = new AsyncDisposableStack();
    const firefox = profile.adopt(await startSyncingFirefox(box, ANA), (started) => started.stop());
    await syncs(firefox);
    await firefox.addBookmark(bookmark);
    await dataOf(firefox).saveLogin(login);
    await syncs(firefox);
  }

  // The schedule's first backup is due at once, so the test need not wait for the night.
  await box.stop({ keepData: true });
  box = await start('--backups', backups);
  await until('the backup', () => box.logs().includes('wrote and verified the backup'));
  const listArchives = () => readdirSync(backups).filter((name) => name.endsWith('.tar.gz'));
  const archives = listArchives();
  expect(archives.map((name) => statSync(join(backups, name)).mode & 0o777)).toEqual([0o777]);
  expect(box.logs()).toContain('Others may be able to read the backups');
  expect(await monitorStatus(box)).toBe(200);

  await box.kill();
  rmSync(dataFolder, { recursive: true });
  const { code, err } = await runStart([...portOptions, '--data', dataFolder, '--backups', backups]);
  expect(code).toBe(78);
  expect(listArchives()).toEqual(archives);

  const [, restore = ''] = /To restore the newest backup: (.*)/.exec(err) ?? [];
  expect(execSync(restore, { encoding: 'utf8' })).toContain(`Server: ${box.accountsUrl}`);
  box = await start('--backups', backups);
  expect(box.printed()).not.toMatch(/^backups /m);
  expect(await monitorStatus(box)).toBe(200);

  const third = cleanup.adopt(await startSyncingFirefox(box, ANA), (started) => started.stop());
  await syncs(third);
  for (const { bookmark, login } of PROFILES) {
    expect(await third.bookmarks()).toContainEqual(bookmark);
    expect(await dataOf(third).passwords(login.origin)).toEqual([login.password]);
  }
});
