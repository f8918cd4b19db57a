/** Routes CQL connections to a region's Cassandra load balancer: directly inside a VPC, and otherwise by a tunnel. */

import dns from 'node:dns/promises';
import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { internalName } from '../../../lib/model/names.ts';
import { CQL_PORT } from '../../../lib/model/ports.ts';
import { covers } from '../../../regions/cidr.ts';
import type { Environment, Region } from '../../../regions/schema.ts';
import { PluginMissing } from '../../aws/session.ts';
import { openTunnel, type Tunnel } from '../../aws/tunnel.ts';

/**
 * Returns a `CqlContact.route`, which opens the tunnel on first use.
 * @param usableRegions the regions whose load balancer may be used directly.
 */
export function tunnelRoute(
  environment: Environment,
  region: string,
  usableRegions: readonly Region[],
): () => Promise<Endpoint> {
  const host = internalName(environment, 'ring');
  const open = async () => {
    // Check the address, because some resolvers return one for any name.
    const found = await dns.lookup(host, { family: 4 }).catch(() => undefined);
    if (found && usableRegions.some(({ cidr }) => covers(cidr, `${found.address}/32`))) return undefined;
    return openTunnel({ environment: environment.name, region, via: ['dbwriter'], host, remotePort: CQL_PORT });
  };
  let opening: Promise<Tunnel | undefined> | undefined;
  return async () => {
    opening ??= open().catch((error: unknown) => {
      opening = undefined;
      throw error;
    });
    try {
      const tunnel = await opening;
      await tunnel?.ready();
      return tunnel ?? { host, port: CQL_PORT };
    } catch (cause) {
      if (cause instanceof PluginMissing) throw new ClusterRefused(cause.message, { cause });
      throw new StoreUnavailable(`cannot open a tunnel to Cassandra: ${explain(cause)}`, { cause });
    }
  };
}
