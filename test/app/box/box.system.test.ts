/**
 * System tests for the box's startup, output, option validation and crash recovery. Slow, because they start real
 * boxes.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile, stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { httpGet } from '../../../app/box/health/health-checks.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { runStart, startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { descendantProcesses, signalProcess } from '../../../tools/rigs/processes.ts';
import { eventually } from '../../../tools/waiting.ts';
import { tempDir } from '../../support/temp-dir.ts';

const START_MS = 60_000;
const RECOVERY_TIMEOUT_MS = 50_000;
const PASSWORD = 'a password of the box';

const address = () => `box-${randomBytes(6).toString('hex')}@example.org`;
const clientOf = ({ accountsUrl }: TestBox) => createAccountsClient({ url: accountsUrl });

describe('a box with separate processes on its first start', () => {
  let box: TestBox;
  beforeAll(async () => {
    box = await startBox({ parameters: ['--separate-processes'] });
  }, START_MS);
  afterAll(async () => {
    await box?.stop();
  }, START_MS);

  test('prints four plain lines on standard output, and JSON lines on standard error', () => {
    expect(box.printed()).toMatch(
      /^firefox identity\.fxaccounts\.autoconfig\.uri=http:\/\/127\.0\.0\.1:\d+ identity\.fxaccounts\.allowHttp=true identity\.fxaccounts\.pairing\.version=1\ntokens http:\/\/127\.0\.0\.1:\d+\/1\.0\/sync\/1\.5\nstorage http:\/\/127\.0\.0\.1:\d+\nready http:\/\/127\.0\.0\.1:\d+ http:\/\/127\.0\.0\.1:\d+ in \d+ ms\n$/,
    );
    const others = box
      .logs()
      .split('\n')
      .filter((line) => line !== '' && !/^(firefox|tokens|storage|ready) /.test(line));
    expect(others.length).toBeGreaterThan(3);
    for (const line of others) expect(JSON.parse(line)).toHaveProperty('msg');
  });

  test('makes its data folder and secrets private to the owner', async () => {
    const modeOf = async (...path: string[]) => ((await stat(join(box.dataFolder, ...path))).mode & 0o777).toString(8);
    expect(await modeOf()).toBe('700');
    expect(await modeOf('secrets')).toBe('700');
    const secrets = await readdir(join(box.dataFolder, 'secrets'));
    expect(secrets.sort()).toEqual([
      'dbwriter-syncstorage.json',
      'key-set.json',
      'operator-dbwriter.json',
      'sealing-keyring.json',
      'token-key-set.json',
      'token-signing.json',
      'tokenserver-dbwriter.json',
      'webhead-dbwriter.json',
      'webhead-keysigner.json',
    ]);
    for (const secret of secrets) expect(await modeOf('secrets', secret)).toBe('600');
    expect(await modeOf('accounts.sqlite')).toBe('600');
    expect(await modeOf('records.sqlite')).toBe('600');
  });

  test('runs each role in a separate process, and several webhead processes', async () => {
    const commands = (await box.processes()).map(({ command }) => /(\S+)\.js/.exec(command)?.[1]?.split('/').at(-1));
    const count = (name: string) => commands.filter((command) => command === name).length;
    const single = ['keysigner', 'dbwriter', 'mail-sink', 'stretcher', 'tokenserver', 'syncstorage'];
    expect(single.map(count)).toEqual([1, 1, 1, 1, 1, 1]);
    expect(count('webhead')).toBeGreaterThanOrEqual(2);
  });

  test('rejects a second box on its data folder and keeps running', async () => {
    const second = await runStart(['--data', box.dataFolder, '--port', '0', '--mail-port', '0']);
    expect(second).toEqual({
      code: 75,
      out: '',
      err: `another box is running on the data folder ${box.dataFolder}; stop that server first\n`,
    });
    expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
  });

  test('reports the number of a port that is in use', async () => {
    const { port } = new URL(box.accountsUrl);
    const folder = `${box.dataFolder}-second`;
    const second = await runStart(['--data', folder, '--port', port, '--mail-port', '0']);
    expect(second).toEqual({
      code: 75,
      out: '',
      err: `port ${port} cannot be used: it is already in use; set another port with --port (BOX_PORT)\n`,
    });
  });

  test.each(['mail-sink', 'keysigner', 'dbwriter', 'stretcher', 'webhead', 'tokenserver', 'syncstorage'])(
    'restarts a killed %s on the same port',
    async (role) => {
      const client = clientOf(box);
      const killed = (await box.processes()).find(({ command }) => command.includes(`/${role}.js`))?.pid ?? 0;
      signalProcess(killed, 'SIGKILL');
      await eventually(async () => {
        const pids = (await box.processes()).filter(({ command }) => command.includes(`/${role}.js`));
        expect(pids.map(({ pid }) => pid)).not.toContain(killed);
        expect(pids.length).toBeGreaterThan(0);
        expect((await fetch(`${box.mailUrl}/__lbheartbeat__`)).status).toBe(200);
        expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
        for (const url of [box.tokensUrl, box.storageUrl])
          expect((await fetch(new URL('/__heartbeat__', url))).status).toBe(200);
      });
      await eventually(() => client.createAccount({ email: address(), password: PASSWORD }));
    },
    RECOVERY_TIMEOUT_MS + START_MS,
  );

  test(
    'leaves no processes when killed, and keeps accounts, keys and secrets across the restart',
    async () => {
      const first = box;
      const { port } = new URL(first.accountsUrl);
      const email = address();
      const { sessionToken } = await clientOf(first).createAccount({ email, password: PASSWORD, preVerified: true });
      const secretsBefore = await readSecrets(first.dataFolder);
      const documentBefore = await clientOf(first).supportDocument();
      const processes = await first.processes();
      await first.kill();
      box = await startBox({ dataFolder: first.dataFolder, parameters: ['--port', port, '--separate-processes'] });
      expect(box.accountsUrl).toBe(first.accountsUrl);
      // The storage URL must not change, because issued tokens contain it.
      expect(box.storageUrl).toBe(first.storageUrl);
      expect(await readSecrets(box.dataFolder)).toEqual(secretsBefore);
      expect(await clientOf(box).supportDocument()).toEqual(documentBefore);
      expect(await clientOf(box).emailStatus(sessionToken)).toMatchObject({ email, verified: true });
      await eventually(async () => expect(processes.filter(({ pid }) => isAlive(pid))).toEqual([]));
    },
    2 * START_MS,
  );

  test(
    'exits with 0 on SIGINT and leaves no processes',
    async () => {
      const processes = await box.processes();
      expect(processes.length).toBeGreaterThanOrEqual(7);
      expect(await box.stop({ signal: 'SIGINT' })).toBe(0);
      expect(processes.filter(({ pid }) => isAlive(pid))).toEqual([]);
    },
    START_MS,
  );
});

describe('a box on a terminal with --listen', () => {
  let folder: string;
  let terminal: ChildProcess;
  let ended: Promise<number | null>;
  let printed = '';
  beforeAll(async () => {
    folder = tempDir();
    const places = `--data ${folder} --port 0 --mail-port 0 --listen 127.0.0.2 --https`;
    const start = `${process.execPath} cli/start.ts ${places}`;
    const spawned = spawn('script', ['-qec', start, '/dev/null'], { stdio: ['ignore', 'pipe', 'inherit'] });
    spawned.stdout.setEncoding('utf8').on('data', (text: string) => {
      printed += text;
    });
    terminal = spawned;
    ended = new Promise((resolve) => spawned.once('close', resolve));
    await eventually(async () => expect(printed).toContain('Press Ctrl-C'));
  }, 2 * START_MS);
  afterAll(() => {
    terminal.kill('SIGKILL');
  });

  const urlAfter = (label: string) => new RegExp(`${label} +(\\S+)`).exec(printed)?.[1] ?? '';

  test('prints only a summary, and writes the routine lines to the log files', async () => {
    expect(printed.trim().split('\r\n')).toEqual([
      `picl-idp is ready at ${urlAfter('ready at')}`,
      '',
      `  Data     ${folder}`,
      `  Logs     ${folder}/logs`,
      `  Email    ${urlAfter('Email')}`,
      expect.stringContaining(`  Trust    ${folder}/https/authority.pem (Firefox: `),
      `  Devices  ${urlAfter('ready at')}/connect_another_device`,
      `  Next     npx picl-idp firefox --data ${folder}`,
      '',
      'Press Ctrl-C to stop it.',
    ]);
    const [file = ''] = await readdir(join(folder, 'logs'));
    expect(await readFile(join(folder, 'logs', file), 'utf8')).toMatch(/"service":"keysigner".*"listening"/);
  });

  test('pretty-prints later lines', async () => {
    await httpGet(`${urlAfter('ready at')}/nothing`, await readFile(join(folder, 'https/authority.pem'), 'utf8'));
    await eventually(() => expect(stripVTControlCharacters(printed)).toMatch(/INFO: webhead: refused a request/));
  });

  test('serves clients only on the given address, and the inbox only on 127.0.0.1', async () => {
    const mailUrl = urlAfter('Email');
    expect([urlAfter('ready at'), mailUrl].map((url) => new URL(url).hostname)).toEqual(['127.0.0.2', '127.0.0.1']);
    expect((await fetch(`${mailUrl}/__lbheartbeat__`)).status).toBe(200);
    const certificate = new X509Certificate(await readFile(join(folder, 'https/certificate.pem')));
    expect(certificate.checkIP('127.0.0.2')).toBe('127.0.0.2');
    // Each port must still be free on the other address.
    for (const [url, host] of [
      [urlAfter('ready at'), '127.0.0.1'],
      [mailUrl, '127.0.0.2'],
    ] as const) {
      const other = createServer().listen(Number(new URL(url).port), host);
      await once(other, 'listening');
      other.close();
    }
  });

  test(
    'exits with 0 on SIGTERM and leaves no processes',
    async () => {
      const processes = await descendantProcesses(terminal.pid ?? 0);
      const box = processes.find(({ command }) => /node.*\/box\.js/.test(command));
      signalProcess(box?.pid, 'SIGTERM');
      expect(await ended).toBe(0);
      expect(processes.filter(({ pid }) => isAlive(pid))).toEqual([]);
    },
    START_MS,
  );
});

describe('the command line', () => {
  test('--help lists the options', async () => {
    const { code, out } = await runStart(['--help']);
    expect(code).toBe(0);
    for (const option of [
      '--port',
      '--mail-port',
      '--token-port',
      '--token-url',
      '--storage-node',
      '--storage-url',
      '--url',
      '--loadtest',
      '--data',
      '--public-url',
      '--production',
      '--smtp',
      '--ses',
      '--sender',
    ])
      expect(out).toContain(option);
  });

  test.each([
    [['--prot', '1'], "unknown option '--prot'"],
    [['--data', '/dev/null/data'], '/dev/null/data cannot be used'],
    [['--listen', '192.0.2.1'], 'cannot listen on 192.0.2.1: it is not an address of this host'],
  ])('rejects %j', async (parameters, message) => {
    const { code, out, err } = await runStart(parameters);
    expect(code).not.toBe(0);
    expect(out).toBe('');
    expect(err).toContain(message);
  });

  test('lists every option that is unsafe in production', async () => {
    const { code, err } = await runStart(['--production']);
    expect(code).toBe(64);
    expect(err.trimEnd().split('\n')).toEqual([
      '--public-url: is missing; production needs an https URL',
      '--smtp: is missing, and so is --ses; production needs one of them to send email, unless --no-mail turns email off',
      '--sender: got "no-reply@localhost.localdomain", allowed: an address in your own domain in production',
    ]);
  });

  test('rejects incomplete environment variables instead of applying development defaults', async () => {
    const { code, out, err } = await runStart([], { BOX_PRODUCTION: 'true', BOX_PUBLIC_ULR: 'https://example.org' });
    expect([code, out]).toEqual([78, '']);
    for (const message of ['BOX_PORT: is missing', 'BOX_DATA_FOLDER: is missing', 'did you mean BOX_PUBLIC_URL?'])
      expect(err).toContain(message);
  });

  test(
    'disables development features in production',
    async () => {
      const box = await startBox({
        variables: {
          BOX_PRODUCTION: 'true',
          BOX_PUBLIC_URL: 'https://accounts.example.org',
          BOX_SES_REGION: 'us-east-1',
          BOX_MAIL_SENDER: 'no-reply@example.org',
        },
      });
      try {
        expect(box.accountsUrl).toBe('https://accounts.example.org');
        const port = /"service":"webhead".*"port":(\d+)/.exec(box.logs())?.[1];
        const response = await fetch(`http://127.0.0.1:${port}/v1/account/create`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ email: address(), authPW: '0'.repeat(64), preVerified: true }),
        });
        expect([response.status, await response.json()]).toMatchObject([400, { errno: 107 }]);
      } finally {
        await box.stop();
      }
    },
    START_MS,
  );
});

async function readSecrets(dataFolder: string): Promise<Record<string, string>> {
  const folder = join(dataFolder, 'secrets');
  const names = await readdir(folder);
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await readFile(join(folder, name), 'utf8')] as const)),
  );
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
