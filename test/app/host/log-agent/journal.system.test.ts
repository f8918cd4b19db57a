/** Tests how the log agent forwards systemd journal entries. */

import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { rewindJournal } from '../../../../app/host/log-agent/journal-position.ts';
import {
  createTestCa,
  JOURNAL_WRITER,
  MACHINE,
  makeFolders,
  PROGRAM_ENVIRONMENT,
  startAgent,
  UNPACK_TIMEOUT_MS,
  unpackPrograms,
  untilArrived,
} from '../../../../tools/rigs/log-agent.ts';
import { envelopeOf } from '../../../../tools/rigs/relp-server.ts';

const run = promisify(execFile);
const TEST_TIMEOUT_MS = 180_000;
/** Mounting a test journal needs root. CI runs as root and never skips the test. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can mount a journal; run this file of tests as root\n');

const BOOT = '0123456789abcdef0123456789abcdef';
const BEGAN_AT = 1_798_000_000_000_000;
const MACHINE_ID = readFileSync('/etc/machine-id', 'utf8').trim();
/** Mounts the test's logs over /var/log in the agent's private mount namespace. */
const MOUNT = 'mount --bind "$0" /var/log && { [ ! -d /run/log ] || mount -t tmpfs none /run/log; } && exec "$@"';

const ENTRIES = [
  {
    SYSLOG_IDENTIFIER: 'kernel',
    _TRANSPORT: 'kernel',
    PRIORITY: '2',
    MESSAGE: 'Out of memory: Killed process 17 (node)',
  },
  {
    _SYSTEMD_UNIT: 'init.scope',
    UNIT: 'picl-idp-webhead.service',
    PRIORITY: '6',
    MESSAGE: 'Started picl-idp webhead.',
  },
  { _SYSTEMD_UNIT: 'picl-idp-webhead.service', PRIORITY: '3', MESSAGE: 'a tab\tand "quotes"' },
];

let folder: string;
let journal: string;
beforeAll(async () => {
  await unpackPrograms();
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-journal-'));
  journal = join(folder, 'logs/journal', MACHINE_ID);
  mkdirSync(journal, { recursive: true });
  const entries = ENTRIES.map((entry, index) =>
    Object.entries({
      __REALTIME_TIMESTAMP: BEGAN_AT + index,
      __MONOTONIC_TIMESTAMP: 1_000_000 + index,
      _BOOT_ID: BOOT,
      ...entry,
    })
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  const output = join(journal, 'system.journal');
  execFileSync(JOURNAL_WRITER, ['--split-mode=none', `--output=${output}`, '-'], {
    input: `${entries.join('\n')}\n`,
    env: PROGRAM_ENVIRONMENT,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
}, UNPACK_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true }));

(isRoot ? test : test.skip)(
  'each entry arrives with its unit, boot id, timestamp in microseconds and severity',
  async () => {
    const ca = await createTestCa();
    const server = await ca.startServer();
    const secret = await ca.writeAgentSecret(folder);
    const wrapper = ['unshare', '--mount', 'sh', '-c', MOUNT, join(folder, 'logs')];
    const agent = await startAgent({ folders: makeFolders(folder), secret, port: server.port, wrapper });
    try {
      await untilArrived(
        server,
        ENTRIES.map(({ MESSAGE }) => MESSAGE),
      );
    } finally {
      await agent.end('SIGTERM');
      await server.close();
    }
    const origin = { machine: MACHINE, role: 'webhead', region: 'us-east-1', release: '0123456789ab', file: 'journal' };
    const units = ['kernel', 'picl-idp-webhead.service', 'picl-idp-webhead.service'];
    expect(server.frames.map(envelopeOf)).toEqual(
      ENTRIES.map(({ MESSAGE, PRIORITY }, index) => ({
        ...origin,
        unit: units[index],
        boot: BOOT,
        at: BEGAN_AT + index,
        severity: Number(PRIORITY),
        line: MESSAGE,
      })),
    );
  },
  TEST_TIMEOUT_MS,
);

test('the cursor is rewound by the given number of entries, and only once', async () => {
  const file = join(folder, 'place');
  const read = async (...options: readonly string[]) =>
    (await run('journalctl', [`--directory=${journal}`, '--quiet', '--output=cat', ...options])).stdout;
  const cursors = await run('journalctl', [`--directory=${journal}`, '--lines=1', '--output=json']);
  writeFileSync(file, JSON.parse(cursors.stdout).__CURSOR);
  for (const lines of [2, 1]) await rewindJournal(file, { lines, folder: journal });
  const [cursor] = readFileSync(file, 'utf8').split(' ');
  const rest = await read(`--after-cursor=${cursor}`);
  expect(rest.trimEnd().split('\n')).toEqual(ENTRIES.slice(1).map(({ MESSAGE }) => MESSAGE));
});
