/** Tests `configuration render`, `show` and `correct` without a running Cassandra. */

import { readFileSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { readCassandraNodeConfig } from '../../../../../app/cassandra/node/config.ts';
import { configurationCommand } from '../../../../../app/cassandra/node/configuration/command.ts';
import { configurationDrift } from '../../../../../app/cassandra/node/configuration/expected-configuration.ts';
import { endIsolation } from '../../../../../app/cassandra/node/configuration/isolation.ts';
import { clearJoinMode, writeJoinMode } from '../../../../../app/cassandra/node/configuration/joining.ts';
import type { NodeSecret } from '../../../../../app/cassandra/node/configuration/node-secret.ts';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { RING_NODE } from '../settings.ts';
import { nodeSecret } from './node.ts';

const NOW = Date.parse('2026-10-01T00:00:00Z');
/** A port with no listener. */
const SILENT_PORT = '1';

let secret: NodeSecret;
let folder: string;
let environment: Readonly<Record<string, string>>;
let printed: string[];
/** Receives each log line as it is written. */
let onLogged: (line: string) => void;

beforeAll(async () => {
  secret = await nodeSecret(RING_NODE.RING_NODE_ADDRESS, NOW);
});
beforeEach(async () => {
  folder = tempDir();
  await mkdir(join(folder, 'conf'), { mode: 0o750 });
  await writeFile(join(folder, 'secret.json'), JSON.stringify(secret), { mode: 0o600 });
  await mkdir(join(folder, 'data'));
  await writeJoinMode(join(folder, 'data'), 'new');
  printed = [];
  onLogged = () => undefined;
  environment = {
    ...RING_NODE,
    RING_NODE_VOLUME: 'folder',
    RING_NODE_DATA_FOLDER: join(folder, 'data'),
    RING_NODE_CONFIGURATION_FOLDER: join(folder, 'conf'),
    RING_NODE_MANAGEMENT_PORT: SILENT_PORT,
    RING_NODE_SECRET: `file:${join(folder, 'secret.json')}`,
  };
});

async function run(parameters: readonly string[], options: { now?: number; settings?: typeof environment } = {}) {
  const command = configurationCommand({
    environment: { ...environment, ...options.settings },
    log: pino({}, { write: (line) => onLogged(line) }),
    now: () => options.now ?? NOW,
    print: (text) => printed.push(text),
  });
  try {
    await command.exitOverride().parseAsync([...parameters], { from: 'user' });
    return process.exitCode ?? 0;
  } finally {
    process.exitCode = undefined;
  }
}

async function change(file: string, from: string, to: string): Promise<void> {
  const path = join(folder, 'conf', file);
  const text = await readFile(path, 'utf8');
  expect(text).toContain(from);
  await writeFile(path, text.replace(from, to));
}

test('reports no drift after rendering', async () => {
  expect(await run(['render'])).toBe(0);
  expect((await readdir(join(folder, 'conf'))).sort()).toEqual([
    'cassandra-rackdc.properties',
    'cassandra.yaml',
    'clients-authorities.pem',
    'clients.pem',
    'hosts',
    'internode-authorities.pem',
    'internode.pem',
    'java-arguments',
    'jolokia-access.xml',
    'logback.xml',
    'started-with.json',
  ]);
  expect(await run(['show'])).toBe(0);
  expect(printed).toEqual(['Cassandra is not responding: only files were checked']);
  expect(await configurationDrift(readCassandraNodeConfig(environment))).toEqual([]);
});

test('configures an empty node to stream, and requires no restart after it joins', async () => {
  await writeJoinMode(join(folder, 'data'), 'replace');
  await run(['render']);
  expect(await readFile(join(folder, 'conf/java-arguments'), 'utf8')).toContain(
    'replace_address_first_boot=10.20.40.20',
  );
  await mkdir(join(folder, 'data/data/system'), { recursive: true });
  await clearJoinMode(join(folder, 'data'));
  expect(await run(['show'])).toBe(0);
  expect(await configurationDrift(readCassandraNodeConfig(environment))).toEqual([]);
  await run(['render']);
  expect(await readFile(join(folder, 'conf/java-arguments'), 'utf8')).not.toContain('replace_address');
  expect(await readFile(join(folder, 'conf/cassandra.yaml'), 'utf8')).toContain('auto_bootstrap: false');
});

test('keeps a restored node isolated across renders and corrections until isolation is ended', async () => {
  const trusted = async () => (await readFile(join(folder, 'conf/internode-authorities.pem'), 'utf8')).trim();
  await writeJoinMode(join(folder, 'data'), 'restore-node');
  for (let start = 0; start < 2; start += 1) {
    await run(['render']);
    await run(['correct']);
    expect(await trusted()).toBe(secret.internode.certificatePem.trim());
    const reloaded: string[] = [];
    await endIsolation(join(folder, 'conf'), async () => void reloaded.push(await trusted()));
    expect(reloaded).toEqual([secret.nodesAuthorityPem.trim()]);
    expect(await run(['show'])).toBe(0);
  }
});

test('shows and corrects manual changes', async () => {
  await run(['render']);
  await change('cassandra.yaml', 'read_request_timeout: 1500ms', 'read_request_timeout: 9000ms');
  await change('java-arguments', '-Xss256k', '-Xss512k');
  expect(await configurationDrift(readCassandraNodeConfig(environment))).toEqual(['cassandra.yaml', 'java-arguments']);
  expect(await run(['show'])).toBe(1);
  expect(printed[0]?.split('\n')).toEqual([
    'drift that `configuration correct` fixes at runtime:',
    '  cassandra.yaml: read_request_timeout: 9000ms -> 1500ms',
    'drift that `configuration correct` fixes for the next start:',
    '  java-arguments: -Xss: 512k -> 256k',
    'Cassandra is not responding: only files were checked',
  ]);
  expect(await run(['correct'])).toBe(0);
  expect(await run(['show'])).toBe(0);
});

test('logs drift before correcting it', async () => {
  await run(['render']);
  await change('java-arguments', '-Xss256k', '-Xss512k');
  const found: string[] = [];
  onLogged = (line) => {
    if (JSON.parse(line).setting === '-Xss') found.push(readFileSync(join(folder, 'conf/java-arguments'), 'utf8'));
  };
  await run(['correct']);
  expect(found).toEqual([expect.stringContaining('-Xss512k')]);
});

test('still reports a pending restart after the files are corrected', async () => {
  await run(['render']);
  const settings = { RING_NODE_SEEDS: '10.20.40.20' };
  expect(await run(['correct'], { settings })).toBe(0);
  expect(await run(['show', '--json'], { settings })).toBe(1);
  expect(JSON.parse(printed[0] ?? '')).toEqual({
    differences: [],
    waitsForRestart: [
      {
        place: 'cassandra.yaml',
        setting: 'seed_provider.parameters.seeds',
        before: '"10.20.40.20,10.21.40.20"',
        after: '"10.20.40.20"',
        applies: 'restart',
      },
    ],
    cassandra: 'silent',
  });
  await run(['render'], { settings });
  expect(await run(['show'], { settings })).toBe(0);
});

test('writes changed certificates without printing keys', async () => {
  await run(['render']);
  const next = await nodeSecret(RING_NODE.RING_NODE_ADDRESS, NOW);
  await writeFile(join(folder, 'secret.json'), JSON.stringify(next), { mode: 0o600 });
  expect(await run(['show', '--json'])).toBe(1);
  expect(printed.join()).not.toMatch(/PRIVATE KEY|BEGIN/);
  await run(['correct']);
  expect(await readFile(join(folder, 'conf/clients.pem'), 'utf8')).toContain(next.clients.certificatePem);
});

test('writes no configuration if the startup checks fail', async () => {
  await run(['render']);
  await rm(join(folder, 'conf'), { recursive: true });
  await mkdir(join(folder, 'conf'));
  await expect(run(['render'], { now: NOW + 10 * DAY_MS })).rejects.toMatchObject({ code: 'AWAY_TOO_LONG' });
  await expect(run(['render'], { settings: { RING_NODE_NAME: 'ring-3' } })).rejects.toMatchObject({
    code: 'OTHER_NODE',
  });
  expect(await readdir(join(folder, 'conf'))).toEqual([]);
  expect(await run(['render', '--though-away'], { now: NOW + 10 * DAY_MS })).toBe(0);
});

test("rejects another node's secret before writing anything", async () => {
  const settings = { RING_NODE_ADDRESS: '10.20.41.21' };
  await expect(run(['render'], { settings })).rejects.toThrow('not for 10.20.41.21');
  expect(await readdir(folder)).toEqual(['conf', 'data', 'secret.json']);
  expect(await readdir(join(folder, 'data'))).toEqual(['join-mode']);
  expect(await readdir(join(folder, 'conf'))).toEqual([]);
});

test('names a missing or malformed secret', async () => {
  await expect(run(['render'], { settings: { RING_NODE_SECRET: 'file:/nowhere.json' } })).rejects.toThrow(
    'secret file /nowhere.json cannot be read',
  );
  await writeFile(join(folder, 'secret.json'), JSON.stringify({ ...secret, clients: {} }));
  await expect(run(['render'])).rejects.toThrow('does not match its schema: clients.certificatePem');
});

test('reports all invalid settings at once', async () => {
  const settings = { RING_NODE_RACK: 'us east', RING_NODE_JMX_PORT: 'none' };
  await expect(run(['show'], { settings })).rejects.toThrow(
    /RING_NODE_RACK: got "us east"[\s\S]*RING_NODE_JMX_PORT: got "none"/u,
  );
});
