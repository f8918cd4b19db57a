/**
 * Entry point of the webhead, the public HTTP service for the accounts API and web pages. Runs as both the Node cluster
 * primary and its workers.
 */

import cluster from 'node:cluster';
import { fileURLToPath } from 'node:url';
import { runService } from '../../platform/process/lifecycle.ts';

const name = cluster.isPrimary ? 'webhead-primary' : 'webhead';
/** The password hashing program, relative to this file in the source tree or in a release. */
const STRETCHER_PROGRAM = import.meta.url.endsWith('.ts') ? './stretcher/main.ts' : './stretcher.js';

await runService({
  name,
  logLevel: process.env['WEBHEAD_LOG_LEVEL'],
  start: async (context) => {
    // Dynamic imports keep the primary and the workers from loading each other's code.
    if (!cluster.isPrimary) {
      const { startWorker } = await import('./worker.ts');
      return startWorker(context);
    }
    const { startPrimary } = await import('./primary.ts');
    const stretcherProgram = fileURLToPath(new URL(STRETCHER_PROGRAM, import.meta.url));
    return startPrimary(context, { stretcherProgram, socketVariable: 'PRIMARY_STRETCHER_SOCKET' });
  },
});
