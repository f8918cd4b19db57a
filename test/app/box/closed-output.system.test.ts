/** Runs a box whose stdout and stderr have lost their reader. */

import { spawn } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { stopProcess } from '../../../tools/service-process.ts';
import { until } from '../../../tools/waiting.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

test.each([
  ['one process', []],
  ['separate processes', ['--processes', '1']],
])('in %s, it starts, serves, writes its log files and stops cleanly', async (_name, parameters) => {
  const folder = tempDir();
  const { port, options } = await fixedPorts();
  const ports = [...options, '--mail-port', '0'];
  const box = spawn(process.execPath, ['cli/start.ts', '--data', folder, ...ports, ...parameters]);
  box.stdout.destroy();
  box.stderr.destroy();
  const url = `http://127.0.0.1:${port}`;
  try {
    const isHealthy = async () => (await fetch(`${url}/__heartbeat__`).catch(() => undefined))?.status === 200;
    await until('the start', async () => box.exitCode !== null || (await isHealthy()), { timeoutMs: 120_000 });
    await createAccountsClient({ url }).createAccount({ email: 'ana@example.org', password: 'a long password' });
  } finally {
    await stopProcess(box, 'SIGTERM');
  }
  expect(box.exitCode).toBe(0);
  const logs = globSync(`${folder}/logs/*.log`).map((file) => readFileSync(file, 'utf8'));
  expect(logs.join('')).toContain('"route":"/v1/account/create"');
});
