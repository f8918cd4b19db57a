/** Entry point of the storage service, which stores Firefox Sync data in SQLite. */

import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { listeningPort, tlsFiles } from '../../platform/http-server.ts';
import { logListening, runService } from '../../platform/lifecycle.ts';
import type { Log } from '../../platform/log.ts';
import { readJsonSecret, readPairSecrets } from '../../platform/secrets.ts';
import { createAuthentication } from './authentication.ts';
import { startCleaning } from './cleaning.ts';
import { readSyncstorageConfig, type SyncstorageConfig } from './config.ts';
import { createGcTrigger } from './garbage.ts';
import { createNodeSecrets } from './node-secrets.ts';
import type { RecordStore } from './ports.ts';
import { createStorageServer } from './server.ts';
import { startCheckpoints } from './store/checkpoints.ts';
import { openRecords } from './store/database.ts';
import { createSqliteStore } from './store/store.ts';
import { toSyncTime } from './times.ts';

const MIB = 1_048_576;

await runService({
  name: 'syncstorage',
  logLevel: process.env['SYNCSTORAGE_LOG_LEVEL'],
  start: async ({ log, environment }) => {
    const config = readSyncstorageConfig(environment);
    const store = openSqliteStore(config.SYNCSTORAGE_SQLITE_FILE, config, log);
    const secrets = createNodeSecrets({
      nodes: store.addresses,
      readSecret: () => readJsonSecret(config.SYNCSTORAGE_SIGNING_SECRET, signingSecretSchema),
      now: () => performance.now(),
      log,
    });
    const serviceCalls = await readInternalApiSettings(config);
    const app = createStorageServer({
      log,
      authenticate: createAuthentication({ secrets, now: Date.now }),
      store,
      boundGarbage: createGcTrigger(),
      serviceCalls,
      now: Date.now,
      drainMs: config.SYNCSTORAGE_DRAIN_MS,
      tls: tlsFiles(config.SYNCSTORAGE_TLS_CERTIFICATE_FILE, config.SYNCSTORAGE_TLS_PRIVATE_KEY_FILE),
    });
    const cleaning = startCleaning(store.admin, log);
    await app.listen({ host: config.SYNCSTORAGE_LISTEN_HOST, port: config.SYNCSTORAGE_PORT });
    logListening({ http: listeningPort(app) });
    log.info({ port: listeningPort(app) }, 'listening');
    return {
      stop: async () => {
        await app.drainAndClose();
        cleaning.stop();
        await store.admin.close();
      },
    };
  },
});

function openSqliteStore(file: string, config: SyncstorageConfig, log: Log): RecordStore {
  const quotaMib = config.SYNCSTORAGE_QUOTA_MIB;
  const database = openRecords(file, { finishesCommits: false });
  const store = createSqliteStore(database, {
    address: config.SYNCSTORAGE_PUBLIC_URL,
    quotaBytes: quotaMib === undefined ? undefined : quotaMib * MIB,
    now: () => toSyncTime(Date.now()),
  });
  const checkpoints = startCheckpoints(database, log);
  return { ...store, admin: { ...store.admin, close: () => checkpoints.stop().then(store.admin.close) } };
}

async function readInternalApiSettings({
  SYNCSTORAGE_URL: url,
  SYNCSTORAGE_DBWRITER_SECRET: secret,
}: SyncstorageConfig) {
  return url === undefined || secret === undefined ? undefined : { url, secrets: await readPairSecrets(secret) };
}
