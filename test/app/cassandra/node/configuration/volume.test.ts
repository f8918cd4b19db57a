/** Tests the volume checks at startup and the `admit` command. */

import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { readCassandraNodeConfig } from '../../../../../app/cassandra/node/config.ts';
import { admitNode } from '../../../../../app/cassandra/node/configuration/admit.ts';
import {
  clearJoinMode,
  type JoinMode,
  markJoined,
  readJoinMode,
} from '../../../../../app/cassandra/node/configuration/joining.ts';
import { recordLastSeenTime, validateVolume } from '../../../../../app/cassandra/node/configuration/volume.ts';
import { writeOrigin } from '../../../../../app/host/boot/origin.ts';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { RING_NODE } from '../settings.ts';

const NOW = Date.parse('2026-10-20T12:00:00Z');
const START = { now: NOW, claimVolume: false, thoughAway: false };

let folder: string;
beforeEach(() => {
  folder = tempDir();
});

function node(settings: Readonly<Record<string, string>> = {}) {
  return readCassandraNodeConfig({
    ...RING_NODE,
    RING_NODE_VOLUME: 'folder',
    RING_NODE_DATA_FOLDER: join(folder, 'own'),
    ...settings,
  });
}

async function hasRows(): Promise<void> {
  await mkdir(join(folder, 'own/data/system'), { recursive: true });
}

/** Admits the node as `cluster init` does in a new cluster. */
async function beginNew(): Promise<void> {
  await admit('new');
  await validateVolume(node(), START);
}

/** @returns the admission state, and whether Cassandra was started. */
async function admit(mode: JoinMode) {
  let starts = 0;
  const state = await admitNode(node(), { mode, startCassandra: async () => (starts += 1) });
  return { state, starts };
}

test('rejects an empty volume and writes no identity until a join mode is set', async () => {
  await expect(validateVolume(node(), START)).rejects.toMatchObject({
    code: 'NO_ROWS',
    message: expect.stringMatching(/ring-1 would serve reads without data: .*cluster init.*ring replace.*ring add/),
  });
  expect(await readdir(join(folder, 'own'))).toEqual([]);
  expect(await admit('replace')).toEqual({ state: 'admitted', starts: 1 });
  expect(await validateVolume(node(), START)).toBe(0);
});

test('rejects a volume with an identity but no data', async () => {
  await beginNew();
  await clearJoinMode(join(folder, 'own'));
  await expect(validateVolume(node(), START)).rejects.toMatchObject({ code: 'NO_ROWS' });
});

test('allows the join mode to be repeated, or changed until streaming starts', async () => {
  await admit('new');
  expect(await admit('new')).toEqual({ state: 'joining', starts: 0 });
  expect(await admit('replace')).toEqual({ state: 'admitted', starts: 1 });
  await hasRows();
  expect(await admit('new')).toEqual({ state: 'joining', starts: 0 });
});

test('ignores admission of a node that has data', async () => {
  await hasRows();
  expect(await admit('replace')).toEqual({ state: 'has-rows', starts: 0 });
  expect(await readdir(join(folder, 'own'))).toEqual(['data']);
});

test("writes the node's identity to an admitted empty volume", async () => {
  await admit('new');
  expect(await validateVolume(node(), START)).toBe(0);
  expect((await readdir(join(folder, 'own'))).sort()).toEqual(['join-mode', 'last-seen', 'ring-node.json']);
  expect(JSON.parse(await readFile(join(folder, 'own/ring-node.json'), 'utf8'))).toEqual({
    name: 'ring-1',
    cluster: 'picl-idp-test',
    dataCentre: 'us-east-1',
    rack: 'use1-az1',
  });
  expect(await readFile(join(folder, 'own/last-seen'), 'utf8')).toBe('2026-10-20T12:00:00.000Z\n');
});

test('returns the downtime without updating the last-seen time', async () => {
  await beginNew();
  await hasRows();
  await recordLastSeenTime(join(folder, 'own'), NOW + DAY_MS);
  expect(await validateVolume(node(), { ...START, now: NOW + 10 * DAY_MS })).toBe(9 * DAY_MS);
  expect(await readFile(join(folder, 'own/last-seen'), 'utf8')).toBe('2026-10-21T12:00:00.000Z\n');
});

test('rejects a node that was down for more than nine days, with instructions', async () => {
  await beginNew();
  await expect(validateVolume(node(), { ...START, now: NOW + 9 * DAY_MS + 1 })).rejects.toMatchObject({
    code: 'AWAY_TOO_LONG',
    message: expect.stringMatching(
      /^ring-1 was last up at 2026-10-20T12:00:00.000Z, more than 9 days ago, .*run `cassandra-node configuration render --though-away`$/,
    ),
  });
});

test('lets the operator override the downtime check once', async () => {
  await beginNew();
  const late = { ...START, now: NOW + 30 * DAY_MS };
  expect(await validateVolume(node(), { ...late, thoughAway: true })).toBe(30 * DAY_MS);
  expect(await validateVolume(node(), late)).toBe(0);
});

test.each([
  ['RING_NODE_NAME', 'ring-3', 'name ring-1, allowed: ring-3'],
  ['RING_NODE_CLUSTER', 'picl-idp-loadtest', 'cluster picl-idp-test, allowed: picl-idp-loadtest'],
  ['RING_NODE_DATA_CENTRE', 'us-west-2', 'dataCentre us-east-1, allowed: us-west-2'],
  ['RING_NODE_RACK', 'use1-az3', 'rack use1-az1, allowed: use1-az3'],
])('rejects a volume with a different %s, despite overrides', async (name, value, told) => {
  await beginNew();
  await expect(
    validateVolume(node({ [name]: value }), { ...START, claimVolume: true, thoughAway: true }),
  ).rejects.toMatchObject({ code: 'OTHER_NODE', message: expect.stringContaining(told) });
});

test('requires --claim-volume for data without an identity file', async () => {
  await hasRows();
  await expect(validateVolume(node(), START)).rejects.toMatchObject({ code: 'UNKNOWN_DATA' });
  expect(await readdir(join(folder, 'own'))).toEqual(['data']);
  await recordLastSeenTime(join(folder, 'own'), NOW - DAY_MS);
  expect(await validateVolume(node(), { ...START, claimVolume: true })).toBe(DAY_MS);
  expect(await validateVolume(node(), START)).toBe(DAY_MS);
});

test.each([
  ['is too old', NOW - 10 * DAY_MS, 'AWAY_TOO_LONG'],
  ['has no last-seen time', undefined, 'UNREADABLE'],
])('--claim-volume does not admit data that %s', async (_what, seenAt, code) => {
  await hasRows();
  if (seenAt !== undefined) await recordLastSeenTime(join(folder, 'own'), seenAt);
  await expect(validateVolume(node(), { ...START, claimVolume: true })).rejects.toMatchObject({ code });
  expect(await readdir(join(folder, 'own'))).not.toContain('ring-node.json');
  expect(await validateVolume(node(), { ...START, claimVolume: true, thoughAway: true })).toBe(
    seenAt === undefined ? 0 : 10 * DAY_MS,
  );
});

test('writes the last-seen time before the identity file', async () => {
  // A directory at the file's path makes the write fail, which simulates a crash.
  await admit('new');
  await mkdir(join(folder, 'own/last-seen'), { recursive: true });
  await expect(validateVolume(node(), START)).rejects.toThrow(/EISDIR.*last-seen/);
  expect(await readdir(join(folder, 'own'))).not.toContain('ring-node.json');
});

test.each([
  ['ring-node.json', '{"name":'],
  ['ring-node.json', '{"name":"ring-1"}'],
  ['last-seen', 'yesterday'],
])('rejects %s containing %j', async (file, text) => {
  await beginNew();
  await writeFile(join(folder, 'own', file), text);
  await expect(validateVolume(node(), START)).rejects.toMatchObject({ code: 'UNREADABLE' });
});

test('rejects a volume without a last-seen time', async () => {
  await beginNew();
  await rm(join(folder, 'own/last-seen'));
  await expect(validateVolume(node(), START)).rejects.toMatchObject({ code: 'UNREADABLE' });
});

test.each([false, true])('rejects a clock that is far behind (--though-away: %s)', async (thoughAway) => {
  await beginNew();
  const behind = { ...START, now: NOW - 3_600_001, thoughAway };
  await expect(validateVolume(node(), behind)).rejects.toMatchObject({ code: 'CLOCK_BEHIND' });
  expect(await readFile(join(folder, 'own/last-seen'), 'utf8')).toBe('2026-10-20T12:00:00.000Z\n');
});

test.each([
  ['a plain folder', ''],
  ['nothing', 'absent'],
])('rejects %s if a mounted volume is required', async (_what, name) => {
  const config = node({ RING_NODE_VOLUME: 'mounted', RING_NODE_DATA_FOLDER: join(folder, name) });
  await expect(validateVolume(config, START)).rejects.toMatchObject({ code: 'NOT_MOUNTED' });
  expect(await readdir(folder)).toEqual([]);
});

test.each([
  ['restore-node', ['role_permissions-1', 'roles-1'], undefined],
  ['restore-ring', ['roles-1'], 'restore-ring'],
] as const)(
  'a restored volume starts only after admission as %s, and a copy needs a new admission',
  async (mode, tables, asMember) => {
    const own = join(folder, 'own');
    const start = () => validateVolume(node(), { ...START, now: Date.now() });
    await beginNew();
    for (const table of ['role_permissions-1', 'roles-1'])
      await mkdir(join(own, 'data/system_auth', table), { recursive: true });
    await writeOrigin(own, { volumeId: 'vol-2', snapshotId: 'snap-1' });
    await expect(validateVolume(node(), { ...START, thoughAway: true })).rejects.toMatchObject({ code: 'RESTORED' });
    expect(await admit('new')).toEqual({ state: 'restored', starts: 0 });
    expect(await admit(mode)).toEqual({ state: 'admitted', starts: 1 });
    await start();
    expect(await readdir(join(own, 'data/system_auth'))).toEqual(tables);
    await markJoined(own);
    expect(await readJoinMode(own)).toBe(asMember);
    await writeOrigin(own, { volumeId: 'vol-3', snapshotId: 'snap-2' });
    await expect(start()).rejects.toMatchObject({ code: 'RESTORED' });
  },
);

test('does not admit an empty volume in a restore mode', async () =>
  expect(await admit('restore-ring')).toEqual({ state: 'empty', starts: 0 }));
