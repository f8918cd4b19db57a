/** Configuration schema of the storage service. */

import * as z from 'zod';
import { PASSWORD_HISTORY_DAYS_MAX } from '../../domain/password-history/api.ts';
import { createIssueReporter, type Environment, readConfig } from '../../platform/settings/config.ts';
import { checkTlsFiles, serviceSettings } from '../../platform/settings/service-settings.ts';
import { absolutePath, httpUrl, integerFrom, secretReference } from '../../platform/settings/setting-types.ts';
import { mysqlUrl } from '../../storage/mysql/login.ts';
import { INTERNAL_LIMITS, MIB } from './limits.ts';

export const SYNCSTORAGE_SETTINGS = z
  .strictObject({
    ...serviceSettings('SYNCSTORAGE'),
    SYNCSTORAGE_PUBLIC_URL: httpUrl.describe(
      'storage node URL as it appears in tokens; clients sign its host, port and path',
    ),
    SYNCSTORAGE_OTHER_NODE_URL: httpUrl
      .optional()
      .describe(
        'public URL of another node whose host name fails over to this one; requests under that name get 503, or 401 if the user has moved here',
      ),
    SYNCSTORAGE_SQLITE_FILE: absolutePath.optional().describe("SQLite database with all users' records"),
    SYNCSTORAGE_MYSQL_URL: mysqlUrl
      .optional()
      .describe('mysql://HOST:PORT/DATABASE of the writer endpoint, to store the records in MySQL instead'),
    SYNCSTORAGE_MYSQL_ROLE_SECRET: secretReference
      .optional()
      .describe("secret with the service's MySQL username, password and authorityPem (CA certificate)"),
    SYNCSTORAGE_MYSQL_CONNECTIONS_MAX: integerFrom(1, 256)
      .default(10)
      .describe('maximum MySQL connections per process'),
    SYNCSTORAGE_MYSQL_REQUEST_MS_MAX: integerFrom(100, 60_000)
      .default(10_000)
      .describe('MySQL statement timeout; it must allow the commit of a 250 MiB batch'),
    SYNCSTORAGE_SIGNING_SECRET: secretReference.describe(
      "secrets that token servers share with storage nodes; only this node's are used",
    ),
    SYNCSTORAGE_URL: httpUrl
      .optional()
      .describe('URL that dbwriters call, whose host and port they sign; if unset, the internal API is disabled'),
    SYNCSTORAGE_DBWRITER_SECRET: secretReference.optional().describe('secret shared with the dbwriters'),
    SYNCSTORAGE_CONNECTIONS_MAX: integerFrom(INTERNAL_LIMITS.connections, 16_384)
      .default(INTERNAL_LIMITS.connections)
      .describe('open connections, beyond which idle ones are closed; a load balancer may then respond with 502'),
    SYNCSTORAGE_BUFFER_MIB: integerFrom(INTERNAL_LIMITS.bytes / MIB, 1024)
      .default(INTERNAL_LIMITS.bytes / MIB)
      .describe('total size of the request and response bodies in memory'),
    SYNCSTORAGE_GC_GROWTH_MIB: integerFrom(16, 1024)
      .default(16)
      .describe('growth of the heap and buffers that triggers a garbage collection; more saves CPU time'),
    SYNCSTORAGE_QUOTA_MIB: integerFrom(1, 1_000_000)
      .optional()
      .describe(
        'quota per user, counting each record as its payload plus 200 bytes. By default 1,000 on MySQL, and unlimited on SQLite, because no client shows quota errors to the user',
      ),
    SYNCSTORAGE_PASSWORD_HISTORY_DAYS: integerFrom(0, PASSWORD_HISTORY_DAYS_MAX)
      .optional()
      .describe(
        "days for which a box keeps the password history; 0 erases everyone's. If unset, nothing is recorded, and existing versions still expire",
      ),
  })
  .check((payload) => {
    const { value } = payload;
    const report = createIssueReporter(payload);
    checkTlsFiles('SYNCSTORAGE', value, report);
    if ((value.SYNCSTORAGE_SQLITE_FILE === undefined) === (value.SYNCSTORAGE_MYSQL_URL === undefined))
      report('SYNCSTORAGE_SQLITE_FILE', 'exactly one of this and SYNCSTORAGE_MYSQL_URL');
    if ((value.SYNCSTORAGE_MYSQL_URL === undefined) !== (value.SYNCSTORAGE_MYSQL_ROLE_SECRET === undefined))
      report('SYNCSTORAGE_MYSQL_ROLE_SECRET', 'must be set together with SYNCSTORAGE_MYSQL_URL');
    if ((value.SYNCSTORAGE_URL === undefined) !== (value.SYNCSTORAGE_DBWRITER_SECRET === undefined))
      report('SYNCSTORAGE_URL', 'must be set together with SYNCSTORAGE_DBWRITER_SECRET');
    if (value.SYNCSTORAGE_PASSWORD_HISTORY_DAYS !== undefined && value.SYNCSTORAGE_MYSQL_URL !== undefined)
      report(
        'SYNCSTORAGE_PASSWORD_HISTORY_DAYS',
        'unset with SYNCSTORAGE_MYSQL_URL, because the password history needs SQLite',
      );
    const otherNode = URL.parse(value.SYNCSTORAGE_OTHER_NODE_URL ?? '');
    if (otherNode === null) return;
    for (const name of ['SYNCSTORAGE_PUBLIC_URL', 'SYNCSTORAGE_URL'] as const) {
      if (hostNameOf(otherNode.host) === hostNameOf(URL.parse(value[name] ?? '')?.host ?? ''))
        report('SYNCSTORAGE_OTHER_NODE_URL', `a URL with another host name than ${name}`);
    }
    // Routes exist only below this node's path.
    const publicUrl = URL.parse(value.SYNCSTORAGE_PUBLIC_URL);
    if (publicUrl !== null && otherNode.pathname !== publicUrl.pathname)
      report('SYNCSTORAGE_OTHER_NODE_URL', 'a URL with the same path as SYNCSTORAGE_PUBLIC_URL');
  });

/** Normalizes `HOST[:PORT]` for comparison. It drops the port, which a load balancer may add or remove. */
export function hostNameOf(host: string): string {
  return host.toLowerCase().replace(/\.?(?::\d*)?$/, '');
}

export type SyncstorageConfig = Readonly<z.infer<typeof SYNCSTORAGE_SETTINGS>>;

/** @throws ConfigError that lists every invalid setting. */
export function readSyncstorageConfig(environment: Environment): SyncstorageConfig {
  return readConfig('SYNCSTORAGE_', SYNCSTORAGE_SETTINGS, environment);
}
