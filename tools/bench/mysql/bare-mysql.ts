/** A baseline worker for the MySQL benchmarks. It executes statements with plain mysql2 and reports their rate. */

import { createPool, type Pool } from 'mysql2/promise';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import type { MysqlSettings } from '../../../app/storage/mysql/connect.ts';
import { mysqlLoginSchema, parseMysqlUrl } from '../../../app/storage/mysql/login.ts';
import { serveReplays } from '../store/replay.ts';

export interface SqlStatement {
  /** `execute` uses a prepared statement. */
  readonly method: 'query' | 'execute';
  readonly text: string;
  readonly parameters: readonly unknown[];
}

serveReplays(connect, async (pool: Pool, sequence: readonly SqlStatement[]) => {
  const connection = await pool.getConnection();
  for (const { method, text, parameters } of sequence) {
    const values = parameters as string[];
    await (method === 'query' ? connection.query(text, values) : connection.execute(text, values));
  }
  connection.release();
});

async function connect(settings: MysqlSettings): Promise<Pool> {
  const { username, password, authorityPem } = await readJsonSecret(settings.MYSQL_ROLE_SECRET, mysqlLoginSchema);
  return createPool({
    ...parseMysqlUrl(settings.MYSQL_URL),
    user: username,
    password,
    ssl: { ca: authorityPem },
    connectionLimit: settings.MYSQL_CONNECTIONS_MAX,
    trace: false,
  });
}
