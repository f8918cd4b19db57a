/**
 * Runs Cassandra maintenance commands as on AWS, through an SSM session and with emulated volumes, snapshots and Auto
 * Scaling.
 */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '../../support/until.ts';
import { inOperatorShell } from './two-regions/operator-shell.ts';
import { openRehearsal, START_TIMEOUT_MS, type TestRehearsal } from './two-regions/rehearsal.ts';

const TEST_TIMEOUT_MS = 1_200_000;
const SLOW_POLLING = { timeoutMs: 240_000, everyMs: 2000 };

let rehearsal: TestRehearsal;
beforeAll(async () => {
  rehearsal = await openRehearsal();
}, START_TIMEOUT_MS);
afterAll(() => rehearsal?.stop(), START_TIMEOUT_MS);

const piclIdp = (command: string) => inOperatorShell(rehearsal, `node bin/picl-idp.cjs ${command}`);
const accounts = () => piclIdp(`ring cql $E --execute 'SELECT uid, state, generation FROM picl_claims.accounts'`);
const signUp = () =>
  until('a sign-up', async () => (await rehearsal.console('sign-up', 'us-east-1')).code === 0, SLOW_POLLING);

/** @returns the name of the new backup. */
async function backUp(): Promise<string> {
  expect(await rehearsal.console('backup')).toMatchObject({ code: 0, stderr: '' });
  return JSON.parse(await piclIdp('ring restore $E --json')).backups.at(-1).name;
}

describe('an operator', () => {
  test(
    'replaces the volume of a node and rebuilds its data, after which doctor passes',
    async () => {
      expect(await piclIdp('ring replace $E --node ring-5 --new-volume --yes')).toMatch(/rebuilt ring-5$/);
      expect(await piclIdp(`doctor $E --assembly ${rehearsal.assembly}`)).toMatch(
        /Cassandra nodes: 6 are sending heartbeats/,
      );
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'restores one node from its snapshot',
    async () => {
      const backup = await backUp();
      await signUp();
      const restored = await piclIdp(`ring restore $E --node ring-2 --backup ${backup} --yes`);
      expect(restored).toMatch(/restored ring-2$/);
      expect(await piclIdp(`doctor $E --assembly ${rehearsal.assembly}`)).toMatch(
        /Cassandra nodes: 6 are sending heartbeats/,
      );
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'restores the whole cluster from snapshots, after which sign-ups work',
    async () => {
      await signUp();
      const before = await accounts();
      const backup = await backUp();
      await piclIdp(`ring cql $E --execute 'TRUNCATE picl_claims.accounts'`);
      await piclIdp(`ring restore $E --all --backup ${backup} --yes`);
      expect(await accounts()).toBe(before);
      await signUp();
    },
    TEST_TIMEOUT_MS,
  );
});
