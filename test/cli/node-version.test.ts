/** Tests the Node version check. If the bundled Node cannot run, the system's Node is used and may be too old. */

import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import { tempDir } from '../support/temp-dir.ts';

/** Runs the check as the given Node version and returns its message and exit code. */
function runCheck(version: string): readonly unknown[] {
  const output: unknown[] = [];
  const process = {
    versions: { node: version },
    stderr: { write: (text: string) => output.push(text) },
    exit: (code: number) => output.push(code),
  };
  runInNewContext(readFileSync('cli/node-version.cjs', 'utf8'), { process });
  return output;
}

test('rejects an old Node and silently accepts the required version', () => {
  const message = 'Node 24.24.0 is too old: 26 or later is needed. On Linux, npm ci installs it.\n';
  expect(runCheck('24.24.0')).toEqual([message, 1]);
  expect(runCheck('26.0.0')).toEqual([]);
});

test('every npm script that runs a TypeScript program does so through cli/run-ts', () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
  const runsTypeScript = /^(exec )?(node|cli\/run-ts) [^&]*?\w\.ts\b/;
  const programs = Object.values(scripts).filter((script) => runsTypeScript.test(script));
  expect(programs.filter((script) => !script.startsWith('exec cli/run-ts '))).toEqual([]);
});

test('cli/run-ts becomes Node, which checks its version first and gets the arguments unchanged', () => {
  const report = 'JSON.stringify([process.pid, Object.keys(require.cache), process.argv.slice(1)])';
  const { pid, stdout } = spawnSync('cli/run-ts', ['--print', report, 'two words', '*'], { encoding: 'utf8' });
  expect(JSON.parse(stdout)).toEqual([pid, [resolve('cli/node-version.cjs')], ['two words', '*']]);
});

/** Returns a project with the launchers, whose bundled Node fails as it does on NixOS. */
function projectWithBrokenNode(): string {
  const root = tempDir();
  for (const file of ['cli/run-ts', 'cli/node-version.cjs', 'bin/picl-idp.cjs']) cpSync(file, join(root, file));
  for (const folder of ['.bin', `node-${process.platform}-${process.arch}/bin`]) {
    const node = join(root, 'node_modules', folder, 'node');
    mkdirSync(dirname(node), { recursive: true });
    writeFileSync(node, '#!/bin/sh\nexit 127\n', { mode: 0o755 });
  }
  return root;
}

test("cli/run-ts uses npm's Node if the bundled one cannot run, and says how to repair npx", () => {
  const cwd = projectWithBrokenNode();
  const env = { PATH: join(cwd, 'node_modules/.bin'), npm_node_execpath: process.execPath };
  expect(spawnSync('cli/run-ts', ['--print', 'process.execPath'], { cwd, env, encoding: 'utf8' })).toMatchObject({
    stdout: `${process.execPath}\n`,
    stderr: expect.stringContaining('rm node_modules/.bin/node'),
  });
});

test('picl-idp on an old Node names the required version if the bundled one cannot run', () => {
  const script = "Object.defineProperty(process.versions, 'node', { value: '20.0.0' }); require('./bin/picl-idp.cjs')";
  expect(spawnSync(process.execPath, ['-e', script], { cwd: projectWithBrokenNode(), encoding: 'utf8' })).toMatchObject(
    {
      status: 1,
      stderr: expect.stringContaining('install Node 26 or later'),
    },
  );
});
