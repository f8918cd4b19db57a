/** Entry point of the storage service, which stores Firefox Sync data in SQLite. */

import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { listeningPort, tlsFiles } from '../../platform/http-server.ts';
import { logListening, runService } from '../../platform/lifecycle.ts';
import { readJsonSecret, readPairSecrets } from '../../platform/secrets.ts';
import { createAuthentication } from './authentication.ts';
import { readSyncstorageConfig, type SyncstorageConfig } from './config.ts';
import { createGcTrigger } from './garbage.ts';
import { createNodeSecrets } from './node-secrets.ts';
import { createStorageServer } from './server.ts';
import { saveCurrentAddress } from './store/addresses.ts';
import { createBatches } from './store/batches.ts';
import { startCheckpoints } from './store/checkpoints.ts';
import { createCleaner, startCleaning } from './store/cleaner.ts';
import { openRecords } from './store/database.ts';
import { createStorageHealth } from './store/health.ts';
import { createStorageReader } from './store/reader.ts';
import { createRevokedUsers } from './store/revoked-users.ts';
import { createStorageWriter } from './store/writer.ts';
import { toSyncTime } from './times.ts';

const MIB = 1_048_576;

await runService({
  name: 'syncstorage',
  logLevel: process.env['SYNCSTORAGE_LOG_LEVEL'],
  start: async ({ log, environment }) => {
    const config = readSyncstorageConfig(environment);
    const { SYNCSTORAGE_QUOTA_MIB: quotaMib } = config;
    const database = openRecords(config.SYNCSTORAGE_SQLITE_FILE, { finishesCommits: false });
    const now = () => toSyncTime(Date.now());
    const addresses = saveCurrentAddress(database, config.SYNCSTORAGE_PUBLIC_URL);
    const secrets = createNodeSecrets({
      nodes: addresses,
      readSecret: () => readJsonSecret(config.SYNCSTORAGE_SIGNING_SECRET, signingSecretSchema),
      now: () => performance.now(),
      log,
    });
    const cleaner = createCleaner(database, now);
    const revoked = createRevokedUsers(database, now);
    const serviceCalls = await readInternalApiSettings(config);
    const app = createStorageServer({
      log,
      authenticate: createAuthentication({ secrets, revoked, now: Date.now }),
      reader: createStorageReader(database, now),
      writer: createStorageWriter(database, now),
      batches: createBatches(database, now),
      cleaner,
      boundGarbage: createGcTrigger(),
      health: createStorageHealth(database, { now: () => performance.now() }),
      quotaBytes: quotaMib === undefined ? undefined : quotaMib * MIB,
      addresses,
      serviceCalls: serviceCalls && { ...serviceCalls, revoked },
      now: Date.now,
      drainMs: config.SYNCSTORAGE_DRAIN_MS,
      tls: tlsFiles(config.SYNCSTORAGE_TLS_CERTIFICATE_FILE, config.SYNCSTORAGE_TLS_PRIVATE_KEY_FILE),
    });
    const cleaning = startCleaning(cleaner, log);
    const checkpoints = startCheckpoints(database, log);
    await app.listen({ host: config.SYNCSTORAGE_LISTEN_HOST, port: config.SYNCSTORAGE_PORT });
    logListening({ http: listeningPort(app) });
    log.info({ port: listeningPort(app) }, 'listening');
    return {
      stop: async () => {
        await app.drainAndClose();
        cleaning.stop();
        await checkpoints.stop();
        database.close();
      },
    };
  },
});

async function readInternalApiSettings({
  SYNCSTORAGE_URL: url,
  SYNCSTORAGE_DBWRITER_SECRET: secret,
}: SyncstorageConfig) {
  return url === undefined || secret === undefined ? undefined : { url, secrets: await readPairSecrets(secret) };
}
