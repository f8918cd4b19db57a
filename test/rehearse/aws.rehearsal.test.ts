/**
 * Tests the emulated AWS endpoints from an instance and as an operator, in a sandbox that resolves the real AWS host
 * names to them.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Ended } from '../../tools/rehearse/world.ts';
import { installAwsCommand } from '../support/aws-shell.ts';
import { runInRoom } from './support/run-in-room.ts';

const ROOM_MS_MAX = 150_000;
const INSTALL_MS_MAX = 150_000;

let folder: string;
let found: { service: Ended; calls: readonly string[]; shell: Ended; forwarded: readonly string[] };

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-room-'));
  const program = ['test/rehearse/support/aws-room.ts', await installAwsCommand()] as const;
  found = (await runInRoom(program, { folder, msMax: ROOM_MS_MAX })) as typeof found;
}, ROOM_MS_MAX + INSTALL_MS_MAX);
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
