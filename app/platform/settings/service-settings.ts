/** The settings that several services share. A service prefixes their names with its role, as in `DBWRITER_PORT`. */

import type * as z from 'zod';
import type { ReportIssue } from './config.ts';
import { absolutePath, hostname, integerFrom, oneOf, port } from './setting-types.ts';

export const logLevel = oneOf('debug', 'info', 'warn', 'error').default('info').describe('lowest level that is logged');

/** The mode in which a service runs. */
export const serviceMode = oneOf('development', 'evaluation', 'production')
  .default('production')
  .describe(
    'development enables test-only features, so it must be set explicitly; evaluation is like production, but allows http URLs',
  );

/** Listener, logging and shutdown settings common to all services. */
const COMMON_SERVICE_SETTINGS = {
  LISTEN_HOST: hostname
    .default('127.0.0.1')
    .describe('listen address; loopback by default, so remote access must be enabled explicitly'),
  PORT: port.describe('TCP port that the load balancer forwards to; 0 picks a free one'),
  TLS_CERTIFICATE_FILE: absolutePath
    .optional()
    .describe('PEM certificate for serving HTTPS; if unset, the service serves HTTP'),
  TLS_PRIVATE_KEY_FILE: absolutePath.optional().describe('PEM private key of that certificate'),
  LOG_LEVEL: logLevel,
  DRAIN_MS: integerFrom(0, 20_000)
    .default(2000)
    .describe('how long to drain connections before shutdown, so that the load balancer can react'),
} as const;

/** Returns the common settings to spread into a service's schema. The schema must also call `checkTlsFiles`. */
export function serviceSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, COMMON_SERVICE_SETTINGS);
}

/** Checks that the TLS certificate and private key are either both set or both unset. */
export function checkTlsFiles(role: string, settings: Readonly<Record<string, unknown>>, report: ReportIssue): void {
  const certificate = `${role}_TLS_CERTIFICATE_FILE`;
  const key = `${role}_TLS_PRIVATE_KEY_FILE`;
  const hasCertificate = settings[certificate] !== undefined;
  const hasKey = settings[key] !== undefined;
  if (hasCertificate !== hasKey) report(certificate, `must be set together with ${key}`);
}

/** Settings for a service that calls other internal services. */
const INTERNAL_CALL_SETTINGS = {
  AUTHORITY_FILE: absolutePath
    .optional()
    .describe('PEM file of the CA of the internal load balancers, if it is not a public CA'),
  CALLS_MAX: integerFrom(1, 10_000)
    .default(256)
    .describe('maximum in-flight calls per process to each service; further requests get 503'),
  CALL_MS_MAX: integerFrom(100, 30_000)
    .default(2500)
    .describe(
      "call timeout; keep it above the dbwriter's 2 s Cassandra timeout, so that the dbwriter's response still arrives",
    ),
} as const;

/** Returns the settings for internal calls, to spread into a service's schema. */
export function callSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, INTERNAL_CALL_SETTINGS);
}

/** Renames each setting from `NAME` to `ROLE_NAME`, in the result's type too. */
export function withRolePrefix<Role extends string, Settings extends z.core.$ZodShape>(role: Role, settings: Settings) {
  const entries = Object.entries(settings).map(([name, setting]) => [`${role}_${name}`, setting]);
  return Object.fromEntries(entries) as { [Name in keyof Settings & string as `${Role}_${Name}`]: Settings[Name] };
}
