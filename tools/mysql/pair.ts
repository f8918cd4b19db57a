/** A disposable MySQL primary and GTID replica, in two regions that a simulated link connects. */

import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sql } from 'kysely';
import { replicateFrom } from '../../cli/mysql/region/self-managed.ts';
import type { Link } from './link.ts';
import { type MysqlServer, startMysqlServer } from './server.ts';

export const REGIONS = ['us-east-1', 'us-west-2'] as const;
const TIMEOUT_MS = 600_000;

export interface MysqlPair {
  /** The file for `picl-idp region --servers`. */
  readonly file: string;
  server(region: string): MysqlServer;
  /** The current role of each region. */
  roles(): { readonly writer: string; readonly replica: string };
  query(region: string, statement: string): Promise<readonly Record<string, unknown>[]>;
  /** Runs `picl-idp region VERB REGION --json`, without a prompt. @returns its output. */
  moveWriter(verb: 'switchover' | 'promote', region: string): Promise<Record<string, unknown>>;
  /** Waits until the replica has all that the writer has committed so far. */
  catchUp(): Promise<void>;
  /** Starts the replica's server anew. With `erase`, it loses its data and replays the writer's binary log. */
  restartReplica(options: { erase: boolean }): Promise<void>;
  stop(): Promise<void>;
}

export async function startMysqlPair(link: Link, options: { parent?: string } = {}): Promise<MysqlPair> {
  const variables = { log_bin: 'binlog', relay_log: 'relay', gtid_mode: 'ON', enforce_gtid_consistency: 'ON' };
  const first = await startMysqlServer({ ...options, variables: { ...variables, server_id: 1 } });
  const second = await startMysqlServer({
    ...options,
    variables: { ...variables, server_id: 2 },
    credentials: first,
    migrate: false,
  });
  const server = (region: string) => (region === REGIONS[0] ? first : second);
  const login = first.logins.operator;
  const replication = { username: login.username, password: login.password, caFile: join(first.folder, 'pair-ca.pem') };
  const regions: Record<string, { url: string; replicationUrl: string }> = {};
  for (const region of REGIONS) {
    const { url, port } = server(region);
    regions[region] = { ...login, url, replicationUrl: url.replace(`:${port}`, `:${await link.forward(port)}`) };
  }
  const file = join(first.folder, 'servers.json');
  await writeFile(replication.caFile, first.ca.certificatePem);
  await writeFile(file, JSON.stringify({ regions, replication }), { mode: 0o600 });
  let [writer, replica]: readonly [string, string] = REGIONS;
  let serverId = 2;

  const query: MysqlPair['query'] = async (region, statement) =>
    (await sql.raw<Record<string, unknown>>(statement).execute(server(region).operator.database)).rows;
  const catchUp = async () => {
    const [{ gtids } = {}] = await query(writer, 'select @@global.gtid_executed as gtids');
    const deadline = Date.now() + TIMEOUT_MS;
    while ((await query(replica, `select 1 where wait_for_executed_gtid_set('${gtids}', 1)`)).length > 0) {
      const [status = {}] = await query(replica, 'show replica status');
      if (Date.now() > deadline || [status['Replica_IO_Running'], status['Replica_SQL_Running']].includes('No'))
        throw new Error(`${replica} does not catch up: ${status['Last_IO_Error']} ${status['Last_SQL_Error']}`);
    }
  };
  const follow = async () => {
    await replicateFrom(server(replica).operator, { ...replication, url: regions[writer]?.replicationUrl ?? '' });
    await catchUp();
  };
  await follow();
  return {
    file,
    server,
    query,
    catchUp,
    roles: () => ({ writer, replica }),
    moveWriter: async (verb, region) => {
      const command = ['region', verb, region, '--servers', file, '--json', ...(verb === 'promote' ? ['--yes'] : [])];
      const { stdout } = await promisify(execFile)(process.execPath, ['cli/picl-idp.ts', ...command], {
        timeout: TIMEOUT_MS,
      });
      if (region === replica) [writer, replica] = [replica, writer];
      return JSON.parse(stdout);
    },
    restartReplica: async ({ erase }) => {
      await server(replica).kill();
      if (erase) await rm(join(server(replica).folder, 'data'), { recursive: true });
      await server(replica).start();
      // A replica skips the events that carry its own server id, including those that it wrote before it was erased.
      serverId += 1;
      await query(replica, `set global server_id = ${serverId}`);
      await follow();
    },
    stop: async () => void (await Promise.all([first.stop(), second.stop()])),
  };
}
