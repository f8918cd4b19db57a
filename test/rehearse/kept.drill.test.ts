/** A rehearsal of one region, as somebody uses it who works on the topology: its data outlast it, and the working tree is deployed over it. */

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
  'of the other region ring nodes alone run, and who signed up can sign in at the next rehearsal',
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
