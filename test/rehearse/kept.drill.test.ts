/**
 * Tests the development workflow with `--only` and `--keep`: the working tree can be redeployed, and data survives a
 * restart.
 */

import { existsSync, rmSync } from 'node:fs';
import { afterAll, afterEach, expect, test } from '@jest/globals';
import { call, FIRST, SECOND, tell } from './whole/looks.ts';
import { START_MS_MAX, startRehearsal, type WholeRehearsal } from './whole/rehearsal.ts';
import { signUpPerson } from './whole/use.ts';

const KEPT = '.cache/rehearsal/loadtest';
const OPTIONS = ['--only', FIRST, '--keep'];
const isSomebodys = existsSync(KEPT);

let rehearsal: WholeRehearsal | undefined;
afterEach(() => rehearsal?.stop(), START_MS_MAX);
afterAll(() => {
  if (!isSomebodys) rmSync(KEPT, { recursive: true, force: true });
});

test(
  'the second region runs only Cassandra nodes, and an account survives a restart of the rehearsal',
  async () => {
    rehearsal = await startRehearsal('loadtest', OPTIONS);
    const { machines } = await rehearsal.status();
    expect(machines.filter(({ region }) => region === SECOND).map(({ role }) => role)).toEqual(
      Array(3).fill('ring-node'),
    );
    const person = await signUpPerson(rehearsal);
    expect(await tell(rehearsal, 'deploy')).toMatch(/no changes/);
    await rehearsal.stop();

    rehearsal = await startRehearsal('loadtest', OPTIONS);
    expect(await call(rehearsal, FIRST, ['login', person])).toMatchObject({ verified: true });
  },
  2 * START_MS_MAX,
);
