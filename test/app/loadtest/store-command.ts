/** Runs `loadtest-store` as a process, with the files and settings that it finds beside a dbwriter. */

import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { TEST_KEYRING } from '../../support/store-fixture.ts';

export type Variables = Readonly<Record<string, string>>;

/** Writes the keyring where a box has it, and the load test's secret. @returns their references */
export function writeSecrets(folder: string, secret: string): { keyring: string; secret: string } {
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, 'secrets', name), text, { mode: 0o600 });
    return `file:${join(folder, 'secrets', name)}`;
  };
  mkdirSync(join(folder, 'secrets'), { recursive: true });
  const keys = Object.fromEntries([...TEST_KEYRING.keys].map(([id, key]) => [id, Buffer.from(key).toString('hex')]));
  const keyring = JSON.stringify({ currentKeyId: TEST_KEYRING.currentKeyId, keys, limitsKey: '00'.repeat(32) });
  return { keyring: write('sealing-keyring.json', keyring), secret: write('loadtest.json', secret) };
}

/** The settings of a dbwriter in an environment with a mail sink. @param store the store's settings, without the prefix */
export function dbwriterVariables(region: string, keyring: string, store: object): Variables {
  const settings = {
    PORT: 8443,
    URL: 'https://dbwriter.example',
    PUBLIC_URL: 'https://accounts.example',
    REGION: region,
    SEALING_KEYRING_SECRET: keyring,
    WEBHEAD_SECRET: keyring,
    TOKENSERVER_SECRET: keyring,
    OPERATOR_SECRET: keyring,
    MAIL_TRANSPORT: 'smtp',
    SMTP_HOST: '127.0.0.1',
    SMTP_PORT: 2525,
    SMTP_TLS: false,
    MAIL_SENDER: 'a@example.org',
    MAIL_CONTENT_URL: 'https://accounts.example/pages',
    MAIL_SYNC_URL: 'https://accounts.example/pages/connect',
    ...store,
  };
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [`DBWRITER_${name}`, String(value)]));
}

/** `lines` grows while the process runs. */
export function startStoreCommand<Line = unknown>(args: readonly string[], env: Variables = {}) {
  const flags = ['app/loadtest/store/main.ts'];
  const child = spawn(process.execPath, [...flags, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const lines: Line[] = [];
  let stderr = '';
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(JSON.parse(line)));
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const exited = new Promise<{ code: number | null; lines: Line[]; stderr: string }>((resolve) =>
    child.on('close', (code) => resolve({ code, lines, stderr })),
  );
  return { lines, exited, stop: () => child.kill('SIGTERM') };
}
