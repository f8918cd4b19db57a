/** Tests the text of the files from which Firefox reads preferences. */

import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import { accountPreferences, autoConfigFiles, userJsFile } from '../../../app/platform/firefox/firefox-preferences.ts';

test('user.js pins pairing to version 1, and allows HTTP only for an http URL', () => {
  expect(userJsFile(accountPreferences('https://example.org/sync')).text).toBe(
    'user_pref("identity.fxaccounts.autoconfig.uri", "https://example.org/sync");\n' +
      'user_pref("identity.fxaccounts.pairing.version", 1);\n',
  );
  expect(userJsFile(accountPreferences('http://127.0.0.1:9000')).text).toContain(
    'user_pref("identity.fxaccounts.allowHttp", true);\n',
  );
});

test('the AutoConfig script only sets defaults, whatever a value contains', () => {
  const value = '");\nlockPref("a", "\\\u2028 ção';
  const calls: unknown[] = [];
  const [, script] = autoConfigFiles({ name: value });
  runInNewContext(script?.text ?? '', { defaultPref: (...args: unknown[]) => calls.push(args) });
  expect(calls).toEqual([['name', value]]);
});
