/**
 * A Jest environment that runs tests in the worker's own realm instead of one VM context per file. Test files can then
 * share the packages that Node has loaded, and errors from those packages still pass `instanceof Error`.
 */

import { rmSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import * as fc from 'fast-check';
import { ModuleMocker } from 'jest-mock';
import { setEnvironment, testEnvironment } from '../../tools/test-environment.ts';
import { isolateChildProcesses } from './isolate-children.ts';
import { SEED } from './seed.ts';
import { TEMP_DIRS } from './temp-dir.ts';

fc.configureGlobal({ seed: SEED });
// The global setup has done this already, but Jest then gives its workers FORCE_COLOR.
setEnvironment(testEnvironment(process.env));
isolateChildProcesses();

export default class WorkerEnvironment {
  readonly global = globalThis;
  readonly moduleMocker = new ModuleMocker(globalThis);
  readonly #console = globalThis.console;
  readonly #exit = process.exit;
  readonly #variables = { ...process.env };
  readonly #symbols = new Set(Object.getOwnPropertySymbols(globalThis));
  readonly #tempDirs: string[] = [];

  async setup(): Promise<void> {
    Reflect.set(globalThis, TEMP_DIRS, this.#tempDirs);
  }

  /** Restores the globals that Jest and the test file changed, and removes the file's temporary directories. */
  async teardown(): Promise<void> {
    // Otherwise Node writes thousands of cache files when the worker exits, and Jest kills it for being slow.
    flushCompileCache();
    globalThis.console = this.#console;
    process.exit = this.#exit;
    setEnvironment(this.#variables);
    for (const symbol of Object.getOwnPropertySymbols(globalThis)) {
      // Jest stores per-file state under symbols. Undici's global agent must outlive the file.
      const isOfFile = !this.#symbols.has(symbol) && !Symbol.keyFor(symbol)?.startsWith('undici.');
      if (isOfFile) Reflect.deleteProperty(globalThis, symbol);
    }
    for (const path of this.#tempDirs) rmSync(path, { recursive: true, force: true });
  }

  exportConditions(): string[] {
    return ['node', 'node-addons'];
  }

  /** The context is unused (see `worker-runtime.ts`), but Jest treats a missing one as a torn-down environment. */
  getVmContext(): object {
    return {};
  }
}
