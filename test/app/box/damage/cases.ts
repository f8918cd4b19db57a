/**
 * Damages each file of a real data folder, the clock and the disk. In every case, either a known user syncs while a
 * stranger is rejected, or the start or the heartbeat fails and the log names the fix.
 */

import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { DAY_MS, HOUR_MS } from '../../../../app/platform/durations.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { findAccess } from '../../../releases/users.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../../support/accounts-stand-in.ts';
import {
  downloadTab,
  keyIdAt,
  requestStorageToken,
  type StorageToken,
  uploadTab,
} from '../../../support/sync-requests.ts';
import { DATABASE_DAMAGES, replaceByCopy } from './database-damages.ts';
import { prepareServer, type Run, type Server } from './server.ts';

const ANA = 'a0'.repeat(16);
const STRANGER = 'b0'.repeat(16);
const PAGE_BYTES = 4096;
const FIX =
  /copy\b.* back|picl-idp restore|chmod|delete it|restart the server|free some space|not full|correct the clock|close that program/i;
const TIMES = ['before the start', 'while running'] as const;

/** Keeps the file's inode and its first bytes. */
function overwrite(path: string, keptBytes: number): void {
  const content = Buffer.alloc(Math.max(statSync(path).size, PAGE_BYTES), 'garbage ');
  readFileSync(path).copy(content, 0, 0, keptBytes);
  writeFileSync(path, content, { flag: 'r+' });
}

const DAMAGES: readonly [name: string, damage: (path: string) => void, appliesTo?: RegExp][] = [
  ['missing', (path) => rmSync(path)],
  ['empty', (path) => writeFileSync(path, '')],
  ['garbage', (path) => overwrite(path, 0)],
  ['unreadable', (path) => chmodSync(path, 0)],
  // Not for a write-ahead log, where this looks like the unflushed end that any power failure may leave.
  ['garbage after its first page', (path) => overwrite(path, PAGE_BYTES), /\.sqlite$/],
  ['replaced by a copy', replaceByCopy, /\.sqlite(-wal|-shm)?$/],
];

function linesAbout(run: Run, subject: string): readonly string[] {
  return run
    .output()
    .split('\n')
    .filter((line) => line.includes(subject));
}

export function describeDamage(mode: 'local' | 'external'): void {
  jest.setTimeout(1_800_000);
  describe('one process', () => describeForm(mode, []));
  describe('separate processes', () =>
    describeForm(mode, mode === 'local' ? ['--processes', '1'] : ['--separate-processes']));
}

/** @param form the options that choose the number of processes */
function describeForm(mode: 'local' | 'external', form: readonly string[]): void {
  let accounts: AccountsStandIn;
  let server: Server;
  let run: Run | undefined;
  let files: string[];
  let capacity = 1000;
  let getAccess: () => Promise<{ accessToken: string; rotated: number }>;

  const copyFolder = (from: string, to: string) => {
    rmSync(to, { recursive: true, force: true });
    execFileSync('cp', ['-a', from, to]);
  };
  const resetFolder = async () => {
    await run?.stop('SIGKILL');
    server.setClock(0);
    accounts.state.failure = undefined;
    copyFolder(join(server.temporary, 'template'), server.folder);
  };
  const startUntilReady = async () => {
    const started = server.start();
    run = started;
    await until('the start', () => started.isReady() || started.exitCode() !== undefined);
    if (!started.isReady()) throw new Error(started.output());
    return started;
  };
  const getToken = async () => {
    const { accessToken, rotated } = await getAccess();
    const { status, body } = await requestStorageToken(server.tokensUrl, accessToken, keyIdAt(rotated));
    expect({ status, error: body.status }).toEqual({ status: 200 });
    return body;
  };
  const askAsStranger = async () => (await requestStorageToken(server.tokensUrl, await accounts.sign(STRANGER))).status;
  const heartbeat = () =>
    fetch(`${server.url}/__heartbeat__`).then(
      ({ status }) => status,
      () => 'no response',
    );
  const expectSync = async () => {
    const token = await getToken();
    const results = [
      await downloadTab(token, 'old'),
      await downloadTab(token, 'recent'),
      await uploadTab(token, 'new', 'c'),
    ];
    expect([...results, await askAsStranger()]).toEqual(['a', 'b', 200, 401]);
  };
  const expectHealthySync = () => eventually(() => expectSync().then(async () => expect(await heartbeat()).toBe(200)));

  /** @param subject what a line with the fix must mention */
  async function expectSyncOrNamedFix(started: Run, subject: string): Promise<void> {
    let current = started;
    const namesFix = () => linesAbout(current, subject).some((line) => FIX.test(line));
    await eventually(
      async () => {
        // Truncating a -shm file kills any process that has it mapped. Restart it once, as Docker or systemd would.
        if (current === started && started.signal() === 'SIGBUS') {
          current = server.start();
          run = current;
        }
        const syncError = await expectSync().catch((error: Error) => error);
        if (syncError === undefined && current.isReady()) return;
        const status = current.exitCode() === undefined ? await heartbeat() : `exit ${current.exitCode()}`;
        if (status !== 200 && status !== 'exit 0' && namesFix()) return;
        throw new Error(`heartbeat: ${status}; Sync: ${syncError?.message}; log: ${current.output().slice(-1500)}`);
      },
      { timeoutMs: 40_000, intervalMs: 250 },
    );
    expect(await askAsStranger().catch(() => 'no response')).not.toBe(200);
  }

  /** Applies the damage to a fresh copy of the folder. */
  async function startWith(time: (typeof TIMES)[number], damage: () => unknown): Promise<Run> {
    await resetFolder();
    if (time === 'while running') {
      const started = await startUntilReady();
      // This fills the heartbeat's caches, which must not hide the damage.
      expect(await heartbeat()).toBe(200);
      await damage();
      return started;
    }
    await damage();
    const started = server.start();
    run = started;
    await until(
      'the start',
      () => started.isReady() || started.exitCode() !== undefined || /"level":[56]0/.test(started.output()),
    );
    return started;
  }

  beforeAll(async () => {
    accounts = await startAccountsStandIn();
    server = await prepareServer(mode === 'local' ? form : [...form, '--accounts', accounts.url]);
    const first = await startUntilReady();
    if (mode === 'local') {
      const client = createAccountsClient({ url: server.url });
      const { sessionToken } = await client.createAccount({
        email: 'ana@example.org',
        password: 'a password',
        preVerified: true,
      });
      getAccess = () => findAccess(client, sessionToken);
    } else {
      server.command('users', 'allow', ANA);
      const rotated = Date.now();
      getAccess = async () => ({ accessToken: await accounts.sign(ANA, { 'fxa-generation': undefined }), rotated });
    }
    expect(await uploadTab(await getToken(), 'old', 'a')).toBe(200);
    server.command('backup', join(server.temporary, 'backup.tar.gz'));
    await first.stop('SIGTERM');
    // A killed server leaves the most files, and its last upload only in the write-ahead log.
    const second = await startUntilReady();
    expect(await uploadTab(await getToken(), 'recent', 'b')).toBe(200);
    await second.stop('SIGKILL');
    copyFolder(server.folder, join(server.temporary, 'template'));
    const names = readdirSync(server.folder, { recursive: true, encoding: 'utf8' });
    files = names.filter((name) => statSync(join(server.folder, name)).isFile()).sort();
    expect(files).toEqual(expect.arrayContaining(['records.sqlite-wal', 'secrets/token-signing.json']));
  });
  afterEach(async () => {
    await run?.stop('SIGKILL');
    await server.endInterference();
  });
  afterAll(() => {
    server?.close();
    accounts.stop();
  });

  describe.each(TIMES)('%s', (time) => {
    test.each(DAMAGES.map(([name, damage, appliesTo = /./]) => ({ name, damage, appliesTo })))(
      'each file is $name',
      async ({ damage, appliesTo }) => {
        const failures: Record<string, string> = {};
        for (const file of files.filter((name) => appliesTo.test(name) && !name.startsWith('logs/'))) {
          const started = await startWith(time, () => damage(join(server.folder, file)));
          await expectSyncOrNamedFix(started, basename(file).replace(/-(wal|shm)$/, '')).catch(({ message }) => {
            failures[file] = message;
          });
        }
        expect(failures).toEqual({});
      },
    );

    test.each(DAMAGES.filter(([, , appliesTo]) => appliesTo === undefined).map(([name, damage]) => ({ name, damage })))(
      'the server is healthy if its logs are $name',
      async ({ damage }) => {
        const logs = join(server.folder, 'logs');
        await startWith(time, () => {
          for (const name of readdirSync(logs)) damage(join(logs, name));
          chmodSync(logs, 0);
        });
        await expectHealthySync();
      },
    );

    test.each([2 * HOUR_MS, 400 * DAY_MS])(
      'Sync and health checks go on if the clock goes back by %d ms',
      async (ms) => {
        await startWith(time, () => server.setClock(-ms));
        await expectHealthySync();
        writeFileSync(join(server.folder, 'secrets/sealing-keyring.json'), '');
        await until('the heartbeat to notice a new problem', async () => (await heartbeat()) === 503, {
          intervalMs: 250,
        });
      },
    );

    test.each([2 * HOUR_MS, 3 * DAY_MS])('the clock goes forward by %d ms, and is then corrected', async (ms) => {
      await expectSyncOrNamedFix(await startWith(time, () => server.setClock(ms)), 'clock');
      server.setClock(0);
      await expectHealthySync();
    });

    test('the disk is full', async () => {
      const fill = () =>
        expect(() => writeFileSync(join(server.folder, 'filler'), Buffer.alloc(2 ** 26))).toThrow('ENOSPC');
      const started = await startWith(time, fill);
      await expectSyncOrNamedFix(started, 'disk');
      await until('the failure', async () => started.exitCode() !== undefined || (await heartbeat()) === 503);
    });
  });

  /** Each resolves to whether a write to that database is acknowledged. */
  const writers = {
    'accounts.sqlite': async () => {
      try {
        server.command('nodes', 'update', server.storageUrl, '--capacity', String(++capacity));
        return true;
      } catch {
        return false;
      }
    },
    'records.sqlite': async (token: StorageToken) => (await uploadTab(token, 'probe', 'p')) === 200,
  };

  describe.each([
    { database: 'accounts.sqlite', check: 'dbwriter', other: 'records.sqlite' },
    { database: 'records.sqlite', check: 'storage', other: 'accounts.sqlite' },
  ] as const)('the database $database', ({ database, check, other }) => {
    const untilFixIsNamed = (started: Run) =>
      eventually(async () => expect(linesAbout(started, database).join('\n')).toMatch(FIX));

    test.each([...DATABASE_DAMAGES])('is $name while running', async ({ damage, isTemporary }) => {
      const started = await startWith('while running', () => undefined);
      const token = await getToken();
      await damage(server, database);
      expect([await writers[database](token), await writers[other](token)]).toEqual([false, true]);
      // The token server reads the accounts.
      const expected = check === 'dbwriter' && !isTemporary ? [check, 'tokenserver'] : [check];
      await eventually(async () => {
        const response = await fetch(`${server.url}/__heartbeat__`);
        expect([response.status, await response.json()]).toMatchObject([503, { failing: expected }]);
      });
      await untilFixIsNamed(started);
      if (isTemporary) await server.endInterference();
      else {
        await started.stop('SIGKILL');
        for (const name of readdirSync(server.folder).filter((name) => name.includes('.rescued-')))
          server.command('restore', join(server.folderInside, name));
        await startUntilReady();
      }
      await expectHealthySync();
      expect(await writers[database](token)).toBe(true);
    });

    test.each(DATABASE_DAMAGES.filter(({ isTemporary }) => isTemporary))(
      'is $name before the start',
      async ({ damage }) => {
        await resetFolder();
        await damage(server, database);
        run = server.start();
        await untilFixIsNamed(run);
        expect(await heartbeat()).not.toBe(200);
        await run.stop('SIGKILL');
        await server.endInterference();
        await startUntilReady();
        await expectHealthySync();
      },
    );
  });

  test('the only storage node is closed and its users are unassigned', async () => {
    const started = await startWith('while running', () => server.command('nodes', 'compromise', server.storageUrl));
    await expect(getToken()).rejects.toThrow('503');
    await until(
      'the failure',
      async () => (await heartbeat()) === 503 && /open one with picl-idp nodes/.test(started.output()),
    );
    server.command('nodes', 'update', server.storageUrl, '--no-closed');
    await until('the recovery', async () => (await heartbeat()) === 200, { intervalMs: 250 });
  });

  if (mode === 'local') return;
  const beginOutage = () => {
    accounts.state.failure = { status: 503, body: '' };
  };

  test.each(TIMES)(
    'the server is healthy if the accounts service fails %s, while its keys are stored',
    async (time) => {
      await startWith(time, beginOutage);
      await expectHealthySync();
    },
  );

  test('without stored keys, the server is ready but unhealthy until the accounts service returns', async () => {
    await resetFolder();
    rmSync(join(server.folder, 'accounts-keys.json'));
    beginOutage();
    const started = await startUntilReady();
    expect(await heartbeat()).toBe(503);
    await until('the fix', () =>
      started.output().includes(`check its URL, and that this host can reach ${accounts.url}`),
    );
    accounts.state.failure = undefined;
    await until('the recovery', async () => (await heartbeat()) === 200, { intervalMs: 250 });
  });
}
