/**
 * Creates the context of a load test run: progress output, and cleanups that run on success, failure or interruption.
 */

import { explain } from '../../app/cli/explain.ts';
import { escapeForTerminal } from '../../app/platform/terminal-text.ts';
import type { RunContext } from './targets/target.ts';

/** The minimum interval between progress lines when stderr is not a terminal. */
const PROGRESS_LINE_MS = 15_000;

/**
 * Calls `use`, then runs every registered cleanup. If `interrupted` is aborted, the cleanups start immediately.
 * @returns the result of `use`. A failed cleanup does not throw: it is logged, and `isClean` is false.
 */
export async function withRunContext<Result>(
  interrupted: AbortSignal,
  use: (context: RunContext) => Promise<Result>,
): Promise<{ result: Result; isClean: boolean }> {
  const ended = new AbortController();
  const cleanups: (() => Promise<unknown>)[] = [];
  const clearLine = process.stderr.isTTY ? '\r\u001b[K' : '';
  const say = (line: string) => void process.stderr.write(`${clearLine}${escapeForTerminal(line)}\n`);
  let shownAt = 0;
  const progress = (line: string) => {
    if (process.stderr.isTTY) process.stderr.write(clearLine + line);
    else if (Date.now() - shownAt >= PROGRESS_LINE_MS) {
      shownAt = Date.now();
      say(line);
    }
  };
  const cleanUp = async () => {
    ended.abort();
    let isClean = true;
    for (let cleanup = cleanups.pop(); cleanup !== undefined; cleanup = cleanups.pop()) {
      await cleanup().catch((error: unknown) => {
        isClean = false;
        say(`cleanup failed: ${explain(error)}`);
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
      signal: ended.signal,
      say,
      progress,
      defer: (cleanup) => void cleanups.push(cleanup),
    } satisfies RunContext;
    const result = await Promise.race([use(context), interruption]);
    return { result, isClean: await cleanUp() };
  } catch (error) {
    await cleanUp();
    throw error;
  }
}
