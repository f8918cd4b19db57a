/** The Firefox rigs as root with another user's HOME, as in GitHub's container jobs and under `sudo --preserve-env`. */

import { chownSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox } from '../../../tools/rigs/firefox.ts';
import { tempDir } from '../../support/temp-dir.ts';

const STEP_MS = 120_000;
const RUNNER_UID = 1001;

(hasFirefox() && process.getuid?.() === 0 ? describe : describe.skip)("with another user's HOME", () => {
  let box: TestBox;
  beforeAll(async () => {
    box = await startBox();
    const home = tempDir();
    chownSync(home, RUNNER_UID, RUNNER_UID);
    jest.replaceProperty(process, 'env', { ...process.env, HOME: home, XDG_RUNTIME_DIR: home, XAUTHORITY: home });
  }, STEP_MS);
  afterAll(async () => {
    jest.restoreAllMocks();
    await box?.stop();
  }, STEP_MS);

  test.each(['directly', 'through picl-idp firefox'])(
    'Firefox starts %s',
    async (way) => {
      const foundBy = way === 'directly' ? undefined : box.dataFolder;
      const firefox = await startFirefox({ accountsUrl: box.accountsUrl, foundBy });
      try {
        expect(await firefox.preference('identity.fxaccounts.autoconfig.uri')).toContain(box.accountsUrl);
      } finally {
        await firefox.stop();
      }
    },
    STEP_MS,
  );
});
