/**
 * The Node cluster primary of the webhead (the public HTTP service). It owns the port and supervises the workers and
 * the password hashing process (the "stretcher"), but serves no requests.
 */

import type { RunningService, ServiceContext } from '../../platform/process/lifecycle.ts';
import { logListening } from '../../platform/process/lifecycle.ts';
import { startProcessCluster } from '../../platform/process/process-cluster.ts';
import { readWebheadConfig } from './config.ts';
import { startStretcher } from './stretcher/process.ts';

export async function startPrimary(
  { log, environment }: ServiceContext,
  { stretcherProgram, socketVariable }: { stretcherProgram: string; socketVariable: string },
): Promise<RunningService> {
  const config = readWebheadConfig(environment);
  if (config.WEBHEAD_HAWK_SKEW_SECONDS !== undefined)
    log.warn(
      'WEBHEAD_HAWK_SKEW_SECONDS: locks out current Firefox on desktops and phones, which does not sign requests; remove it unless all your clients use Hawk',
    );
  const stretcher = await startStretcher({
    program: stretcherProgram,
    threads: config.WEBHEAD_STRETCHER_THREADS,
    waitingMax: config.WEBHEAD_STRETCHER_WAITING_MAX,
    maxWaitMs: config.WEBHEAD_STRETCHER_WAIT_MS_MAX,
    log,
  });
  const workers = startProcessCluster({
    log,
    processes: config.WEBHEAD_PROCESSES,
    environment: { [socketVariable]: stretcher.socketPath },
    onListening: (port) => {
      logListening({ http: port });
      log.info({ port }, 'listening');
    },
  });
  // SIGHUP triggers a rolling restart, which loads a new certificate or secret without dropping requests.
  process.on('SIGHUP', () => void workers.rollWorkers());
  return {
    stop: async () => {
      await workers.stop();
      await stretcher.stop();
    },
  };
}
