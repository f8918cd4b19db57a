/** Describes the release in this checkout: its settings and defaults, systemd units and Cassandra migrations. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type * as z from 'zod';
import { BOX_SETTINGS } from '../../app/box/options/config.ts';
import { RING_NODE_SETTINGS } from '../../app/cassandra/node/config.ts';
import { ATTACH_SETTINGS } from '../../app/host/boot/config.ts';
import { LOG_AGENT_SETTINGS } from '../../app/host/log-agent/config.ts';
import { MAINTENANCE_SETTINGS } from '../../app/host/maintenance/config.ts';
import { MAIL_SINK_SETTINGS } from '../../app/mail/sink/config.ts';
import { PROBE_SETTINGS } from '../../app/probe/config.ts';
import { DBWRITER_SETTINGS } from '../../app/services/dbwriter/config.ts';
import { KEYSIGNER_SETTINGS } from '../../app/services/keysigner/config.ts';
import { LOG_ROUTER_SETTINGS } from '../../app/services/log-router/config.ts';
import { SYNCSTORAGE_SETTINGS } from '../../app/services/syncstorage/config.ts';
import { TOKENSERVER_SETTINGS } from '../../app/services/tokenserver/config.ts';
import { WEBHEAD_SETTINGS } from '../../app/services/webhead/config.ts';
import { MIGRATIONS, migrationTitle } from '../../app/storage/cassandra/migrations/list.ts';
import type { KnownSettings, RecordedRelease } from '../../regions/schema.ts';
import { PACKAGE_ROOT } from './package-root.ts';

/** The settings schema of each program, keyed by the name of its settings file. */
export const SETTINGS_SCHEMAS: Readonly<Record<string, z.ZodObject>> = {
  attach: ATTACH_SETTINGS,
  box: BOX_SETTINGS,
  dbwriter: DBWRITER_SETTINGS,
  keysigner: KEYSIGNER_SETTINGS,
  'log-agent': LOG_AGENT_SETTINGS,
  'log-router': LOG_ROUTER_SETTINGS,
  'mail-sink': MAIL_SINK_SETTINGS,
  maintenance: MAINTENANCE_SETTINGS,
  probe: PROBE_SETTINGS,
  'ring-node': RING_NODE_SETTINGS,
  syncstorage: SYNCSTORAGE_SETTINGS,
  tokenserver: TOKENSERVER_SETTINGS,
  webhead: WEBHEAD_SETTINGS,
};

const SETTINGS: RecordedRelease['settings'] = Object.fromEntries(
  Object.entries(SETTINGS_SCHEMAS).map(([file, schema]) => [file, describeSettings(schema)]),
);

/**
 * Describes this checkout in the format of the files in `regions/releases`, without the `commit` field. The lists are
 * getters, so that importing this module reads no file.
 */
export const RELEASE_OF_SOURCES: RecordedRelease = {
  get units() {
    return readdirSync(join(PACKAGE_ROOT, 'app/host/units'))
      .filter((name) => name.endsWith('.service'))
      .sort();
  },
  migrations: MIGRATIONS.map(migrationTitle),
  settings: SETTINGS,
};

/**
 * Classifies each setting by parsing `undefined` with its schema. A required setting fails to parse, an optional
 * setting stays undefined, and any other setting yields its default.
 */
function describeSettings(schema: z.ZodObject): KnownSettings {
  return Object.fromEntries(
    Object.entries(schema.shape).map(([name, setting]) => {
      const { success, data } = (setting as z.ZodType).safeParse(undefined);
      if (!success) return [name, 'required'];
      return [name, data === undefined ? 'optional' : { default: String(data) }];
    }),
  );
}

/** Returns the default value of each setting that has one. */
export function defaultsOf(schema: KnownSettings = {}): Readonly<Record<string, string>> {
  const defaults: Record<string, string> = {};
  for (const [name, requirement] of Object.entries(schema)) {
    if (typeof requirement === 'object') defaults[name] = requirement.default;
  }
  return defaults;
}
