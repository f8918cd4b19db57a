/** Starts the webhead as a worker of a Node cluster, which reaches the stretcher and the other services by sockets. */

import { FORWARDING_VARIABLE, type Forwarding, forwardingOf } from '../../platform/http/forwarding.ts';
import type { RunningService, ServiceContext } from '../../platform/process/lifecycle.ts';
import { startWebhead } from './start.ts';
import { connectStretcher } from './stretcher/client.ts';

export function startWorker(context: ServiceContext): Promise<RunningService> {
  // These variables are set by the parent processes and are not user settings.
  const { PRIMARY_STRETCHER_SOCKET: socketPath = '', [FORWARDING_VARIABLE]: forwarding } = context.environment;
  return startWebhead(context, {
    openStretcher: (config) =>
      connectStretcher({
        socketPath,
        maxWaitMs: config.WEBHEAD_STRETCHER_WAIT_MS_MAX,
        callsMax: config.WEBHEAD_STRETCHER_WAITING_MAX + config.WEBHEAD_STRETCHER_THREADS,
      }),
    sharing: forwarding === undefined ? undefined : forwardingOf(JSON.parse(forwarding) as Forwarding, context.log),
  });
}
