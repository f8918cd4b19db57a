/** Puts the emulated Aurora clusters into the VPCs of a rehearsal, behind its security groups. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { MYSQL_PORT } from '../../../lib/model/ports.ts';
import type { Operations } from '../aws/api-proxy.ts';
import { AwsApiError } from '../aws/response.ts';
import { raiseProcessPriority } from '../instances/cpu-priority.ts';
import { type Haproxy, startHaproxy } from '../load-balancers/haproxy.ts';
import { macAddressOf } from '../load-balancers/links.ts';
import { createSerialQueue } from '../network/change-queue.ts';
import { INTER_REGION_DELAY_MS } from '../network/network.ts';
import type { EmulatedAccount, Network } from '../types.ts';
import { backupOperations } from './backups.ts';
import { type DeclaredCluster, readAuroraClusters } from './declared.ts';
import { GlobalDatabase, type Member } from './global-database.ts';
import { trustRehearsalCa } from './logins.ts';
import { rdsOperations } from './operations.ts';

export interface RehearsedAurora {
  readonly database: GlobalDatabase;
  /** The regional clusters of Sync. Each is a writer that nothing replicates. */
  readonly syncClusters: readonly Member[];
  /** The endpoints of the clusters that were restored from a backup. */
  readonly restoredEndpoints: readonly { readonly name: string; readonly address: string }[];
  readonly operations: Operations;
  /** Starts a server for each cluster that has been deployed since the last call. */
  follow(): Promise<void>;
  close(): Promise<void>;
}

interface AuroraOptions {
  readonly network: Pick<Network, 'addHost' | 'removeHost'>;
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
  const restored = new GlobalDatabase({ ca, folder });
  const restoredEndpoints: { name: string; address: string }[] = [];
  const hosts = new Map<Member, { readonly name: string; readonly proxy: Haproxy }>();
  /** The ARNs of clusters that were deleted while their stack still declares them. */
  let deleted: readonly string[] = [];
  const connect = async (member: Member, name: string, links: DeclaredCluster['links']) => {
    raiseProcessPriority(Number(member.server.pid()));
    await network.addHost(name, links);
    hosts.set(member, { name, proxy: await startProxy(name, member.server.port) });
  };
  const start = async (cluster: DeclaredCluster) => {
    const { isGlobal, master } = cluster;
    const owner = isGlobal ? database : regional;
    if (deleted.includes(cluster.arn) || owner.members.some(({ arn }) => arn === cluster.arn)) return;
    if (master !== undefined) await trustRehearsalCa(emulator, isGlobal ? 'mysql-role' : 'sync-mysql-role');
    await connect(await owner.add(cluster), auroraHost(cluster), cluster.links);
  };
  /** A restored cluster gets the subnet and security group of its region's cluster, and the next free address. */
  const onRestored = async (member: Member, endpoint: string) => {
    const clusters = readAuroraClusters(emulator.registry);
    const link = clusters.find(({ region, isGlobal }) => isGlobal && region === member.region)?.links[0];
    if (link === undefined) throw new RangeError(`${member.region} has no cluster whose subnet a restore could use`);
    const number = restoredEndpoints.length + 1;
    const address = link.address.replace(/\d+$/, (last) => String(Number(last) + number));
    restoredEndpoints.push({ name: endpoint.toLowerCase(), address });
    await connect(member, `restored${number}.${member.region}`, [
      { ...link, address, macAddress: macAddressOf(address) },
    ]);
  };
  const onDeleted = async (member: Member) => {
    const host = hosts.get(member);
    deleted = [...deleted, member.arn];
    hosts.delete(member);
    await host?.proxy.stop();
    if (host !== undefined) await network.removeHost(host.name);
  };
  const backups = backupOperations({ moto: emulator.moto, database, restored, onRestored, onDeleted });
  return {
    database,
    syncClusters: regional.members,
    restoredEndpoints,
    operations: {
      ...rdsOperations(database, onError),
      ...backups,
      'rds:RestoreDBClusterToPointInTime': (call, caller) => {
        if ('SourceDbClusterResourceId' in call.parameters) return backups[`rds:${call.operation}`]?.(call, caller);
        throw new AwsApiError('InvalidRestoreFault', 'a rehearsal keeps no history of a running cluster');
      },
    },
    follow: () =>
      enqueue(async () => {
        const clusters = readAuroraClusters(emulator.registry);
        deleted = deleted.filter((arn) => clusters.some((cluster) => cluster.arn === arn));
        for (const cluster of clusters) await start(cluster);
      }),
    close: async () => {
      for (const { proxy } of hosts.values()) await proxy.stop();
      for (const owner of [database, regional, restored]) await owner.close();
    },
  };
}

/** The name of a cluster's network namespace. */
export function auroraHost({ region, isGlobal }: DeclaredCluster): string {
  return `${isGlobal ? 'mysql' : 'syncdb'}.${region}`;
}

/** HAProxy listens in the cluster's namespace, and connects to the server in this process's namespace. */
async function startProxy(namespace: string, port: number): Promise<Haproxy> {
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
