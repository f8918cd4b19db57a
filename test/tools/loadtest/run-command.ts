/** Runs `npm run loadtest` as a process. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runningCommands } from '../../../cli/project/processes.ts';
import type { LoadTestResult } from '../../../tools/loadtest/result.ts';

export const RUN_MS_MAX = 240_000;
export const EXIT_CODES = { pass: 0, fail: 1, invalid: 2 };

/** The command's temporary files go to a folder of its own, by which its processes are found too. */
export function startLoadTest(folder: string, args: readonly string[], env: Record<string, string> = {}) {
  const own = mkdtempSync(join(folder, 'run-'));
  const json = `${own}.json`;
  const command = ['tools/loadtest.ts', ...args, '--json', json];
  const child = spawn(process.execPath, command, { env: { ...process.env, ...env, TMPDIR: own } });
  const run = {
    child,
    output: '',
    exitCode: once(child, 'close').then(([code]) => code),
    result: (): LoadTestResult => JSON.parse(readFileSync(json, 'utf8')),
    leftovers: () => [
      ...readdirSync(own).filter((name) => name.startsWith('picl-idp-')),
      ...runningCommands().filter((line) => line.includes(`${own}/`)),
    ],
  };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (run.output += text));
  return run;
}
