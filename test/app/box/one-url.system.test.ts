/** Syncs two real Firefox instances through one reverse proxy that routes to the three ports by path, as older guides did. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { type RecordingForwarder, startRecordingForwarder } from '../../../tools/rigs/recording-forwarder.ts';
import { signUp, startSyncingFirefox, syncs } from '../../../tools/rigs/syncing-firefox.ts';

const STEP_MS = 120_000;
const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };

(hasFirefox() ? describe : describe.skip)('a box with --url', () => {
  let proxy: RecordingForwarder;
  let box: TestBox;
  const firefoxes: TestFirefox[] = [];
  beforeAll(async () => {
    proxy = await startRecordingForwarder();
    box = await startBox({ parameters: ['--url', proxy.url] });
    const addressOf = (service: string) => {
      const [, port] = new RegExp(`"service":"${service}".*"port":(\\d+)`).exec(box.logs()) ?? [];
      return `http://127.0.0.1:${port}`;
    };
    proxy.target = addressOf('webhead');
    proxy.targetsBelow.set('/1.0/', addressOf('tokenserver')).set('/1.5/', addressOf('syncstorage'));
  }, STEP_MS);
  afterAll(async () => {
    await Promise.all(firefoxes.map((firefox) => firefox.stop()));
    await box?.stop();
    await proxy?.stop();
  }, STEP_MS);

  test('every service advertises the same URL', () => {
    expect([box.accountsUrl, box.tokensUrl, box.storageUrl]).toEqual([
      proxy.url,
      `${proxy.url}/1.0/sync/1.5`,
      proxy.url,
    ]);
  });

  test(
    'a bookmark syncs from one Firefox to another',
    async () => {
      await signUp(box, ANA);
      const first = await startSyncingFirefox(box, ANA);
      firefoxes.push(first);
      await first.addBookmark(BOOKMARK);
      await syncs(first);
      const second = await startSyncingFirefox(box, ANA);
      firefoxes.push(second);
      await syncs(second);
      expect(await second.bookmarks()).toContainEqual(BOOKMARK);
      expect([...first.refused, ...second.refused]).toEqual([]);
    },
    2 * STEP_MS,
  );
});
