/** The URL of a MySQL database, and the secret with a login for it. */

import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import * as z from 'zod';
import { describeFileError } from '../../platform/files/file-errors.ts';
import { text } from '../../platform/settings/setting-types.ts';
import { decodeText, loginText } from '../../platform/settings/user-json.ts';

const DEFAULT_PORT = 3306;
const PEM_HEADER = '-----BEGIN CERTIFICATE-----';
/** Services read the CA as part of a secret, which holds 64 KiB. */
const CA_CHARACTERS_MAX = 60_000;

export const mysqlUrl = text('mysql://HOST[:PORT]/DATABASE, without a login or query', (value) => {
  const url = URL.parse(value);
  if (url?.protocol !== 'mysql:' || url.hostname === '') return false;
  return /^\/[\w-]{1,64}$/.test(url.pathname) && url.username + url.password + url.search + url.hash === '';
});

/** Splits a URL that `mysqlUrl` accepts. */
export function parseMysqlUrl(url: string): { host: string; port: number; database: string } {
  const { hostname, port, pathname } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || DEFAULT_PORT), database: pathname.slice(1) };
}

export const mysqlLoginSchema = z.strictObject({
  username: loginText.max(32),
  password: loginText.max(256),
  /** The CAs that may have issued the server's certificate: PEM text, or a file's path. @default Node's root CAs */
  authorityPem: z.string().min(1).optional(),
  /** The name that the server's certificate must contain. @default the host in the URL */
  serverName: z.string().min(1).max(255).optional(),
  /** The Unix socket to connect to instead of the URL's host and port. */
  socketPath: z.string().startsWith('/').optional(),
});
export type MysqlLogin = z.infer<typeof mysqlLoginSchema>;

/** Returns the PEM text of an `authorityPem` field. @param folder the base of a relative path */
export async function readCa(pemOrPath: string, folder: string, fail: (problem: string) => never): Promise<string> {
  const path = resolve(folder, pemOrPath);
  const pem = pemOrPath.includes('-----BEGIN')
    ? pemOrPath
    : await readFile(path)
        .then(decodeText)
        .catch((error) => fail(`authorityPem: ${path} cannot be read: ${describeFileError(error, path)}`));
  if (!pem.includes(PEM_HEADER)) fail('authorityPem: got no certificate, allowed: PEM text or the path of a PEM file');
  if (pem.length > CA_CHARACTERS_MAX)
    fail(`authorityPem: got ${pem.length} characters, allowed: ${CA_CHARACTERS_MAX}. On RDS, use your region's bundle`);
  return pem;
}
