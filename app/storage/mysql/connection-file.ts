/** Reads the file that `--mysql FILE` names, and explains why a connection with its settings failed. */

import { dirname, resolve } from 'node:path';
import { unescape as percentDecode } from 'node:querystring';
import { sql } from 'kysely';
import * as z from 'zod';
import { isLoopback } from '../../platform/http/addresses.ts';
import { readJsonSecret, SecretUnavailable } from '../../platform/settings/secrets.ts';
import type { SqlConnection } from '../sql/dialect/dialect.ts';
import { connectAsOperator } from './connect.ts';
import type { MysqlError } from './errors.ts';
import { fixFor } from './fixes.ts';
import { type MysqlLogin, mysqlLoginSchema, mysqlUrl, parseMysqlUrl, readCa } from './login.ts';
import { MysqlUnsupported } from './server-check.ts';

/** The limit of Linux. */
const SOCKET_PATH_BYTES_MAX = 107;

const { username, password, serverName } = mysqlLoginSchema.shape;
const credentials = z.strictObject({ username, user: username, password }).partial();
export const mysqlFileSchema = credentials.extend({
  url: z.string().trim(),
  authorityPem: z.string().min(1).optional(),
  serverName,
  socketPath: z.string().min(1).optional(),
  reader: credentials.optional(),
});

export interface MysqlFile {
  /** `mysql://HOST[:PORT]/DATABASE`, without a login. */
  readonly url: string;
  readonly login: MysqlLogin;
  /** A login that can only read. */
  readonly reader?: MysqlLogin;
}

/** @throws SecretUnavailable that names the field, but never a password. */
export async function readMysqlFile(path: string): Promise<MysqlFile> {
  // A URL may contain a password, which the error about a missing file would show.
  if (/mysql:\//i.test(path))
    throw new SecretUnavailable('--mysql: got a URL, allowed: a file with {"url": "mysql://..."}');
  return resolveMysqlFile(await readJsonSecret(`file:${resolve(path)}`, mysqlFileSchema), path);
}

/** Separates the login from the URL, and reads the CA file. @param path the file that the fields came from. */
export async function resolveMysqlFile(file: z.infer<typeof mysqlFileSchema>, path: string): Promise<MysqlFile> {
  const fail = (problem: string): never => {
    throw new SecretUnavailable(`${path}: ${problem}`);
  };
  // The login ends at the last @, so that a password may contain characters that should have been percent-encoded.
  const [, urlUser, urlPassword, address = ''] = /^mysql:\/\/(?:([^:]*)(?::(.*))?@)?(.*?)\/?$/i.exec(file.url) ?? [];
  const url = `mysql://${address}`;
  if (address.includes('?'))
    fail(
      'url: got a query, allowed: none. TLS is always on; set its CA in authorityPem, or a Unix socket in socketPath',
    );
  if (!mysqlUrl.safeParse(url).success)
    fail('url: got a value that is not shown, allowed: mysql://[USER:PASSWORD@]HOST[:PORT]/DATABASE');
  const single = (field: string, ...values: (string | undefined)[]) => {
    const [value, other] = new Set(values.filter(Boolean));
    if (other !== undefined) fail(`${field}: is given twice, with different values`);
    return value ?? fail(`${field}: is missing`);
  };
  const transport = {
    ...(file.socketPath && { socketPath: resolve(dirname(path), file.socketPath) }),
    ...(file.authorityPem && { authorityPem: await readCa(file.authorityPem, dirname(path), fail) }),
    ...(file.serverName && { serverName: file.serverName }),
  };
  checkSocket(url, transport.socketPath, fail);
  const login = {
    username: single('username', file.username, file.user, percentDecode(urlUser ?? '')),
    password: single('password', file.password, percentDecode(urlPassword ?? '')),
    ...transport,
  };
  const reader = file.reader && {
    username: single('reader.username', file.reader.username, file.reader.user),
    password: single('reader.password', file.reader.password),
    ...transport,
  };
  return { url, login, ...(reader && { reader }) };
}

function checkSocket(url: string, socketPath: string | undefined, fail: (problem: string) => never): void {
  if (socketPath === undefined) return;
  const { host } = parseMysqlUrl(url);
  if (!isLoopback(host)) fail(`url: got the host ${host}, allowed with socketPath: localhost`);
  const bytes = Buffer.byteLength(socketPath);
  if (bytes > SOCKET_PATH_BYTES_MAX) fail(`socketPath: got ${bytes} bytes, allowed: ${SOCKET_PATH_BYTES_MAX}`);
}

/** The server does not accept connections. A later attempt may succeed. */
export class MysqlUnreachable extends Error {
  override readonly name = 'MysqlUnreachable';
}

/** Like `connectAsOperator`, but logs in at once. @throws MysqlUnsupported or MysqlUnreachable, with the fix. */
export async function logInToMysql({ url, login }: MysqlFile, timeoutMs?: number): Promise<SqlConnection> {
  const connection = connectAsOperator(url, login, timeoutMs);
  try {
    await sql`select 1`.execute(connection.database);
    return connection;
  } catch (cause) {
    await connection.close();
    const problem = `cannot connect to ${url}: ${(cause as Error).message.replace(/\.$/, '')}`;
    const fix = fixFor(cause as MysqlError, { username: login.username, database: parseMysqlUrl(url).database });
    if (fix !== undefined) throw new MysqlUnsupported(`${problem}. ${fix}`, { cause });
    throw new MysqlUnreachable(`${problem}. ${outageAdvice(cause as MysqlError, login)}`, { cause });
  }
}

function outageAdvice({ errno }: MysqlError, { socketPath }: MysqlLogin): string {
  if (errno !== undefined) return 'The server is overloaded or in maintenance; try again later';
  return `Check ${socketPath === undefined ? 'the host and port, the firewall' : 'socketPath'}, and that MySQL runs`;
}
