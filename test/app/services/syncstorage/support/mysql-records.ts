/** A real MySQL server with the storage service's schema and login, for the tests of one file. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll } from '@jest/globals';
import { query } from '../../../../../app/services/syncstorage/mysql/database.ts';
import { setUpRecordsDatabase } from '../../../../../app/services/syncstorage/mysql/schema.ts';
import { useMysql } from '../../../../support/mysql.ts';

export function useMysqlRecords() {
  const server = useMysql({ migrate: false });
  const secretFile = () => join(server().folder, 'syncstorage.json');
  const login = () => ({ ...server().logins.dbwriter, username: 'syncstorage' });
  const setUp = () => setUpRecordsDatabase(server().operator.database, login());
  beforeAll(async () => {
    await writeFile(secretFile(), JSON.stringify(login()), { mode: 0o600 });
    await setUp();
  });
  return {
    server,
    setUp,
    /** Has a deadline that a loaded host does not miss. */
    settings: () => ({
      ...server().settings('operator'),
      MYSQL_ROLE_SECRET: `file:${secretFile()}`,
      MYSQL_REQUEST_MS_MAX: 60_000,
    }),
    sql: (statement: string) => query<Record<string, unknown>>(server().operator.database, statement),
  };
}
