/** `cassandra-node keep-routes`: restores the node's IP address and routes after another program has changed them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { AttachError } from '../../../host/boot/attach-error.ts';
import type { Log } from '../../../platform/log/log.ts';
import { type NodeRoute, ROUTE_FILE, readNodeRoute } from './node-route.ts';
import { ensureRouted, findLink, findRoutingProblem } from './routing.ts';

/** Time between checks. It is well below the roughly 20 s after which other nodes mark an unreachable node as down. */
const CHECK_INTERVAL_MS = 5000;

export function keepRoutesCommand({ log }: { readonly log: Log }): Command {
  return new Command('keep-routes')
    .description("Checks the node's address and routes every 5 s, and restores them. Runs until it is stopped.")
    .action(async () => {
      const route = await readNodeRoute();
      if (route === undefined) {
        throw new AttachError('LINK_MISSING', `${ROUTE_FILE} does not exist: run "cassandra-node identity" first`);
      }
      const restore = createRouteRestorer(route, log);
      for (;;) {
        await restore();
        await sleep(CHECK_INTERVAL_MS);
      }
    });
}

/**
 * Returns a function that checks the routes and restores them if necessary. A problem that cannot be fixed is logged
 * once, not on every call.
 */
export function createRouteRestorer(route: NodeRoute, log: Log): () => Promise<void> {
  let unresolvedProblem: string | undefined;
  return async () => {
    const detectedProblem = await findRoutingProblem(route);
    const previousProblem = unresolvedProblem;
    unresolvedProblem = detectedProblem === undefined ? undefined : await restoreRoutes(route);
    if (unresolvedProblem === undefined) {
      const reason = detectedProblem ?? previousProblem;
      if (reason !== undefined) log.warn({ address: route.address, reason }, 'routes restored');
    } else if (unresolvedProblem !== previousProblem) {
      log.error({ address: route.address, reason: unresolvedProblem }, 'routes cannot be restored');
    }
  };
}

/**
 * Reapplies the IP address and routes.
 * @returns a description of any remaining problem, or undefined.
 */
async function restoreRoutes(route: NodeRoute): Promise<string | undefined> {
  const link = await findLink(route.macAddress);
  if (link !== undefined) await ensureRouted(link, route, route);
  return findRoutingProblem(route);
}
