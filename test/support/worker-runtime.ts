/**
 * A Jest runtime that lets Node load packages once per worker, which saves more than a third of the test time. Project
 * modules are still reloaded for each test file.
 */

import { createRequire, isBuiltin } from 'node:module';
import { compileFunction } from 'node:vm';
import jestRuntime from 'jest-runtime';

/** The package's types describe what `require` gives; `import` gives the class itself. */
const Runtime = jestRuntime as unknown as typeof jestRuntime.default;

/** Project modules, Jest's per-file packages, and packages that depend on `moduleNameMapper`. */
const LOADED_BY_JEST = /^(?:[./]|jest-|@jest\/|expect$|browserid-)/;

/** This module keeps files open for the life of the process. A copy per test file would leave them to the garbage collector. */
const LOADED_ONCE = '/file-start.ts';

interface Executor {
  readonly injectedModuleParameters: readonly string[];
  compile(source: string, filename: string): unknown;
}

/**
 * Each module's wrapper function, compiled once per worker. Every test file calls it again and so gets fresh module state, but shares
 * its bytecode with the earlier files.
 */
const compiled = new Map<string, { readonly source: string; readonly wrapper: unknown }>();

type Parameters = ConstructorParameters<typeof Runtime>;

export default class WorkerRuntime extends Runtime {
  constructor(...parameters: Parameters) {
    const { getBuiltinModule } = process;
    super(...parameters);
    // Undo Jest's per-file override on the shared `process` object.
    process.getBuiltinModule = getBuiltinModule;
    const { executor } = this as unknown as { executor?: Executor };
    // This is private to Jest. If a later version lacks it, the tests only run more slowly.
    if (typeof executor?.compile !== 'function' || !Array.isArray(executor.injectedModuleParameters)) return;
    executor.compile = (source, filename) => {
      const known = compiled.get(filename);
      if (known?.source === source) return known.wrapper;
      const wrapper = compileFunction(source, executor.injectedModuleParameters, { filename });
      compiled.set(filename, { source, wrapper });
      return wrapper;
    };
  }

  override requireModuleOrMock<Module>(from: string, name: string): Module {
    const isJests = LOADED_BY_JEST.test(name) || isBuiltin(name) || from.includes('/node_modules/');
    return isJests && !name.endsWith(LOADED_ONCE) ? super.requireModuleOrMock(from, name) : createRequire(from)(name);
  }
}
