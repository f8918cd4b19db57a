/**
 * Fails if real Firefox uses a part of the protocol that is not in the recording with which the smoke test is compared.
 * `RECORD_FIREFOX=true` adds to the recording instead. It removes nothing, because older Firefoxes stay in use.
 */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { hasFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signUp, startSyncingFirefox, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import {
  listMissing,
  mergeProtocols,
  protocolOf,
  RECORDING_FILE,
  type Recording,
  readRecording,
  startRecordedBox,
} from '../../support/cli/client-protocol.ts';
import { deliverTab } from './send-tab.ts';

const USER = { email: 'ana@example.org', password: 'the first password' };
/** More than Firefox uploads or downloads in one request. */
const BOOKMARK_COUNT = 1100;

interface FirefoxModules {
  'resource://gre/modules/PlacesUtils.sys.mjs': {
    PlacesUtils: { bookmarks: { unfiledGuid: string; insertTree(tree: object): Promise<unknown> } };
  };
}
declare const ChromeUtils: { importESModule<Name extends keyof FirefoxModules>(name: Name): FirefoxModules[Name] };

async function addBookmarks(count: number): Promise<void> {
  const { bookmarks } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  const children = Array.from({ length: count }, (_, index) => ({ url: `https://tides.example/${index}` }));
  await bookmarks.insertTree({ guid: bookmarks.unfiledGuid, children });
}

function writeRecording(recording: Recording): void {
  writeFileSync(RECORDING_FILE, JSON.stringify(recording, null, 2));
  execFileSync('node_modules/.bin/biome', ['format', '--write', RECORDING_FILE]);
}

(hasFirefox() ? test : test.skip)(
  'the recording has all that two profiles use to sign in, sync, send a tab and sign out',
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const { box, messages } = await startRecordedBox(cleanup);
    await signUp(box, USER);
    const signUpRequests = messages.length;
    const open = async () => cleanup.adopt(await startSyncingFirefox(box, USER), (firefox) => firefox.stop());

    const first = await open();
    await syncs(first);
    await first.run(addBookmarks, BOOKMARK_COUNT);
    await syncs(first);
    const second = await open();
    await syncs(second);
    await second.addBookmark({ title: 'The tide tables', url: 'https://tides.example/lisbon' });
    await syncs(second);
    await syncs(first);
    expect(await first.bookmarks()).toContainEqual({ title: 'The tide tables', url: 'https://tides.example/lisbon' });

    await deliverTab(first, second, `${box.mailUrl}/`);
    expect(await second.checkSession()).toBe(true);
    await second.signOut();
    const isSignedOut = async () => messages.some(({ url }) => url.startsWith('/v1/session/destroy'));
    await until('signed out', isSignedOut, FIREFOX_WAIT);

    // In a slow run, the box checks its own public URL meanwhile, without a user agent.
    const used = protocolOf(messages.slice(signUpRequests).filter(({ headers }) => 'user-agent' in headers));
    if (process.env['RECORD_FIREFOX'] === 'true') {
      const { firefoxVersions, requests } = readRecording();
      writeRecording({
        firefoxVersions: [...new Set([...firefoxVersions, await first.browser.version()])].sort(),
        requests: mergeProtocols([requests, used]),
      });
    }
    expect(listMissing(used, readRecording().requests)).toEqual([]);
  },
  300_000,
);
