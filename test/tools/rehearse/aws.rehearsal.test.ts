/**
 * Tests the emulated AWS endpoints from an instance and as an operator, in a sandbox that resolves the real AWS host
 * names to them.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { CommandResult } from '../../../tools/rehearse/types.ts';
import { installAwsCli } from '../../support/aws-shell.ts';
import { runInSandbox } from './support/run-in-sandbox.ts';

const SANDBOX_TIMEOUT_MS = 150_000;
const INSTALL_TIMEOUT_MS = 150_000;

let folder: string;
let found: { service: CommandResult; calls: readonly string[]; shell: CommandResult; forwarded: readonly string[] };

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-room-'));
  const program = ['test/tools/rehearse/support/aws-sandbox.ts', await installAwsCli()] as const;
  found = (await runInSandbox(program, { folder, timeoutMs: SANDBOX_TIMEOUT_MS })) as typeof found;
}, SANDBOX_TIMEOUT_MS + INSTALL_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('an unconfigured SDK gets role credentials from instance metadata and reads a secret from the default endpoint', () => {
  expect(found.service).toMatchObject({ code: 0, stderr: '' });
  expect(JSON.parse(found.service.stdout)).toEqual({
    secret: 'a secret',
    identity: 'arn:aws:sts::222222222222:assumed-role/ring-1-role/i-57e97bc9a8490aed2',
  });
  expect(found.calls).toEqual(['ring-1 GetSecretValue 200', 'ring-1 GetCallerIdentity 200']);
});

test('the AWS CLI opens a shell on the instance', () => {
  expect(found.shell).toMatchObject({ code: 0, stderr: '' });
  expect(found.shell.stdout).toContain('inet 10.40.8.4/24');
});

test('the AWS CLI forwards ports to the instance and to a remote host behind it', () =>
  expect(found.forwarded).toEqual(['in the machine', 'beyond the machine']));
