/** Starts the Sync storage service with a seeded database for a benchmark, and signs requests for its users. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { secretsOf } from '../../../app/domain/assignments/node-secrets.ts';
import { createTokenSigner } from '../../../app/domain/assignments/service-token.ts';
import { signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import { writeHawkHeader } from '../../../app/platform/hawk/header.ts';
import { hawkMac } from '../../../app/platform/hawk/mac.ts';
import { readJsonSecret } from '../../../app/platform/secrets.ts';
import { setUpRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import { startMysqlServer } from '../../mysql/server.ts';
import type { PresignedRequest } from '../generator.ts';
import { LOOP_DELAY_MODULE } from '../read-loop-delay.ts';
import { createDataFolder, type Services, startServices } from '../services.ts';
import type { Workbench } from '../workbench.ts';
import { fillRecords } from './fill-records.ts';

/** The token lifetime, which is longer than any benchmark. */
const TOKEN_SECONDS = 86_400;
const SALT = 'a1b2c3';
const NONCE = 'j4h3g2';

export interface StorageUnderTest {
  readonly url: string;
  /** Path of the records database. */
  readonly file: string;
  readonly services: Services;
  /** Signs a request. `path` is relative to the user's endpoint. */
  request(
    method: 'GET' | 'POST' | 'DELETE',
    uid: number,
    path: string,
    body?: string,
  ): PresignedRequest & { readonly path: string };
}

interface StorageOptions {
  readonly users: number;
  readonly recordsEach: number;
  /** Adds further records to the file before the service starts. */
  readonly fill?: (file: string) => void;
  /** Whether the service reports its event loop delay, which costs it about 20 MB and a timer every millisecond. @default false */
  readonly reportsDelay?: boolean;
  /** Whether the service uses an empty MySQL database instead of the seeded file. @default false */
  readonly onMysql?: boolean;
}

/** Starts a storage service with seeded users, numbered from 1. */
export async function startStorage(
  bench: Workbench,
  { users, recordsEach, fill, reportsDelay = false, onMysql = false }: StorageOptions,
): Promise<StorageUnderTest> {
  const folder = await mkdtemp(join(bench.folder, 'storage-'));
  await createDataFolder(folder);
  const file = join(folder, 'records.sqlite');
  fillRecords(file, { users, recordsEach });
  fill?.(file);
  const services = await startServices(bench, {
    roles: ['syncstorage'],
    folder,
    changes: onMysql ? await startDatabase(bench) : {},
    ...(reportsDelay ? { preload: LOOP_DELAY_MODULE } : {}),
  });
  const url = services.url('syncstorage');
  const { hostname: host, port } = new URL(url);
  const { nodeSecrets } = await readJsonSecret(services.secrets.tokenSigning, signingSecretSchema);
  const [secret = ''] = secretsOf(nodeSecrets, url);
  const sign = createTokenSigner(secret);
  const ts = Math.floor(Date.now() / 1000);
  return {
    url,
    file,
    services,
    request: (method, uid, path, body) => {
      const token = sign({ node: url, uid, expires: ts + TOKEN_SECONDS, salt: SALT });
      const resource = `/1.5/${uid}${path}`;
      const macInput = { ts, nonce: NONCE, method, resource, host, port };
      const mac = hawkMac(Buffer.from(token.key), macInput);
      const headers = `authorization: ${writeHawkHeader({ id: token.id, ts, nonce: NONCE, mac })}\r\n`;
      return { path: resource, headers, ...(body === undefined ? {} : { body }) };
    },
  };
}

/** @returns the settings that make the service use a new MySQL server */
async function startDatabase(bench: Workbench) {
  const server = await startMysqlServer({ parent: bench.folder, migrate: false });
  bench.addCleanup(server.stop);
  // The server has no accounts, so the dbwriter's login is free.
  await setUpRecordsDatabase(server.operator.database, server.logins.dbwriter);
  return {
    SYNCSTORAGE_SQLITE_FILE: undefined,
    SYNCSTORAGE_MYSQL_URL: server.url,
    SYNCSTORAGE_MYSQL_ROLE_SECRET: server.settings('dbwriter').MYSQL_ROLE_SECRET,
  };
}
