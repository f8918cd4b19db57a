/** Tests the admin token, its setup link and the sessions, with a controlled clock. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { createSessions, type Sessions } from '../../../../app/box/admin/sessions.ts';
import { offerSetupLink, resetToken, revealToken } from '../../../../app/box/admin/token-file.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../app/platform/durations.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { tempDir } from '../../../support/temp-dir.ts';

let folder: string;
let now: number;
let sessions: Sessions;
beforeEach(() => {
  folder = tempDir(memoryTmpdir());
  now = 1_700_000_000_000;
  sessions = createSessions(folder, () => now);
});

const codeOf = (link?: { url: string }) => link?.url.split('https://sync.example/admin#code=')[1];
const start = async () => codeOf(await offerSetupLink(folder, { publicUrl: 'https://sync.example', now }));
const reset = async () => codeOf(await resetToken(folder, { publicUrl: 'https://sync.example', now }));
const reveal = (code = '') => revealToken(folder, code, now);
const newToken = async () => (await reveal(await start())) ?? '';
const newSession = async (token: string) => (await sessions.signIn(token)) ?? '';

test('a link reveals a 256-bit token once, and the file holds neither', async () => {
  const code = await start();
  const file = () => readFileSync(join(folder, 'admin-token.json'), 'utf8');
  expect(file()).not.toContain(code);
  const revealed = (await Promise.all([reveal(code), reveal(code), reveal(code)])).filter(Boolean);
  expect(revealed).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/)]);
  expect(file()).not.toContain(revealed[0]);
  expect(await sessions.signIn(code ?? '')).toBeUndefined();
});

test.each([
  [HOUR_MS - 1, true],
  [HOUR_MS, false],
  [-HOUR_MS, false],
])('after the clock moves by %d ms, whether the link works is %s', async (ms, works) => {
  const code = await start();
  now += ms;
  expect((await reveal(code)) !== undefined).toBe(works);
});

test('each start replaces the link until the first sign-in, which revokes it', async () => {
  const first = await start();
  const second = await start();
  expect(await reveal(first)).toBeUndefined();
  const token = (await reveal(second)) ?? '';
  const third = await start();
  expect(await sessions.signIn(token)).toBeDefined();
  expect([await reveal(third), await start()]).toEqual([undefined, undefined]);
});

test('a second link replaces a token that was revealed but never used', async () => {
  const lost = await newToken();
  const token = await newToken();
  expect([await sessions.signIn(lost), await sessions.signIn(token)]).toEqual([undefined, expect.any(String)]);
});

test('nothing signs in before a token exists', async () => {
  expect([await sessions.signIn(''), await reveal(''), await sessions.use('')]).toEqual([undefined, undefined, false]);
});

test('a reset ends the token and its sessions, also after a new token is revealed', async () => {
  const token = await newToken();
  const first = await newSession(token);
  const second = await newSession(token);
  const code = await reset();
  expect([await sessions.use(first), await sessions.signIn(token)]).toEqual([false, undefined]);
  expect(await sessions.use(await newSession((await reveal(code)) ?? ''))).toBe(true);
  expect(await sessions.use(second)).toBe(false);
});

test('a first sign-in that races with a reset does not bring the token back', async () => {
  const token = await newToken();
  const [session] = await Promise.all([newSession(token), reset()]);
  expect([await sessions.use(session), await sessions.signIn(token)]).toEqual([false, undefined]);
});

test('a session ends after 30 idle minutes, or after 12 hours of use', async () => {
  const token = await newToken();
  const idle = await newSession(token);
  const busy = await newSession(token);
  const uses: boolean[] = [];
  for (let step = 1; step <= 48; step += 1) {
    now += 15 * MINUTE_MS;
    uses.push(await sessions.use(busy));
    if (step === 2) expect(await sessions.use(idle)).toBe(false);
  }
  expect(uses).toEqual([...Array(47).fill(true), false]);
});

test.each([30 * MINUTE_MS, -30 * MINUTE_MS])(
  'a clock change of %d ms ends a session, even if it is undone',
  async (ms) => {
    const session = await newSession(await newToken());
    now += ms;
    expect(await sessions.use(session)).toBe(false);
    now -= ms;
    expect(await sessions.use(session)).toBe(false);
  },
);

test('the 101st session ends the least recently used one', async () => {
  const token = await newToken();
  const used = await newSession(token);
  const unused = await newSession(token);
  await sessions.use(used);
  for (let count = 3; count <= 101; count += 1) await newSession(token);
  expect([await sessions.use(used), await sessions.use(unused)]).toEqual([true, false]);
});

test('the hashes in the file work neither as a code nor as a token, before or after the first sign-in', async () => {
  const token = await newToken();
  await start();
  const stored = JSON.parse(readFileSync(join(folder, 'admin-token.json'), 'utf8'));
  expect([await reveal(stored.link.hash), await newSession(stored.token.hash)]).toEqual([undefined, '']);
  expect(await sessions.use(await newSession(token))).toBe(true);
  expect(await newSession(stored.token.hash)).toBe('');
});

test('a sign-out ends only its session, even while a request of that session is being checked', async () => {
  const token = await newToken();
  const ended = await newSession(token);
  const other = await newSession(token);
  const checking = sessions.use(ended);
  sessions.signOut(ended);
  await checking;
  expect([await sessions.use(ended), await sessions.use(other)]).toEqual([false, true]);
});

test.each(['', '{"token":', '{"token":{"hash":"00"}}'])(
  'a file that holds %j offers no link and names the command that repairs it',
  async (content) => {
    writeFileSync(join(folder, 'admin-token.json'), content, { mode: 0o600 });
    await expect(start()).rejects.toThrow('run `picl-idp admin reset-token`');
    expect(await reveal(await reset())).toBeDefined();
  },
);
