/** Starts the storage service, which stores Firefox Sync data in SQLite or MySQL. */

import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { listeningPort, tlsFiles } from '../../platform/http/http-server.ts';
import type { Log } from '../../platform/log/log.ts';
import type { HttpService, ServiceContext } from '../../platform/process/lifecycle.ts';
import { readJsonSecret, readPairSecrets } from '../../platform/settings/secrets.ts';
import { explainWriteError } from '../../storage/sqlite/errors.ts';
import { createAuthentication } from './authentication.ts';
import { startCleaning } from './cleaning.ts';
import { readSyncstorageConfig, type SyncstorageConfig } from './config.ts';
import { createFailover } from './failover.ts';
import { createGcTrigger } from './garbage.ts';
import { INTERNAL_LIMITS, MIB, MYSQL_QUOTA_MIB } from './limits.ts';
import { createNodeSecrets, type NodeSecretsReader } from './node-secrets.ts';
import type { RecordStore } from './ports.ts';
import { createStorageServer } from './server.ts';
import { startCheckpoints } from './sqlite/checkpoints.ts';
import { openRecords } from './sqlite/database.ts';
import { createSqliteStore } from './sqlite/store.ts';
import { toSyncTime } from './times.ts';

export async function startSyncstorage({ log, environment }: ServiceContext): Promise<HttpService> {
  const config = readSyncstorageConfig(environment);
  const store = await openStore(config, log);
  const secrets = createNodeSecrets({
    nodes: store.addresses,
    readSecret: () => readJsonSecret(config.SYNCSTORAGE_SIGNING_SECRET, signingSecretSchema),
    now: () => performance.now(),
    log,
  });
  await assertHasSecret(secrets, config).catch((err: unknown) => log.error({ err }, 'cannot authenticate users'));
  const serviceCalls = await readInternalApiSettings(config);
  const otherNodeUrl = config.SYNCSTORAGE_OTHER_NODE_URL;
  const app = createStorageServer({
    log,
    authenticate: createAuthentication({ secrets, now: Date.now }),
    checkSecrets: () => assertHasSecret(secrets, config),
    store,
    collectGarbageIfNeeded: createGcTrigger(config.SYNCSTORAGE_GC_GROWTH_MIB * MIB),
    serviceCalls,
    failover: otherNodeUrl === undefined ? undefined : createFailover({ otherNodeUrl, secrets, now: Date.now, log }),
    connectionsMax: config.SYNCSTORAGE_CONNECTIONS_MAX,
    bufferBytesMax: config.SYNCSTORAGE_BUFFER_MIB * MIB,
    now: Date.now,
    drainMs: config.SYNCSTORAGE_DRAIN_MS,
    tls: tlsFiles(config.SYNCSTORAGE_TLS_CERTIFICATE_FILE, config.SYNCSTORAGE_TLS_PRIVATE_KEY_FILE),
  });
  const cleaning = startCleaning(store.admin, log);
  await app.listen({ host: config.SYNCSTORAGE_LISTEN_HOST, port: config.SYNCSTORAGE_PORT });
  log.info({ port: listeningPort(app) }, 'listening');
  return {
    ports: { http: listeningPort(app) },
    app,
    stop: async () => {
      await app.drainAndClose();
      cleaning.stop();
      await store.admin.close();
    },
  };
}

async function assertHasSecret(secrets: NodeSecretsReader, config: SyncstorageConfig): Promise<void> {
  const { SYNCSTORAGE_SIGNING_SECRET: reference, SYNCSTORAGE_PUBLIC_URL: node } = config;
  const current = await secrets.current().catch((cause: unknown) => {
    throw new Error('the signing secret cannot be read: check SYNCSTORAGE_SIGNING_SECRET', { cause });
  });
  if (current.length === 0 && (await secrets.renewed()).length === 0)
    throw new Error(`${reference} has no secret for ${node}: check SYNCSTORAGE_PUBLIC_URL, or run picl-idp nodes add`);
}

async function openStore(config: SyncstorageConfig, log: Log): Promise<RecordStore> {
  const { SYNCSTORAGE_SQLITE_FILE: file, SYNCSTORAGE_MYSQL_URL: url, SYNCSTORAGE_MYSQL_ROLE_SECRET: secret } = config;
  if (file !== undefined) return openSqliteStore(file, config, log);
  if (url === undefined || secret === undefined)
    throw new RangeError('unreachable: the config schema requires a store');
  // Imported lazily, to save memory on SQLite.
  const { openMysqlRecords } = await import('./mysql/store.ts');
  return openMysqlRecords({
    settings: {
      STORE: 'mysql',
      MYSQL_URL: url,
      MYSQL_ROLE_SECRET: secret,
      MYSQL_CONNECTIONS_MAX: config.SYNCSTORAGE_MYSQL_CONNECTIONS_MAX,
      MYSQL_WAITING_MAX: INTERNAL_LIMITS.requests,
      MYSQL_REQUEST_MS_MAX: config.SYNCSTORAGE_MYSQL_REQUEST_MS_MAX,
    },
    address: config.SYNCSTORAGE_PUBLIC_URL,
    quotaBytes: (config.SYNCSTORAGE_QUOTA_MIB ?? MYSQL_QUOTA_MIB) * MIB,
    log,
  });
}

function openSqliteStore(file: string, config: SyncstorageConfig, log: Log): RecordStore {
  const quotaMib = config.SYNCSTORAGE_QUOTA_MIB;
  try {
    const database = openRecords(file, { finishesCommits: false });
    const store = createSqliteStore(database, {
      address: config.SYNCSTORAGE_PUBLIC_URL,
      quotaBytes: quotaMib === undefined ? undefined : quotaMib * MIB,
      passwordHistoryDays: config.SYNCSTORAGE_PASSWORD_HISTORY_DAYS,
      now: () => toSyncTime(Date.now()),
      file,
      log,
    });
    const checkpoints = startCheckpoints(database, store.openFiles, log);
    return { ...store, admin: { ...store.admin, close: () => checkpoints.stop().then(store.admin.close) } };
  } catch (error) {
    throw explainWriteError(error, file);
  }
}

async function readInternalApiSettings({
  SYNCSTORAGE_URL: url,
  SYNCSTORAGE_DBWRITER_SECRET: secret,
}: SyncstorageConfig) {
  return url === undefined || secret === undefined ? undefined : { url, secrets: await readPairSecrets(secret) };
}
