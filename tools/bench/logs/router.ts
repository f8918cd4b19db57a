/** Starts a log router for a benchmark. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { logRouterSettings } from '../../rigs/log-router.ts';
import { COMPILE_CACHE, manageProcess, pinToCore } from '../processes.ts';
import type { Workbench } from '../workbench.ts';

interface RouterOptions {
  readonly searchUrl: string;
  /** Reference to the secret that holds the router's certificate. */
  readonly certificate: string;
  readonly core: number;
}

/** @returns the router's RELP port */
export async function startRouter(bench: Workbench, { searchUrl, certificate, core }: RouterOptions): Promise<number> {
  const settings = logRouterSettings({ certificate, queueFolder: join(bench.folder, 'queues'), searchUrl });
  const router = manageProcess(bench, 'the log router', (output) =>
    fork('app/services/log-router/main.ts', [], {
      execArgv: [],
      stdio: ['ignore', output, output, 'ipc'],
      env: { ...process.env, ...COMPILE_CACHE, ...settings },
    }),
  );
  pinToCore(router, core);
  const [{ listening }] = await once(router.child, 'message');
  return listening.relp;
}
