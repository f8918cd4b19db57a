/** Exchanges the output of `picl-idp assertions` for tokens. Slow, because it starts a real box. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';

const START_MS = 60_000;

let box: TestBox;
beforeAll(async () => {
  box = await startBox({ parameters: ['--loadtest'] });
}, START_MS);
afterAll(async () => {
  await box?.stop();
}, START_MS);

const assertions = async (...parameters: string[]) => {
  const { stdout } = await piclIdp(['assertions', '--audience', box.tokensUrl, ...parameters]);
  return stdout.trimEnd().split('\n');
};
const requestToken = async (assertion: string) => {
  const response = await fetch(box.tokensUrl, { headers: { authorization: `BrowserID ${assertion}` } });
  const { uid, status } = (await response.json()) as { uid?: number; status?: string };
  return uid ?? `${response.status} ${status}`;
};

test('new users get distinct uids, and --known users keep theirs', async () => {
  const fresh = await Promise.all((await assertions('--count', '3')).map(requestToken));
  const known = await Promise.all((await assertions('--count', '3', '--known')).map(requestToken));
  expect(new Set([...fresh, ...known]).size).toBe(6);
  for (const uid of [...fresh, ...known]) expect(uid).toEqual(expect.any(Number));
  expect(await Promise.all((await assertions('--count', '3', '--known')).map(requestToken))).toEqual(known);
});

test.each([
  ['unreachable', '401 invalid-credentials'],
  ['malformed', '401 invalid-credentials'],
  ['expired', '401 invalid-timestamp'],
  ['forged', '401 invalid-credentials'],
])('the token server rejects an assertion with --flaw %s', async (flaw, expected) => {
  const [assertion = ''] = await assertions('--flaw', flaw);
  expect(await requestToken(assertion)).toBe(expected);
});

test.each([
  [['--audience', 'nowhere'], 'an http or https URL'],
  [['--audience', 'http://a', '--count', '0'], 'an integer from 1 to 1000000'],
  [['--audience', 'http://a', '--flaw', 'odd'], 'unreachable, malformed, expired, forged'],
])('rejects %j', async (parameters, message) => {
  const { code, stdout, stderr } = await piclIdp(['assertions', ...parameters]);
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toContain(message);
});
