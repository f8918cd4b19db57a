/** Tests the log agent's flush at shutdown, and its systemd stop order. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { waitUntilSent } from '../../../../app/host/log-agent/flush.ts';
import type { LogFolders } from '../../../../app/host/log-agent/folders.ts';
import { readUnit, serviceNames } from '../../../../tools/rigs/unit-file.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const AGENT = readUnit('picl-idp-log-agent.service');

let folder: string;
let folders: LogFolders;
beforeEach(() => {
  folder = tempDir();
  folders = { segments: join(folder, 'logs'), positions: join(folder, 'notes'), configuration: folder };
  mkdirSync(join(folders.segments, 'webhead'), { recursive: true });
  mkdirSync(folders.positions);
});

const segment = () => join(folders.segments, 'webhead/20261221T101500123Z-7.log');
const markSent = (bytes: number) =>
  writeFileSync(join(folders.positions, 'imfile-state:1'), JSON.stringify({ filename: segment(), curr_offs: bytes }));

test('waits for existing lines, but not for lines written later', async () => {
  writeFileSync(segment(), 'a line\n');
  const waiting = waitUntilSent(folders, { timeoutMs: 60_000 });
  const isOver = await Promise.race([waiting, new Promise((resolve) => setTimeout(resolve, 300, 'not yet'))]);
  expect(isOver).toBe('not yet');
  writeFileSync(segment(), 'a line\nanother\n');
  markSent(7);
  expect(await waiting).toBe(true);
});

test('times out while the routers are down', async () => {
  writeFileSync(segment(), 'a line\n');
  expect(await waitUntilSent(folders, { timeoutMs: 10 })).toBe(false);
});

test('the agent stops after every service that logs, and does not delay their start', () => {
  const writing = serviceNames().filter(
    (name) => readUnit(name).has('LogsDirectory') && readUnit(name).get('Type')?.[0] !== 'oneshot',
  );
  expect(AGENT.get('Before')?.[0]?.split(' ').toSorted()).toEqual(writing.toSorted());
  expect([AGENT.get('Type'), AGENT.get('ExecStartPre')]).toEqual([['exec'], undefined]);
});
