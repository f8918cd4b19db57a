/** Switchover and failover of an environment's Aurora global database. */

import { sql } from 'kysely';
import { explain } from '../../../app/platform/text/explain.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { MysqlFile } from '../../../app/storage/mysql/connection-file.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { markDetachedWriter, REBUILD_ADVICE } from '../../aws/detached-aurora.ts';
import { waitForRds } from '../../aws/rds.ts';
import { openAurora } from '../aurora/access.ts';
import { createRdsMoves, MOVE_TIMEOUT_MS } from './aurora-moves.ts';
import { inspect, type Topology } from './move-writer.ts';

const STATEMENT_TIMEOUT_MS = 20_000;

interface AuroraOptions {
  readonly verb: 'switchover' | 'promote';
  /** Whether a promotion removes the target from the global database, instead of asking RDS for a failover. */
  readonly detach: boolean;
  readonly print: (line: string) => void;
}

/** @param target the region that gets the writer. A failover depends on no AWS API outside it. */
export async function openAuroraTopology(
  environment: Environment,
  target: string,
  { verb, detach, print }: AuroraOptions,
): Promise<Topology> {
  const regions = servingRegions(environment).map(({ name }) => name);
  if (regions.length < 2) throw new Error(`${environment.name} has one region, so its writer cannot move`);
  if (!regions.includes(target)) throw new Error(`region: got ${target}, allowed: ${regions.join(', ')}`);
  const cleanup = new AsyncDisposableStack();
  const access = await openAurora(environment, cleanup, [target]);
  const rds = createRdsMoves(access, target, print);
  const isMember = (region: string) => rds.state().regions.includes(region);
  if (!isMember(target) && verb === 'switchover')
    throw new Error(`the cluster in ${target} is not part of the global database: ${REBUILD_ADVICE}`);
  if (!isMember(target) && !detach && access.database.writerRegion !== target)
    throw new Error(
      `the cluster in ${target} is not part of the global database: to make it the writer anyway, run npx picl-idp region promote --detach`,
    );
  if (detach && access.database.writerRegion !== target)
    print(
      `${target} will be a standalone cluster. The other region then gets no writes until you rebuild its cluster.`,
    );
  const connections = new Map<string, SqlConnection>();
  const disconnect = async (key: string) => {
    await connections.get(key)?.close();
    connections.delete(key);
  };
  // The writer endpoint of a secondary cluster is inactive, and the reader endpoint of a primary leads to a replica.
  const endpointOf = (region: string) =>
    regions.every(isMember) && rds.state().writerRegion !== region ? 'ReaderEndpoint' : 'Endpoint';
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
  const waitUntilWritable = () =>
    waitForRds({ what: `the writer in ${target}`, timeoutMs: MOVE_TIMEOUT_MS, print }, async () => {
      // DNS may still have led the last connection to a reader.
      await disconnect(keyOf(target));
      return (await inspect(target, topology)).isWritable ? undefined : 'its endpoint is still read-only';
    });
  /** RDS leaves the old writer writable after a detach. Its dbwriters go on standby if the row names another region. */
  const closeWrites = async (region: string) => {
    await sql`update replication set region = ${target}`.execute((await connection(region)).database);
    print(`The dbwriters in ${region} are on standby.`);
  };
  const failover: Topology['failover'] = async ({ from, isReachable }) => {
    await (detach || !isMember(target) ? rds.detach() : rds.moveWriter(from, true));
    await waitUntilWritable();
    if (isMember(target)) return;
    await markDetachedWriter(target, (await access.cluster(target)).DBClusterArn, rds.state());
    if (isReachable)
      await closeWrites(from).catch((error) => print(`${from} may still accept writes: ${explain(error)}`));
    print(`${from} does not replicate from ${target}: ${REBUILD_ADVICE}.`);
  };
  const requireStandby = async (from: string) => {
    if (isMember(target)) return;
    const old = await inspect(from, topology).catch(() => undefined);
    if (old !== undefined && (!old.isWritable || old.region === target)) return;
    throw new Error(
      `${target} has the writer, but the dbwriters in ${from} could not be put on standby: keep clients away from ${from}, and run this command again`,
    );
  };
  const topology: Topology = {
    regions,
    // The old writer's instances restart as readers.
    followTimeoutMs: MOVE_TIMEOUT_MS,
    connection,
    switchover: ({ from }) => rds.moveWriter(from, false).then(waitUntilWritable),
    failover,
    requireStandby,
    close: async () => {
      await Promise.all([...connections.keys()].map(disconnect));
      await cleanup.disposeAsync();
    },
  };
  return topology;
}
