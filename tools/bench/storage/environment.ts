/** Starts the Sync storage service with a seeded database for a benchmark. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { secretsOf } from '../../../app/domain/assignments/node-secrets.ts';
import { signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import type { MysqlSettings } from '../../../app/storage/mysql/connect.ts';
import { fillRecords } from '../../loadtest/fill-records.ts';
import { type NodeRuntime, readNodeRuntime } from '../../rigs/unit-file.ts';
import { LOOP_DELAY_MODULE } from '../read-loop-delay.ts';
import { createDataFolder, type Services, startServices } from '../services.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { uploadUsers } from './fill-records.ts';

export interface StorageUnderTest extends StorageEndpoint {
  /** Path of the SQLite database. */
  readonly file: string;
  readonly services: Services;
  /** The secret that signs tokens. */
  readonly secret: string;
}

interface StorageOptions {
  readonly users: number;
  readonly recordsEach: number;
  /** Adds further records to the file before the service starts. */
  readonly fill?: (file: string) => void;
  /** Whether the service reports its event loop delay, which costs it about 20 MB and a timer every millisecond. @default false */
  readonly reportsDelay?: boolean;
  /** Further settings of the service. */
  readonly settings?: Readonly<Record<string, string>>;
  /** An empty database from `createDatabase`. @default SQLite */
  readonly mysql?: MysqlSettings | undefined;
  /** @default on MySQL, that of the systemd unit; on SQLite, that of `npm start` */
  readonly runtime?: NodeRuntime | undefined;
}

/** Starts a storage service with seeded users, numbered from 1. */
export async function startStorage(
  bench: Workbench,
  { users, recordsEach, fill, reportsDelay = false, settings, mysql, runtime }: StorageOptions,
): Promise<StorageUnderTest> {
  const folder = await mkdtemp(join(bench.folder, 'storage-'));
  await createDataFolder(folder);
  const file = join(folder, 'records.sqlite');
  if (mysql === undefined) await fillRecords(file, { users, recordsEach });
  fill?.(file);
  const services = await startServices(bench, {
    roles: ['syncstorage'],
    folder,
    runtime: runtime ?? (mysql && readNodeRuntime('syncstorage')),
    changes: { ...(mysql && serviceSettings(mysql)), ...settings },
    ...(reportsDelay ? { preload: LOOP_DELAY_MODULE } : {}),
  });
  const url = services.url('syncstorage');
  const { nodeSecrets } = await readJsonSecret(services.secrets.tokenSigning, signingSecretSchema);
  const [secret = ''] = secretsOf(nodeSecrets, url);
  const endpoint = createEndpoint(url, secret);
  if (mysql !== undefined) await uploadUsers(endpoint, { users, recordsEach });
  return { ...endpoint, file, services, secret };
}

function serviceSettings({ MYSQL_URL, MYSQL_ROLE_SECRET }: MysqlSettings) {
  return {
    SYNCSTORAGE_SQLITE_FILE: undefined,
    SYNCSTORAGE_PASSWORD_HISTORY_DAYS: undefined,
    SYNCSTORAGE_MYSQL_URL: MYSQL_URL,
    SYNCSTORAGE_MYSQL_ROLE_SECRET: MYSQL_ROLE_SECRET,
  };
}
