/** Tests the Node version check. If the bundled Node cannot run, the system's Node is used and may be too old. */

import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';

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
  const message = 'Node 20.20.2 is too old: 24 or later is needed. On Linux, npm ci installs it.\n';
  expect(runCheck('20.20.2')).toEqual([message, 1]);
  expect(runCheck('24.0.0')).toEqual([]);
});

test('every TypeScript npm script checks the Node version first', () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
  const unchecked = Object.entries(scripts).filter(
    ([name, script]) =>
      /\bnode .*\w\.ts\b/.test(script) &&
      !/^test/.test(name) &&
      !/node --require \.\/cli\/node-version\.cjs /.test(script),
  );
  expect(unchecked.map(([name]) => name)).toEqual([]);
});
