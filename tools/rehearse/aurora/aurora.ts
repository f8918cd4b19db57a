/** Puts the emulated Aurora clusters into the VPCs of a rehearsal, behind its security groups. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { MYSQL_PORT } from '../../../lib/ports.ts';
import type { Operations } from '../aws/api-proxy.ts';
import { AwsApiError } from '../aws/response.ts';
import { raiseProcessPriority } from '../instances/cpu-priority.ts';
import { type Haproxy, startHaproxy } from '../load-balancers/haproxy.ts';
import { createSerialQueue } from '../network/change-queue.ts';
import { INTER_REGION_DELAY_MS } from '../network/network.ts';
import type { EmulatedAccount, Network } from '../types.ts';
import { type DeclaredCluster, readAuroraClusters } from './declared.ts';
import { GlobalDatabase, type Member } from './global-database.ts';
import { trustRehearsalCa } from './logins.ts';
import { rdsOperations } from './operations.ts';

export interface RehearsedAurora {
  readonly database: GlobalDatabase;
  /** The regional clusters of Sync. Each is a writer that nothing replicates. */
  readonly syncClusters: readonly Member[];
  readonly operations: Operations;
  /** Starts a server for each cluster that has been deployed since the last call. */
  follow(): Promise<void>;
  close(): Promise<void>;
}

interface AuroraOptions {
  readonly network: Pick<Network, 'addHost'>;
  /** The directory for the servers' data. */
  readonly folder: string;
  readonly onError: (error: unknown) => void;
}

export async function startAurora(
  emulator: EmulatedAccount,
  { network, folder, onError }: AuroraOptions,
): Promise<RehearsedAurora> {
  const { certificate: certificatePem, privateKey: privateKeyPem } = emulator.authority;
  const ca = { certificatePem, privateKeyPem };
  const database = new GlobalDatabase({ ca, folder });
  // Used only to start and stop the Sync servers. Each has its own master user, so none becomes a replica.
  const regional = new GlobalDatabase({ ca, folder });
  await database.setLink({ isCut: false, delayMs: INTER_REGION_DELAY_MS });
  const enqueue = createSerialQueue();
  const proxies: Haproxy[] = [];
  const start = async (cluster: DeclaredCluster) => {
    const { isGlobal, master } = cluster;
    const owner = isGlobal ? database : regional;
    if (owner.members.some(({ arn }) => arn === cluster.arn)) return;
    if (master !== undefined) await trustRehearsalCa(emulator, isGlobal ? 'mysql-role' : 'sync-mysql-role');
    const { server } = await owner.add(cluster);
    raiseProcessPriority(Number(server.pid()));
    await network.addHost(auroraHost(cluster), cluster.links);
    proxies.push(await startProxy(cluster, server.port));
  };
  return {
    database,
    syncClusters: regional.members,
    operations: {
      ...rdsOperations(database, onError),
      'rds:RestoreDBClusterToPointInTime': () => {
        throw new AwsApiError('InvalidRestoreFault', 'a rehearsal keeps no backups of MySQL');
      },
    },
    follow: () =>
      enqueue(async () => {
        for (const cluster of readAuroraClusters(emulator.registry)) await start(cluster);
      }),
    close: async () => {
      for (const proxy of proxies) await proxy.stop();
      await database.close();
      await regional.close();
    },
  };
}

/** The name of a cluster's network namespace. */
export function auroraHost({ region, isGlobal }: DeclaredCluster): string {
  return `${isGlobal ? 'mysql' : 'syncdb'}.${region}`;
}

/** HAProxy listens in the cluster's namespace, and connects to the server in this process's namespace. */
async function startProxy(cluster: DeclaredCluster, port: number): Promise<Haproxy> {
  const namespace = auroraHost(cluster);
  const folder = join('/run', namespace);
  const control = join(folder, 'control.sock');
  await mkdir(folder, { recursive: true });
  const config = `global
  stats socket ${control} mode 600 level admin
  nbthread 1
  maxconn 1000
listen mysql
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  bind 0.0.0.0:${MYSQL_PORT} namespace ${namespace}
  server mysqld 127.0.0.1:${port}
`;
  return startHaproxy(config, { folder, control });
}
