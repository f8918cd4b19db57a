/** Switchover and failover of an environment's Aurora global database. */

import { timeoutOptions } from '../../../app/cli/aws.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { MysqlFile } from '../../../app/storage/mysql/connection-file.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { globalDatabaseName } from '../../../lib/names.ts';
import { servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { openAurora } from '../aurora/access.ts';
import { callRds, readGlobalDatabase, waitForRds } from '../aurora/rds.ts';
import { inspect, type Topology } from './move-writer.ts';

/** RDS takes a few minutes. This stays below the 20 idle minutes after which Session Manager closes a tunnel. */
const MOVE_TIMEOUT_MS = 15 * 60_000;
const STATEMENT_TIMEOUT_MS = 20_000;

/** @param target the region that gets the writer. A failover depends on no AWS API outside it. */
export async function openAuroraTopology(
  environment: Environment,
  target: string,
  print: (line: string) => void,
): Promise<Topology> {
  const regions = servingRegions(environment).map(({ name }) => name);
  if (regions.length < 2) throw new Error(`${environment.name} has one region, so its writer cannot move`);
  if (!regions.includes(target)) throw new Error(`region: got ${target}, allowed: ${regions.join(', ')}`);
  const cleanup = new AsyncDisposableStack();
  const access = await openAurora(environment, cleanup, [target]);
  let state = access.database;
  const refresh = async () => {
    state = (await readGlobalDatabase(environment, target)) ?? state;
  };
  const connections = new Map<string, SqlConnection>();
  const disconnect = async (key: string) => {
    await connections.get(key)?.close();
    connections.delete(key);
  };
  // The writer endpoint of a secondary cluster is inactive, and the reader endpoint of a primary leads to a replica.
  const endpointOf = (region: string) => (state.writerRegion === region ? 'Endpoint' : 'ReaderEndpoint');
  const keyOf = (region: string) => `${region} ${endpointOf(region)}`;
  const tunnels = new Map<string, MysqlFile>();
  const connection = async (region: string) => {
    const key = keyOf(region);
    const tunnel = tunnels.get(key) ?? (await access.reach(region, (await access.cluster(region))[endpointOf(region)]));
    const opened = connections.get(key) ?? connectAsOperator(tunnel.url, tunnel.login, STATEMENT_TIMEOUT_MS);
    tunnels.set(key, tunnel);
    connections.set(key, opened);
    return opened;
  };
  const wait = (what: string, check: () => Promise<string | undefined>) =>
    waitForRds({ what, timeoutMs: MOVE_TIMEOUT_MS, print }, check);

  const moveWriter = async (from: string, mayLoseData: boolean) => {
    await refresh();
    const { writerRegion, moving } = state;
    if (moving?.mayLoseData && !mayLoseData)
      throw new Error(`a failover to ${moving.to} is in progress: complete it with picl-idp region promote`);
    // An interrupted run may have made the request already.
    const isRequested = moving === undefined ? writerRegion === target : moving.to === target;
    if (!isRequested) {
      const request = {
        GlobalClusterIdentifier: globalDatabaseName(environment),
        TargetDbClusterIdentifier: (await access.cluster(target)).DBClusterArn,
      };
      // RDS expects a switchover in the writer's region, and a failover in the region that takes over.
      await (mayLoseData
        ? callRds(target, 'start the failover', (rds) =>
            rds.failoverGlobalCluster({ ...request, AllowDataLoss: true }, timeoutOptions()),
          )
        : callRds(from, 'start the switchover', (rds) => rds.switchoverGlobalCluster(request, timeoutOptions())));
    }
    await wait(`the writer in ${target}`, async () => {
      await refresh();
      if (state.writerRegion !== target) return `the global database is ${state.status}, with its writer in ${from}`;
      // DNS may still have led the last connection to a reader.
      await disconnect(keyOf(target));
      return (await inspect(target, topology)).isWritable ? undefined : 'its endpoint is still read-only';
    });
  };
  const topology: Topology = {
    regions,
    // The old writer's instances restart as readers.
    followTimeoutMs: MOVE_TIMEOUT_MS,
    connection,
    switchover: ({ from }) => moveWriter(from, false),
    failover: ({ from }) => moveWriter(from, true),
    close: async () => {
      await Promise.all([...connections.keys()].map(disconnect));
      await cleanup.disposeAsync();
    },
  };
  return topology;
}
