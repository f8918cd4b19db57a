/**
 * Creates the context of a load test run: progress output, and cleanups that run on success, failure or interruption.
 */

import { escapeForTerminal } from '../../app/platform/terminal/terminal-text.ts';
import { explain } from '../../app/platform/text/explain.ts';
import type { RunContext } from './targets/target.ts';

/** The minimum interval between progress lines when stderr is not a terminal. */
const PROGRESS_INTERVAL_MS = 15_000;

/**
 * Calls `run`, then runs every registered cleanup. If `interrupted` is aborted, the cleanups start immediately.
 * @returns the result of `run`. A failed cleanup does not throw: it is logged, and `isClean` is false.
 */
export async function withRunContext<Result>(
  interrupted: AbortSignal,
  run: (context: RunContext) => Promise<Result>,
): Promise<{ result: Result; isClean: boolean }> {
  const runController = new AbortController();
  const cleanups: (() => Promise<unknown>)[] = [];
  const clearLine = process.stderr.isTTY ? '\r\u001b[K' : '';
  const log = (line: string) => void process.stderr.write(`${clearLine}${escapeForTerminal(line)}\n`);
  let lastProgressAt = 0;
  const progress = (line: string) => {
    if (process.stderr.isTTY) process.stderr.write(clearLine + line);
    else if (Date.now() - lastProgressAt >= PROGRESS_INTERVAL_MS) {
      lastProgressAt = Date.now();
      log(line);
    }
  };
  const runCleanups = async () => {
    runController.abort();
    let isClean = true;
    for (let cleanup = cleanups.pop(); cleanup !== undefined; cleanup = cleanups.pop()) {
      await cleanup().catch((error: unknown) => {
        isClean = false;
        log(`cleanup failed: ${explain(error)}`);
      });
    }
    return isClean;
  };
  const interruption = new Promise<never>((_, reject) => {
    interrupted.addEventListener('abort', () => reject(new Error('interrupted')));
  });
  try {
    interrupted.throwIfAborted();
    const context = {
      signal: runController.signal,
      log,
      progress,
      defer: (cleanup) => void cleanups.push(cleanup),
    } satisfies RunContext;
    const result = await Promise.race([run(context), interruption]);
    return { result, isClean: await runCleanups() };
  } catch (error) {
    await runCleanups();
    throw error;
  }
}
