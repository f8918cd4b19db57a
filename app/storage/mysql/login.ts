/** The URL of a MySQL database, and the secret with a login for it. */

import * as z from 'zod';
import { text } from '../../platform/config.ts';

const DEFAULT_PORT = 3306;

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
  username: z.string().min(1).max(32),
  password: z.string().min(1).max(256),
  /** The CA certificates that may have issued the server's certificate. @default Node's root certificates */
  authorityPem: z.string().includes('-----BEGIN CERTIFICATE-----').optional(),
  /** The name that the server's certificate must contain. @default the host in the URL */
  serverName: z.string().min(1).max(255).optional(),
  /** The Unix socket to connect to instead of the URL's host and port. */
  socketPath: z.string().startsWith('/').optional(),
});
export type MysqlLogin = z.infer<typeof mysqlLoginSchema>;
