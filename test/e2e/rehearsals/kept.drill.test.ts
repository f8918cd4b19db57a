/**
 * Tests the development workflow with `--only` and `--keep`: the working tree can be redeployed, and data survives a
 * restart.
 */

import { existsSync, rmSync } from 'node:fs';
import { afterAll, afterEach, expect, test } from '@jest/globals';
import { call, FIRST_REGION, runConsole, SECOND_REGION } from './two-regions/helpers.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from './two-regions/rehearsal.ts';
import { signUpTestUser } from './two-regions/traffic.ts';

const STATE_DIRECTORY = '.cache/rehearsal/loadtest';
const OPTIONS = ['--only', FIRST_REGION, '--keep'];
const existedBefore = existsSync(STATE_DIRECTORY);

let rehearsal: TestRehearsal | undefined;
afterEach(() => rehearsal?.stop(), START_TIMEOUT_MS);
afterAll(() => {
  if (!existedBefore) rmSync(STATE_DIRECTORY, { recursive: true, force: true });
});

test(
  'the second region runs only Cassandra nodes, and an account survives a restart of the rehearsal',
  async () => {
    rehearsal = await startRehearsal('loadtest', OPTIONS);
    const { machines } = await rehearsal.status();
    expect(machines.filter(({ region }) => region === SECOND_REGION).map(({ role }) => role)).toEqual(
      Array(3).fill('ring-node'),
    );
    const user = await signUpTestUser(rehearsal);
    expect(await runConsole(rehearsal, 'deploy')).toMatch(/is up to date/);
    await rehearsal.stop();

    rehearsal = await startRehearsal('loadtest', OPTIONS);
    expect(await call(rehearsal, FIRST_REGION, ['login', user])).toMatchObject({ verified: true });
  },
  2 * START_TIMEOUT_MS,
);
