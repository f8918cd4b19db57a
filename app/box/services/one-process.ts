/** Runs all services of a box (the single-host deployment) in the box's own process. */

import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';
import type { PortSharing } from '../../platform/http/main-port.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import type { Log } from '../../platform/log/log.ts';
import { summarizeSuppressedLines } from '../../platform/log/log-limit.ts';
import { logMetrics } from '../../platform/metrics/metrics.ts';
import { enableRequestReports } from '../../platform/metrics/prometheus.ts';
import {
  type HttpService,
  type RunningService,
  type ServiceContext,
  SHUTDOWN_TIMEOUT_MS,
} from '../../platform/process/lifecycle.ts';
import type { Role } from '../plan/roles.ts';
import type { RoleRunner, RunnerContext } from './role-runner.ts';

export function createRoleRunner({ plan, output, collectMetrics, admin, backupMonitor }: RunnerContext): RoleRunner {
  let tokenserver: HttpService | undefined;
  let syncstorage: HttpService | undefined;
  // The main port also passes requests to these services; `app.routing` is Fastify's request listener. The plan starts
  // the webhead last, so both variables are set by then if the services run.
  const mainPortSharing = (log: Log): PortSharing => ({
    tokenserver: tokenserver?.app.routing,
    syncstorage: syncstorage?.app.routing,
    admin: admin?.listener,
    backupMonitor,
    pathPrefix: pathPrefixOf(plan.publicUrl),
    log,
  });
  // Each service is imported only if it runs, to save memory.
  const starters: Record<Role['name'], (context: ServiceContext) => Promise<RunningService>> = {
    'mail-sink': async (context) => (await import('../../mail/sink/start.ts')).startMailSink(context),
    keysigner: async (context) => (await import('../../services/keysigner/start.ts')).startKeysigner(context),
    dbwriter: async (context) => (await import('../../services/dbwriter/start.ts')).startDbwriter(context),
    syncstorage: async (context) => {
      const { startSyncstorage } = await import('../../services/syncstorage/start.ts');
      syncstorage = await startSyncstorage(context);
      return syncstorage;
    },
    tokenserver: async (context) => {
      const { startTokenserver } = await import('../../services/tokenserver/start.ts');
      tokenserver = await startTokenserver(context, admin?.onNotAllowed);
      return tokenserver;
    },
    webhead: (context) => startWebheadWithStretcher(context, mainPortSharing(context.log)),
  };
  return {
    start: async ({ name, settings }) => {
      const log = output.createLog(name);
      // The service finds its Prometheus reporter through its logger, so this must precede its start.
      if (collectMetrics !== undefined) enableRequestReports(log, { service: name, send: collectMetrics });
      const service = await starters[name]({ log, environment: settings });
      const stopMetrics = logMetrics(log);
      return {
        stop: async () => {
          log.info('stopping');
          await withTimeout(service.stop(), SHUTDOWN_TIMEOUT_MS);
          summarizeSuppressedLines(log);
          stopMetrics();
        },
      };
    },
    sharing: () => mainPortSharing(output.log),
  };
}

/**
 * Starts the webhead with a stretcher (its password hasher) in this process. With separate processes, the webhead's
 * primary process starts the stretcher and logs `listening`, so this function does both in its place.
 */
async function startWebheadWithStretcher(context: ServiceContext, sharing: PortSharing): Promise<RunningService> {
  const { startWebhead } = await import('../../services/webhead/start.ts');
  const { createLocalStretcher } = await import('../../services/webhead/stretcher/local.ts');
  const webhead = await startWebhead(context, {
    openStretcher: (config) =>
      createLocalStretcher({
        threads: config.WEBHEAD_STRETCHER_THREADS,
        waitingMax: config.WEBHEAD_STRETCHER_WAITING_MAX,
        maxWaitMs: config.WEBHEAD_STRETCHER_WAIT_MS_MAX,
        log: context.log,
      }),
    sharing,
  });
  context.log.info({ port: Number(context.environment['WEBHEAD_PORT']) }, 'listening');
  return webhead;
}
