/** Provides the MySQL logins for the services of a box (the single-host deployment). Only the dbwriter's can write. */

import { join } from 'node:path';
import { sql } from 'kysely';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import { logInToMysql } from '../../storage/mysql/connection-file.ts';
import { ERRNO, hasErrno, type MysqlError } from '../../storage/mysql/errors.ts';
import { fixFor } from '../../storage/mysql/fixes.ts';
import { type MysqlLogin, mysqlLoginSchema, parseMysqlUrl } from '../../storage/mysql/login.ts';
import { ensureRole, generateLogin, MYSQL_ROLES, type MysqlRole } from '../../storage/mysql/roles.ts';
import { MysqlUnsupported } from '../../storage/mysql/server-check.ts';
import type { BoxMysql } from './open.ts';

/** Writes each role's login to `ROLE.json` in the folder. @throws MysqlUnsupported if there is no read-only login */
export async function writeRoleLogins(folder: string, mysql: BoxMysql): Promise<void> {
  const { url, reader } = mysql;
  if (reader !== undefined) await checkReader(url, reader);
  for (const role of MYSQL_ROLES) {
    const file = join(folder, `${role}.json`);
    const given = reader && (role === 'dbwriter' ? mysql.login : reader);
    await writeSecretFile(file, JSON.stringify(given ?? (await createUser(mysql, role, file))), { replace: true });
  }
}

async function createUser({ url, login, connection }: BoxMysql, role: MysqlRole, file: string): Promise<MysqlLogin> {
  const { database } = parseMysqlUrl(url);
  const generated = generateLogin(database, role);
  const previous = await readJsonSecret(`file:${file}`, mysqlLoginSchema).catch(() => undefined);
  const { username, password } = previous?.username === generated.username ? previous : generated;
  await ensureRole(connection.database, role, { username, password }).catch((cause: MysqlError) => {
    if (cause.isReadOnly || fixFor(cause, { username, database }) === undefined) throw cause;
    throw new MysqlUnsupported(
      `webheads and token servers need a read-only MySQL login, and ${login.username} cannot create one (${cause.message}). Run: CREATE USER picl_reader IDENTIFIED BY '...'; GRANT SELECT ON \`${database}\`.* TO picl_reader; then add "reader": {"username": "picl_reader", "password": "..."} to the connection file`,
      { cause },
    );
  });
  return { ...login, username, password };
}

/** Tests the reader's privileges with statements that match no row, because SHOW GRANTS would need a parser. */
async function checkReader(url: string, login: MysqlLogin): Promise<void> {
  const { database, close } = await logInToMysql({ url, login });
  const statements = ['accounts', 'sessions', 'oneTimeTokens', 'devices', 'deviceCommands', 'mails', 'users'].flatMap(
    (table) => [
      `SELECT * FROM ${table}`,
      `DELETE FROM ${table}`,
      `UPDATE ${table} SET uid = uid`,
      `INSERT INTO ${table} SELECT * FROM ${table}`,
    ],
  );
  try {
    for (const statement of statements) {
      const isAllowed = await sql
        .raw(`${statement} WHERE false`)
        .execute(database)
        .then(
          () => true,
          (error: unknown) => (hasErrno(error, ERRNO.tableAccessDenied) ? false : Promise.reject(error)),
        );
      if (isAllowed !== statement.startsWith('SELECT'))
        throw new MysqlUnsupported(
          `reader: ${login.username} ${isAllowed ? 'can' : 'cannot'} run ${statement}, allowed: a user with only GRANT SELECT ON \`${parseMysqlUrl(url).database}\`.*`,
        );
    }
  } finally {
    await close();
  }
}
