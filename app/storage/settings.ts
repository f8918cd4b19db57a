/**
 * The settings that select and configure a service's store. `role` is the service's prefix in setting names, such as
 * `WEBHEAD`.
 */

import * as z from 'zod';
import { DAY_MS } from '../platform/durations.ts';
import type { ReportIssue } from '../platform/settings/config.ts';
import { withRolePrefix } from '../platform/settings/service-settings.ts';
import {
  absolutePath,
  fixedPort,
  integerFrom,
  ipv4List,
  regionName,
  secretReference,
} from '../platform/settings/setting-types.ts';
import { mysqlUrl } from './mysql/login.ts';

const CONTACT_POINTS_MAX = 12;

export const MYSQL_DEFAULTS = {
  MYSQL_CONNECTIONS_MAX: 10,
  MYSQL_WAITING_MAX: 1024,
  MYSQL_REQUEST_MS_MAX: 2000,
} as const;

/** Webheads reject idle sessions and dbwriters delete them, so both roles share this setting and its default. */
export const sessionIdleMs = integerFrom(1000, 366 * DAY_MS)
  .default(28 * DAY_MS)
  .describe('idle timeout of sessions without a device; must be the same for webheads and dbwriters');

/** Limits on the reads that confirm a missing row, in all Cassandra regions or at the MySQL writer. */
export const CONFIRMATION_SETTINGS = {
  CONFIRMATIONS_MAX: integerFrom(1, 8192)
    .default(128)
    .describe(
      'maximum cross-region confirmation reads in flight per process; beyond it, requests that need one get 503',
    ),
  CONFIRMATIONS_PER_ADDRESS_MAX: integerFrom(1, 10_000)
    .default(120)
    .describe(
      'maximum confirmation reads per minute, client address and process; beyond it, requests that need one get 503',
    ),
} as const;

/** The supported stores and their settings. */
const STORES = {
  sqlite: {
    SQLITE_FILE: absolutePath.describe('path of the SQLite database'),
  },
  cassandra: {
    CASSANDRA_CONTACT_POINTS: ipv4List(CONTACT_POINTS_MAX).describe(
      "addresses of the region's Cassandra nodes, not of a load balancer",
    ),
    CASSANDRA_PORT: fixedPort.describe('Cassandra port for CQL over TLS'),
    CASSANDRA_DATA_CENTRE: regionName.describe('the local Cassandra data center, which is named after the region'),
    CASSANDRA_ROLE_SECRET: secretReference.describe(
      "secret with this role's Cassandra username, password and authorityPem (CA certificate)",
    ),
    CASSANDRA_REQUESTS_MAX: integerFrom(1, 32_768)
      .default(1024)
      .describe('maximum Cassandra requests in flight per process; beyond it, clients get 503'),
    ...withRolePrefix('CASSANDRA', CONFIRMATION_SETTINGS),
    CASSANDRA_REQUEST_MS_MAX: integerFrom(100, 10_000)
      .default(2000)
      .describe('Cassandra request timeout; keep it below the timeout for calls to a dbwriter'),
  },
  mysql: {
    MYSQL_URL: mysqlUrl.describe(
      "mysql://HOST:PORT/DATABASE of this region's writer endpoint for dbwriters, and of its reader endpoint for other roles",
    ),
    MYSQL_ROLE_SECRET: secretReference.describe(
      "secret with this role's MySQL username, password and authorityPem (CA certificate)",
    ),
    MYSQL_CONNECTIONS_MAX: integerFrom(1, 256)
      .default(MYSQL_DEFAULTS.MYSQL_CONNECTIONS_MAX)
      .describe('maximum MySQL connections per process'),
    MYSQL_WAITING_MAX: integerFrom(1, 32_768)
      .default(MYSQL_DEFAULTS.MYSQL_WAITING_MAX)
      .describe('maximum requests per process that wait for a MySQL connection; beyond it, clients get 503'),
    MYSQL_REQUEST_MS_MAX: integerFrom(100, 60_000)
      .default(MYSQL_DEFAULTS.MYSQL_REQUEST_MS_MAX)
      .describe('MySQL statement timeout; keep it below the timeout for calls to a dbwriter'),
  },
} as const;

type Stores = typeof STORES;
type StoreKind = keyof Stores;
type AllStoreSettings = Stores['sqlite'] & Stores['cassandra'] & Stores['mysql'];

/** A role's store settings, without the role prefix. */
export type StoreSettings = {
  readonly [Kind in StoreKind]: { readonly STORE: Kind } & {
    readonly [Name in keyof Stores[Kind]]: z.output<Stores[Kind][Name]>;
  };
}[StoreKind];

const storeKind = z.enum(['sqlite', 'cassandra', 'mysql'], { error: 'sqlite, cassandra or mysql' });

/** Returns the store settings to spread into a role's schema. The schema's check must call `checkStore`. */
export function storeSettings<Role extends string>(role: Role) {
  const fields = Object.values(STORES).flatMap((settings) => Object.entries<z.ZodType>(settings));
  return withRolePrefix(role, {
    STORE: storeKind.describe('which store holds the accounts'),
    ...(Object.fromEntries(fields.map(([name, setting]) => [name, setting.optional()])) as {
      [Name in keyof AllStoreSettings]: z.ZodOptional<AllStoreSettings[Name]>;
    }),
  });
}

/**
 * Checks that the selected store has all its settings, and that the settings of other stores are unset or at their
 * defaults.
 */
export function checkStore(role: string, settings: Readonly<Record<string, unknown>>, reportIssue: ReportIssue): void {
  const selectedKind = settings[`${role}_STORE`];
  for (const [kind, fields] of Object.entries(STORES)) {
    for (const [field, setting] of Object.entries<z.ZodType>(fields)) {
      const name = `${role}_${field}`;
      const defaultValue = setting instanceof z.ZodDefault ? setting.def.defaultValue : undefined;
      if (kind === selectedKind && settings[name] === undefined) reportIssue(name, `is needed by the store ${kind}`);
      if (kind !== selectedKind && settings[name] !== defaultValue)
        reportIssue(name, `none with the store ${selectedKind}`);
    }
  }
}

/** Extracts the store settings from role settings that passed `checkStore`. */
export function storeOf<Role extends string>(
  role: Role,
  settings: { readonly [Name in `${Role}_STORE`]: StoreKind },
): StoreSettings {
  const values: Readonly<Record<string, unknown>> = settings;
  const kind: StoreKind = settings[`${role}_STORE`];
  const entries = Object.keys(STORES[kind]).map((field) => [field, values[`${role}_${field}`]]);
  return { STORE: kind, ...Object.fromEntries(entries) } as StoreSettings;
}
