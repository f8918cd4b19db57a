/** Switchover and failover for two self-managed MySQL servers with GTID replication, which a file describes. */

import { resolve } from 'node:path';
import { type RawBuilder, sql } from 'kysely';
import * as z from 'zod';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { regionName } from '../../../app/platform/settings/setting-types.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import { mysqlFileSchema, resolveMysqlFile } from '../../../app/storage/mysql/connection-file.ts';
import { mysqlUrl, parseMysqlUrl } from '../../../app/storage/mysql/login.ts';
import { readReplicationRow } from '../../../app/storage/mysql/replication/position.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { Topology } from './move-writer.ts';

/** Also bounds how long a switchover that fails pauses writes. */
const CATCH_UP_SECONDS = 20;

const serversSchema = z.strictObject({
  /** `replicationUrl` is how the other server reaches this one, if that differs from `url`. */
  regions: z.record(regionName, mysqlFileSchema.extend({ replicationUrl: mysqlUrl.optional() })),
  /** MySQL limits a replication password to 32 characters. `caFile` is a path on both servers. */
  replication: z.strictObject({ username: z.string().min(1), password: z.string().max(32), caFile: z.string().min(1) }),
});

export async function openSelfManaged(file: string, print: (line: string) => void): Promise<Topology> {
  const { regions, replication } = await readJsonSecret(`file:${resolve(file)}`, serversSchema);
  const servers = await Promise.all(
    Object.entries(regions).map(async ([name, fields]) => {
      const { url, login } = await resolveMysqlFile(fields, file);
      return { ...connectAsOperator(url, login), name, replicationUrl: fields.replicationUrl ?? url };
    }),
  );
  if (servers.length !== 2) throw new Error(`regions in ${file}: got ${servers.length}, allowed: exactly 2`);
  const serverOf = (region: string) => {
    const server = servers.find(({ name }) => name === region);
    if (server === undefined) throw new RangeError(`${file} has no region ${region}`);
    return server;
  };
  const catchUp = async (region: string, gtids: string) => {
    print(`Waiting up to ${CATCH_UP_SECONDS} s for ${region} to apply the remaining transactions.`);
    if (await select(serverOf(region), sql`wait_for_executed_gtid_set(${gtids}, ${CATCH_UP_SECONDS})`))
      throw new Error(`${region} has not caught up: check SHOW REPLICA STATUS there, then run this command again`);
  };
  const stopWrites = (region: string) => {
    print(`Making ${region} read-only.`);
    return run(serverOf(region), 'set persist super_read_only = on');
  };
  return {
    regions: Object.keys(regions),
    connection: serverOf,
    switchover: async ({ from, to }) => {
      const source = serverOf(from);
      const target = serverOf(to);
      for (const server of servers)
        if ((await select(server, sql`@@gtid_mode`)) !== 'ON') throw new Error(`${server.name} needs gtid_mode = ON`);
      if ((await select(source, sql`@@server_uuid`)) === (await select(target, sql`@@server_uuid`)))
        throw new Error(`${from} and ${to} are the same server: check the URLs in ${file}`);
      if (!(await select(source, sql`gtid_subset(${await executedGtids(target)}, @@global.gtid_executed)`)))
        throw new Error(`${to} has transactions that ${from} lacks: ${to} must first rejoin as a replica`);
      // Catch up once beforehand, so that a broken replica causes no pause.
      await catchUp(to, await executedGtids(source));
      const wasWritable = !(await select(source, sql`@@read_only`));
      await stopWrites(from);
      await catchUp(to, await executedGtids(source)).catch(async (error: unknown) => {
        if (wasWritable) await makeWriter(source);
        throw error;
      });
      await replicateFrom(source, { url: target.replicationUrl, ...replication });
      await makeWriter(target);
    },
    failover: async ({ from, to, isReachable }) => {
      const target = serverOf(to);
      const isReplica = (await receivedGtids(target)) !== undefined;
      const wasWriter = (await readReplicationRow(target.database)).region === to;
      if (!isReplica && wasWriter && (await select(target, sql`@@read_only`)))
        throw new Error(
          `${to} is a former writer: it must first rejoin as a replica (docs/operations/region-failures.md)`,
        );
      if (isReachable) await stopWrites(from);
      if (isReplica) {
        await run(target, 'stop replica io_thread', 'start replica sql_thread');
        await catchUp(to, (await receivedGtids(target)) ?? '');
      }
      if (isReplica && wasWriter) {
        // The last switchover never reached this server. Correct the row, or its dbwriters would write too early.
        await run(target, 'set global super_read_only = off');
        await sql`update replication set region = ${from}`.execute(target.database);
      }
      await makeWriter(target);
    },
    close: async () => void (await Promise.all(servers.map((server) => server.close()))),
  };
}

/** Makes a server a read-only replica of the server at `url`, whose certificate it verifies. */
export async function replicateFrom(
  server: SqlConnection,
  { url, username, password, caFile }: z.infer<typeof serversSchema>['replication'] & { url: string },
): Promise<void> {
  const { host, port } = parseMysqlUrl(url);
  await run(server, 'set persist super_read_only = on', 'stop replica');
  // By default, MySQL 8.4 gives up after ten attempts. These last for a year.
  await sql`change replication source to source_host = ${host}, source_port = ${port}, source_user = ${username},
    source_password = ${password}, source_auto_position = 1, source_connect_retry = 1, source_retry_count = 31536000,
    source_ssl = 1, source_ssl_ca = ${caFile}, source_ssl_verify_server_cert = 1`.execute(server.database);
  await run(server, 'start replica');
}

export function makeWriter(server: SqlConnection): Promise<void> {
  return run(server, 'stop replica', 'reset replica all', 'set persist super_read_only = off, read_only = off');
}

export async function executedGtids(server: SqlConnection): Promise<string> {
  return String(await select(server, sql`@@global.gtid_executed`));
}

/** @returns undefined if the server is not a replica. */
async function receivedGtids({ database }: SqlConnection): Promise<string | undefined> {
  const { rows } = await sql<Record<string, string>>`show replica status`.execute(database);
  return rows[0]?.['Retrieved_Gtid_Set'];
}

async function select({ database }: SqlConnection, expression: RawBuilder<unknown>): Promise<unknown> {
  return (await sql<{ value: unknown }>`select ${expression} as value`.execute(database)).rows[0]?.value;
}

async function run({ database }: SqlConnection, ...statements: readonly string[]): Promise<void> {
  for (const statement of statements) await sql.raw(statement).execute(database);
}
