/**
 * A Jest reporter that fails the run if a file stops making progress. Jest's own timeout runs in the worker, so it
 * misses an endless loop, a synchronous child process that hangs, and a result that never arrives. With `--runInBand`,
 * an endless loop blocks this reporter too.
 */

import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync, writeSync } from 'node:fs';
import { relative } from 'node:path';

interface TestFile {
  readonly path: string;
}

export default class StuckFileReporter {
  readonly #timeoutMs: number;
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #workers: ChildProcess[] = [];

  constructor(_config: unknown, { timeoutMs }: { readonly timeoutMs: number }) {
    this.#timeoutMs = timeoutMs;
    subscribe('child_process', (message) => this.#workers.push((message as { process: ChildProcess }).process));
  }

  onTestFileStart({ path }: TestFile): void {
    clearTimeout(this.#timers.get(path));
    this.#timers.set(path, setTimeout(() => this.#fail(path), this.#timeoutMs).unref());
  }

  onTestCaseResult(file: TestFile): void {
    if (this.#timers.has(file.path)) this.onTestFileStart(file);
  }

  onTestFileResult({ path }: TestFile): void {
    clearTimeout(this.#timers.get(path));
    this.#timers.delete(path);
  }

  /** An interrupted run in watch mode reports no results. */
  onRunComplete(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  #fail(path: string): never {
    const message = `${relative('.', path)} is stuck: no test has finished for ${this.#timeoutMs / 1000} s\n`;
    // Jest's default reporter buffers `process.stderr`.
    writeSync(process.stderr.fd, message);
    const failuresFile = process.env['TEST_FAILURES_FILE'];
    if (failuresFile !== undefined) appendFileSync(failuresFile, message);
    for (const worker of this.#workers) worker.kill('SIGKILL');
    process.exit(1);
  }
}
