/** Tests a box with the settings of its template, behind the release's Caddyfile, with Chromium as its users' browser. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { hasBrowser } from '../../../tools/rigs/browser.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { sharedTopology } from '../../support/topology/assembly.ts';
import { observeInNamespaces } from './caddy-cases.ts';
import type { Observations } from './children/aws-settings.ts';

const OBSERVE_TIMEOUT_MS = 5 * 60_000;

(hasBrowser() ? describe : describe.skip)('a box with the synthesized settings', () => {
  const folder = tempDir();
  let seen: Observations;
  beforeAll(async () => {
    writeFileSync(join(folder, 'settings.json'), JSON.stringify(sharedTopology('dev').machines[0]?.userData.files));
    seen = (await observeInNamespaces('test/app/box/children/aws-settings.ts', folder, process.env)) as Observations;
  }, OBSERVE_TIMEOUT_MS);

  test('refuses the sign-up of a stranger', () => expect(seen.strangerErrno).toBe(1100));

  test('pairs a phone, which gets a token for the storage on the second host name', () => {
    expect(seen.pairingOutcome).toMatch('The phone is connected');
    expect(seen.phoneEndpoint).toMatch(/^https:\/\/tokens\.dev\.idp\.example\.org\/1\.5\/\d+$/);
  });

  test('restores a deleted login', () => {
    expect(seen.loginsBeforeRestore).toEqual([]);
    expect(seen.loginsAfterRestore).toMatchObject([{ id: 'bank', password: 'secret of the bank' }]);
  });

  test('serves pages that call only their own origin, without errors or CSP violations', () => {
    expect(seen.pageOrigins).toEqual(['https://accounts.dev.idp.example.org']);
    expect(seen.pageProblems).toEqual([]);
  });

  test('makes no backup folder of its own', () => expect(seen.besideDataFolder).toEqual(['box']));
});
