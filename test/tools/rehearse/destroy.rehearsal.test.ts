/** Runs `npm run destroy -- loadtest` against emulated AWS, which refuses to delete stacks whose exports are in use. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { runInSandbox } from './support/run-in-sandbox.ts';

/** The run takes about two minutes on an idle host. */
const SANDBOX_TIMEOUT_MS = 900_000;

let folder: string;
let found: { code: number; stdout: string; stderr: string; left: readonly string[]; resources: number };
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-room-'));
  // Synthesize first, because the sandbox reads the result.
  sharedStacks();
  found = (await runInSandbox(['test/tools/rehearse/support/destroy-sandbox.ts'], {
    folder,
    timeoutMs: SANDBOX_TIMEOUT_MS,
  })) as typeof found;
}, SANDBOX_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('exits with 0 and leaves no stacks or resources', () => {
  expect(found).toMatchObject({ code: 0, stderr: '', left: [], resources: 0 });
  expect(found.stdout).toMatch(/^loadtest is deleted$/m);
});

test('deletes each stack only after its dependents', () => expect(found.stdout).not.toMatch(/deletion failed/));
