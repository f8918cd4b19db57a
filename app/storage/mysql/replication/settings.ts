/** The settings for a MySQL store with replicas. `role` is the service's prefix in setting names. */

import * as z from 'zod';
import type { ReportIssue } from '../../../platform/settings/config.ts';
import { withRolePrefix } from '../../../platform/settings/service-settings.ts';
import { flag, hostname, httpUrl, integerFrom } from '../../../platform/settings/setting-types.ts';
import { mysqlUrl } from '../login.ts';

/** Aurora's limit for the instances of a cluster. */
const REPLICAS_MAX = 16;
const replicaUrls = z
  .string()
  .transform((value): readonly string[] => value.split(',').map((url) => url.trim()))
  .refine((urls) => urls.length <= REPLICAS_MAX && urls.every((url) => mysqlUrl.safeParse(url).success), {
    error: `1 to ${REPLICAS_MAX} URLs of the form mysql://HOST[:PORT]/DATABASE, with commas between them`,
  });

export const mysqlReplicated = flag
  .default(false)
  .describe('whether any service reads from a MySQL replica; enable it on the dbwriters first');

const REPLICA_SETTINGS = {
  MYSQL_REPLICATED: mysqlReplicated,
  MYSQL_REPLICA_WAIT_MS: integerFrom(100, 30_000)
    .default(1000)
    .describe('how long a write may take to reach the replica; beyond it, the replica counts as behind'),
  MYSQL_REPLICA_URLS: replicaUrls
    .optional()
    .describe('if MYSQL_URL balances over several servers: the URL of each, so that a write waits for all of them'),
  REMOTE_DBWRITER_URL: httpUrl
    .optional()
    .describe("URL of the other region's dbwriters, with a replicated MySQL store"),
  REMOTE_DBWRITER_HOST: hostname
    .optional()
    .describe("the host to connect to for REMOTE_DBWRITER_URL, if the URL's host resolves to the local dbwriters"),
} as const;

/** Returns the settings of a role that reads from a replica. Its schema's check must call `checkReplication`. */
export function replicaSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, REPLICA_SETTINGS);
}

export function checkReplication(role: string, settings: Readonly<Record<string, unknown>>, report: ReportIssue): void {
  const replicated = `${role}_MYSQL_REPLICATED`;
  const remoteUrl = `${role}_REMOTE_DBWRITER_URL`;
  if (settings[replicated] && settings[`${role}_STORE`] !== 'mysql')
    report(replicated, 'false unless the store is mysql');
  for (const name of [remoteUrl, `${role}_MYSQL_REPLICA_URLS`])
    if (!settings[replicated] && settings[name] !== undefined) report(name, `unset unless ${replicated} is true`);
  if (settings[remoteUrl] === undefined && settings[`${role}_REMOTE_DBWRITER_HOST`] !== undefined)
    report(`${role}_REMOTE_DBWRITER_HOST`, `unset unless ${remoteUrl} is set`);
}
