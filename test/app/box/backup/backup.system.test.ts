/**
 * Backs up and restores a running box with two real Firefox clients. One is lost, and the other syncs again after the
 * backup.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { hasFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { signIn, signUp, startSyncingFirefox, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const STEP_MS = 400_000;
const READY_MS_MAX = 180_000;
/** Firefox keeps the newer of two versions of a bookmark, but truncates both clocks to seconds: closer versions can merge either way. */
const VERSIONS_APART_MS = 5000;
const ANA = { email: 'ana@example.org', password: 'a long password' };
const FROM_LOST_CLIENT = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const FROM_SURVIVOR = { title: 'The moon', url: 'https://moon.example/' };
const RENAMED_AFTERWARDS = { ...FROM_SURVIVOR, title: 'The moon tonight' };
const SENT_AFTERWARDS = { title: 'A lighthouse', url: 'https://lighthouse.example/' };

const ALL = [FROM_LOST_CLIENT, RENAMED_AFTERWARDS, SENT_AFTERWARDS];

(hasFirefox() ? describe : describe.skip)('after a restore, a user', () => {
  let box: TestBox;
  let survivor: TestFirefox;
  let next: TestFirefox;
  let folder: string;
  let file: string;
  beforeAll(async () => {
    folder = tempDir();
    file = join(folder, 'box.tar.gz');
    box = await startBox({ readyTimeoutMs: READY_MS_MAX });
    await signUp(box, ANA);
    const lost = await startSyncingFirefox(box, ANA);
    await lost.addBookmark(FROM_LOST_CLIENT);
    await syncs(lost);
    await lost.stop();
    survivor = await startSyncingFirefox(box, ANA);
    await survivor.addBookmark(FROM_SURVIVOR);
    await syncs(survivor);
    expect(await piclIdp(['backup', file, '--data', box.dataFolder])).toMatchObject({ code: 0 });
    await survivor.addBookmark(SENT_AFTERWARDS);
    await sleep(VERSIONS_APART_MS);
    await survivor.renameBookmark(RENAMED_AFTERWARDS);
    await syncs(survivor);
  }, STEP_MS);
  afterAll(async () => {
    await Promise.all([survivor?.stop(), next?.stop()]);
    await box?.stop();
  }, STEP_MS);

  /** Restores the backup and restarts the box on the same ports. */
  const restoreInto = async (dataFolder: string) => {
    await box.stop({ keepData: dataFolder === box.dataFolder });
    const { stdout } = await piclIdp(['restore', file, '--data', dataFolder]);
    box = await startBox({ dataFolder, parameters: portsOf(box), readyTimeoutMs: READY_MS_MAX });
    return stdout;
  };

  test(
    "has both clients' bookmarks, including changes made after the backup",
    async () => {
      expect(await restoreInto(box.dataFolder)).toMatch(/newer accounts, account passwords and sessions were kept/);
      await syncs(survivor);
      expect(await survivor.bookmarks()).toEqual(expect.arrayContaining(ALL));
      next = await startSyncingFirefox(box, ANA);
      await syncs(next);
      expect(await next.bookmarks()).toEqual(expect.arrayContaining(ALL));
      await next.stop();
    },
    STEP_MS,
  );

  test(
    'has all bookmarks after signing in again if the disk was lost',
    async () => {
      expect(await restoreInto(join(folder, 'new-disk'))).toMatch(/All users must sign in again/);
      expect(await survivor.checkSession()).toBe(false);
      await signIn(survivor, ANA);
      await syncs(survivor);
      expect(await survivor.bookmarks()).toEqual(expect.arrayContaining(ALL));
      next = await startSyncingFirefox(box, ANA);
      await syncs(next);
      expect(await next.bookmarks()).toEqual(expect.arrayContaining(ALL));
    },
    STEP_MS,
  );
});

/** Returns the options that start another box on the same ports. */
function portsOf(box: TestBox): readonly string[] {
  const port = (url: string) => new URL(url).port;
  const storage = /^storage (\S+)$/m.exec(box.printed())?.[1] ?? '';
  return ['--port', port(box.accountsUrl), '--token-port', port(box.tokensUrl), '--storage-port', port(storage)];
}
