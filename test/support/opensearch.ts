/** A real OpenSearch server that all test files of a run share. It starts on first use. */

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../tools/waiting.ts';

/** Includes downloading the jars on the first run. */
export const OPENSEARCH_START_TIMEOUT_MS = 900_000;

/** Returns the server's URL. Indices are shared, so each test file must use a unique host name in its log lines. */
export async function useOpenSearch(): Promise<string> {
  const run = process.env['PICL_IDP_TEST_RUN'] ?? '';
  // `global-teardown.cjs` stops the server.
  const folder = join(tmpdir(), `picl-idp-search-${run}-shared`);
  if (isFirst(folder)) {
    const keeper = ['tools/opensearch/keeper.ts', folder, run];
    spawn(process.execPath, keeper, { stdio: 'ignore' }).unref();
  }
  let result = '';
  const hasResult = () => {
    result = readStartResult(folder);
    return result !== '';
  };
  await until('OpenSearch', hasResult, { timeoutMs: OPENSEARCH_START_TIMEOUT_MS, intervalMs: 100 });
  if (!result.startsWith('http')) throw new Error(result);
  return result;
}

/** Creates the directory, and returns false if another test file already did. */
function isFirst(folder: string): boolean {
  try {
    mkdirSync(folder);
    return true;
  } catch {
    return false;
  }
}

function readStartResult(folder: string): string {
  try {
    return readFileSync(join(folder, 'answer'), 'utf8');
  } catch {
    return '';
  }
}
