/** Connects a webhead or token server to its dbwriters, with routing and waiting if it reads from a MySQL replica. */

import type { Log } from '../../../platform/log/log.ts';
import { createServiceCaller } from '../../../platform/service-call/caller.ts';
import { createLazyStore } from '../../lazy-store.ts';
import type { StoreSettings } from '../../settings.ts';
import { connectMysql } from '../connect.ts';
import { readReplicationRow } from './position.ts';
import { REPLICA_NAME_LENGTH_MAX } from './protocol.ts';
import { type Replica, trackReplica } from './replica.ts';
import { type CommandCaller, startRoutingCaller } from './routing-caller.ts';
import { slowestPosition } from './slowest.ts';

interface ReplicationOptions {
  readonly settings: StoreSettings;
  readonly isReplicated: boolean;
  /** The other region's dbwriters, which share the secret and the CA of the local ones. */
  readonly remoteUrl: string | undefined;
  readonly remoteHost: string | undefined;
  readonly replicaUrls: readonly string[] | undefined;
  readonly waitMs: number;
}

/** If a replica is returned, the service's reader must be wrapped with it: see `replica-readers.ts`. */
export async function openDbwriters(
  local: Parameters<typeof createServiceCaller>[0] & { readonly log: Log },
  { settings, isReplicated, remoteUrl, remoteHost, replicaUrls, waitMs }: ReplicationOptions,
): Promise<{ caller: CommandCaller; replica?: Replica }> {
  if (settings.STORE !== 'mysql' || !isReplicated) return { caller: createServiceCaller(local) };
  const { log } = local;
  const connect = async (url: string) => {
    // A connection of its own, so that a full pool does not look like lag.
    const { database, close } = await connectMysql(
      { ...settings, MYSQL_URL: url, MYSQL_CONNECTIONS_MAX: 1 },
      { readOnly: true },
    );
    return { read: () => readReplicationRow(database), close };
  };
  const servers = (replicaUrls ?? [settings.MYSQL_URL]).map((url) =>
    createLazyStore(() => connect(url), { now: Date.now, log }),
  );
  const readPosition = slowestPosition(servers.map(({ read }) => read));
  const replica = trackReplica({ readPosition, waitMs, now: () => performance.now(), log });
  const contact = remoteHost === undefined ? undefined : { host: remoteHost };
  const remotes = remoteUrl === undefined ? [] : [{ ...local, url: remoteUrl, contact }];
  const callers = [local, ...remotes].map(createServiceCaller);
  const replicaName = new URL(settings.MYSQL_URL).host.slice(0, REPLICA_NAME_LENGTH_MAX);
  const { call, close } = await startRoutingCaller(callers, { replica, replicaName, log });
  const closeServers = () => Promise.all(servers.map((server) => server.close()));
  return { replica, caller: { call, close: () => close().finally(closeServers) } };
}
