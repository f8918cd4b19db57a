/** Runs each service of a box (the single-host deployment) as a child process, and restarts it when it exits. */

import { join } from 'node:path';
import { FORWARDING_VARIABLE, type Forwarding, forwardingOf } from '../../platform/http/forwarding.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import { METRICS_SERVICE_VARIABLE } from '../../platform/metrics/prometheus.ts';
import { startChild } from '../../platform/process/child.ts';
import { EXIT_CONFIG } from '../../platform/process/lifecycle.ts';
import { serveOnLoopback } from '../network/loopback-server.ts';
import { optional } from '../options/optional.ts';
import type { Role } from '../plan/roles.ts';
import { forkRole, isConfigExitCode } from '../processes/role-process.ts';
import type { RoleRunner, RunnerContext } from './role-runner.ts';

export async function createRoleRunner(context: RunnerContext): Promise<RoleRunner> {
  const { plan, release, certificate, output, collectMetrics, shutdown, backupMonitor } = context;
  const originOf = (name: Role['name']) => {
    const role = plan.roles.find((candidate) => candidate.name === name);
    return role && new URL(role.heartbeatUrl).origin;
  };
  const forwarding: Forwarding = {
    tokenserver: originOf('tokenserver'),
    syncstorage: originOf('syncstorage'),
    backupMonitor: backupMonitor && (await serveOnLoopback(backupMonitor)),
    authorityFile: certificate?.authorityFile,
    pathPrefix: pathPrefixOf(plan.publicUrl),
  };
  return {
    start: async ({ name, settings: roleSettings, nodeFlags }) => {
      const program = join(release, `${name}.js`);
      const settings = {
        ...roleSettings,
        [FORWARDING_VARIABLE]: JSON.stringify(forwarding),
        ...optional(METRICS_SERVICE_VARIABLE, collectMetrics && name),
      };
      return startChild({
        name,
        start: () => forkRole({ program, settings, nodeFlags, output: output.follow, onMessage: collectMetrics }),
        log: output.log,
        isFatalExit: isConfigExitCode,
        onFatalExit: () => {
          output.log.fatal({ process: name }, 'a process rejected its configuration');
          void shutdown.exit(EXIT_CONFIG);
        },
      });
    },
    sharing: () => forwardingOf(forwarding, output.log),
  };
}
