/** Tests how benchmarks handle failing child processes and clean up their resources. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { afterEach, expect, test } from '@jest/globals';
import { type ManagedProcess, manageProcess, timeCommand } from '../../../tools/bench/processes.ts';
import { openWorkbench, type Workbench, withWorkbench } from '../../../tools/bench/workbench.ts';

const started: ManagedProcess[] = [];
afterEach(() => {
  for (const { child } of started.splice(0)) child.kill('SIGKILL');
});

function shell(bench: Workbench, script: string): ManagedProcess {
  const managed = manageProcess(bench, 'a shell', (output) =>
    spawn('sh', ['-c', script], { stdio: ['ignore', output, output] }),
  );
  started.push(managed);
  return managed;
}

function onBench<Result>(
  run: (bench: Workbench) => Promise<Result>,
  { signal }: { readonly signal: AbortSignal } = new AbortController(),
): Promise<Result> {
  return withWorkbench({ isBrief: false, progress: () => undefined, signal }, run);
}

const forever = () => new Promise<never>(() => undefined);

test('a process that exits fails a pending benchmark with its last output', async () => {
  const row = onBench((bench) => {
    shell(bench, 'echo KEYSIGNER_ISSUER: is missing >&2; exit 78');
    return forever();
  });
  await expect(row).rejects.toThrow('a shell exited with 78:\nKEYSIGNER_ISSUER: is missing');
});

test('a missing command fails the benchmark', async () => {
  await expect(onBench((bench) => timeCommand(bench, ['/nonexistent/command'], {}))).rejects.toThrow('ENOENT');
});

test('a finished benchmark kills its process trees and deletes its directory', async () => {
  const { folder, one } = await onBench(async (bench) => ({
    folder: bench.folder,
    one: shell(bench, 'sleep 1000 & sleep 1000'),
  }));
  expect(one.child.signalCode).toBe('SIGKILL');
  expect(existsSync(folder)).toBe(false);
});

test('cleanups run in reverse order', async () => {
  const closed: string[] = [];
  await onBench(async ({ addCleanup }) => {
    addCleanup(() => closed.push('store'));
    addCleanup(() => closed.push('service'));
  });
  expect(closed).toEqual(['service', 'store']);
});

test('an interrupted benchmark rejects, and processes started afterwards are killed immediately', async () => {
  const interruption = new AbortController();
  const { promise: late, resolve } = Promise.withResolvers<ManagedProcess>();
  const row = onBench(async (bench) => {
    bench.addCleanup(() => setImmediate(() => resolve(shell(bench, 'sleep 1000'))));
    interruption.abort();
    return forever();
  }, interruption);
  await expect(row).rejects.toThrow('interrupted');
  const { child } = await late;
  if (child.signalCode === null) await once(child, 'exit');
  expect(child.signalCode).toBe('SIGKILL');
});

test('a shared process starts once, outlives each benchmark, and fails the current one when it exits', async () => {
  const options = { isBrief: true, progress: () => undefined, signal: new AbortController().signal };
  const common = await openWorkbench(options);
  const begin = (bench: Workbench) => shell(bench, 'sleep 1000');
  const row = () => withWorkbench({ ...options, common }, async (bench) => bench.shared(begin));
  const first = await row();
  expect(await row()).toBe(first);
  expect(first.child.signalCode).toBeNull();
  const next = withWorkbench({ ...options, common }, forever);
  first.child.kill('SIGTERM');
  await expect(next).rejects.toThrow('a shell exited with SIGTERM');
  await common.close();
  expect(existsSync(common.bench.folder)).toBe(false);
});

test('without a common workbench, each benchmark creates its own resources', async () => {
  const begin = () => ({});
  const row = () => onBench(async (bench) => [bench.shared(begin), bench.shared(begin)] as const);
  const [first, again] = await row();
  const [other] = await row();
  expect(again).toBe(first);
  expect(other).not.toBe(first);
});
