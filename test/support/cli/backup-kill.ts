/**
 * Preloaded into a command, makes it send itself a signal at an exact step. `KILL_AT` is `SIGNAL:PHASE:N`: the signal comes before the Nth
 * change to the file system, counted from the `start` or from the `commit` of a restore.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const [signal, phase, step] = (process.env['KILL_AT'] ?? '').split(':');
let isCounting = phase === 'start';
let calls = 0;

function intercept(module: object, name: string): void {
  const functions = module as Record<string, (...parameters: unknown[]) => unknown>;
  const original = functions[name];
  functions[name] = (...parameters) => {
    const isCommit = name === 'renameSync' && String(parameters[1]).endsWith('restore.ready');
    if (isCounting) calls += 1;
    if (isCounting && calls === Number(step)) process.kill(process.pid, signal);
    if (isCommit) isCounting = phase === 'commit';
    return original?.(...parameters);
  };
}

for (const name of ['renameSync', 'rmSync', 'copyFileSync']) intercept(fs, name);
for (const name of ['rename', 'writeFile', 'appendFile', 'open']) intercept(fs.promises, name);
syncBuiltinESMExports();
