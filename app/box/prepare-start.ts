/**
 * The part of the startup of a box that precedes all services. It locks and checks the data folder, opens the HTTPS
 * certificate and chooses the ports.
 */

import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SealingKeyring } from '../domain/accounts/sealing.ts';
import { signingSecretSchema } from '../domain/assignments/signing-secret.ts';
import { smtpLogin } from '../mail/smtp-login.ts';
import { describeFileError } from '../platform/files/file-errors.ts';
import { trackNewFiles } from '../platform/files/file-owner.ts';
import { ConfigError } from '../platform/settings/config.ts';
import { readJsonSecret } from '../platform/settings/secrets.ts';
import { readKeyring } from '../services/dbwriter/keyring.ts';
import type { BoxCassandraPorts } from './cassandra/cluster.ts';
import { checkData, checkSchemas, readFolderContents } from './data-folder/data-checks.ts';
import { DataFolderInvalid, type OpenedDataFolder, openDataFolder } from './data-folder/data-folder.ts';
import { dropStaleDates } from './data-folder/stale-dates.ts';
import { readStorageHistory, type StorageHistory } from './data-folder/storage-history.ts';
import { ensureStorageNodeSecret } from './data-folder/storage-node-secret.ts';
import { bindFolderToAccounts } from './external-accounts/external-accounts.ts';
import { type BoxCertificate, openCertificate } from './network/certificate.ts';
import { listenHostOf } from './network/listening.ts';
import { type BoxPorts, findPorts, NO_PORT, type RequestedPort, replacedPort } from './network/ports.ts';
import { type BoxConfig, hasSeparateProcesses, storeKindOf } from './options/config.ts';
import {
  resolveStorageNode,
  storageListenHost,
  storagePort,
  withFallbackStorageNode,
} from './plan/built-in-storage.ts';
import { hasMailSink } from './plan/mail-settings.ts';
import type { ReplacedPorts } from './start-warnings.ts';

const ANY_FREE_PORT = 0;
const PORT_SETTINGS = {
  webhead: '--port (BOX_PORT)',
  mailHttp: '--mail-port (BOX_MAIL_PORT)',
  tokenserver: '--token-port (BOX_TOKEN_PORT)',
  syncstorage: '--storage-port (BOX_STORAGE_PORT)',
  metrics: '--metrics-port (BOX_METRICS_PORT)',
};

export type AllPorts = BoxPorts & BoxCassandraPorts & { readonly metrics: number };

export interface Preparation {
  /**
   * The configuration for the services. It differs from the operator's in one case: in development, a program that
   * occupies the storage port of an earlier run is taken to be a storage node, and becomes BOX_STORAGE_NODE.
   */
  readonly effectiveConfig: BoxConfig;
  readonly data: OpenedDataFolder;
  readonly dataWarnings: readonly string[];
  readonly keyring: SealingKeyring;
  readonly certificate: (BoxCertificate & { readonly isReplaced: boolean }) | undefined;
  readonly ports: AllPorts;
  /** Whether the built-in storage service cannot run because another program uses its port. */
  readonly isStoragePortTaken: boolean;
  readonly replacedPorts: ReplacedPorts;
  readonly storageHistory: StorageHistory;
  /** Under sudo, gives the files that were created during this run to the owner of the data folder. */
  readonly chownNewFiles: () => void;
}

export async function prepareStart(config: BoxConfig, startedBy: string): Promise<Preparation> {
  const { BOX_DATA_FOLDER: folder, BOX_SMTP_LOGIN_FILE: loginFile } = config;
  // Fail early on a bad login file. Otherwise the dbwriter would crash in a loop.
  if (loginFile !== undefined) await readJsonSecret(`file:${loginFile}`, smtpLogin);
  if (hasSeparateProcesses(config)) checkTemporaryFolder();

  const data = await openDataFolder(folder, startedBy);
  // Under sudo, the services create their databases and logs as root. Give those files to the owner of the data folder,
  // so that a later start without sudo can use them.
  const chownNewFiles = trackNewFiles(folder);
  process.once('exit', chownNewFiles);

  // Check the databases before anything else opens them, which would hide the loss of a write-ahead log.
  const { keyring } = await readKeyring(data.secrets.sealingKeyring);
  const store = storeKindOf(config);
  // The database of Sync records belongs to the built-in storage service, which an external node replaces.
  const needsRecords = config.BOX_STORAGE_NODE === undefined;
  const dataWarnings = [...data.copyWarnings];
  try {
    dataWarnings.push(...(await checkData(data, { store, keyring, needsRecords })));
    await checkSchemas(data, { store, needsRecords });
  } catch (error) {
    // The log is not open yet, and a rescued copy may be the best repair.
    for (const warning of data.copyWarnings) process.stderr.write(`${warning}\n`);
    throw error;
  }

  const listenHost = listenHostOf(config);
  const certificate =
    config.BOX_HTTPS === true ? await openCertificate(join(folder, 'https'), Date.now(), listenHost) : undefined;

  // The storage port depends on earlier runs, because users may be assigned to a URL that contains it.
  const { nodeSecrets } = await readJsonSecret(data.secrets.tokenSigning, signingSecretSchema);
  const storageHistory = readStorageHistory(data, nodeSecrets);
  const portRequests = requestedPorts(config, storageHistory);
  const hosts = {
    webhead: listenHost,
    tokenserver: listenHost,
    metrics: listenHost,
    syncstorage: storageListenHost(config),
  };
  const ports = await findPorts(portRequests, hosts, PORT_SETTINGS);

  // A folder that has users must not switch between local and external accounts. With MySQL, only the database knows
  // whether there are users, so mysql/start.ts makes this check after it connects.
  if (store !== 'mysql') await bindFolderToAccounts(config, data, () => readFolderContents(data));

  const hasStoragePort = ports.syncstorage !== NO_PORT;
  const isStoragePortTaken = portRequests.syncstorage !== undefined && !hasStoragePort;
  if (!hasStoragePort && config.BOX_PASSWORD_HISTORY_DAYS !== undefined)
    throw passwordHistoryNeedsStorage(isStoragePortTaken);
  dropStaleDates(data.recordsFile, hasStoragePort);
  const effectiveConfig = withFallbackStorageNode(config, portRequests.syncstorage, ports.syncstorage);
  const storageNode = resolveStorageNode(effectiveConfig, ports.syncstorage);
  await ensureStorageNodeSecret(data, storageNode, { isBuiltIn: hasStoragePort, pastUrls: storageHistory.addresses });

  return {
    effectiveConfig,
    data,
    dataWarnings,
    keyring,
    certificate,
    ports,
    isStoragePortTaken,
    replacedPorts: {
      tokenserver: replacedPort(portRequests.tokenserver, ports),
      syncstorage: replacedPort(portRequests.syncstorage, ports),
    },
    storageHistory,
    chownNewFiles,
  };
}

function passwordHistoryNeedsStorage(isStoragePortTaken: boolean): ConfigError {
  const reason = isStoragePortTaken
    ? 'another program is using its port; stop that program, or set --storage-port (BOX_STORAGE_PORT)'
    : 'this server has no token server or uses other storage nodes; see docs/self-hosting/storage-server.md';
  return new ConfigError([
    `--password-history (BOX_PASSWORD_HISTORY_DAYS): needs the built-in storage service, which is off because ${reason}`,
  ]);
}

/**
 * Checks that the temporary folder is writable. The webhead creates a socket there, and would otherwise crash in a
 * loop.
 */
function checkTemporaryFolder(): void {
  try {
    accessSync(tmpdir(), constants.W_OK | constants.X_OK);
  } catch (cause) {
    throw new DataFolderInvalid(
      `the temporary folder ${tmpdir()} cannot be used: ${describeFileError(cause, tmpdir())}. Set TMPDIR to another folder`,
      { cause },
    );
  }
}

/**
 * An undefined request allocates no port. The ports of the mail sink and Cassandra are allocated even if they do not
 * run.
 */
function requestedPorts(
  config: BoxConfig,
  storageHistory: StorageHistory,
): Record<keyof AllPorts, RequestedPort | undefined> {
  return {
    webhead: config.BOX_PORT,
    mailHttp: hasMailSink(config) ? config.BOX_MAIL_PORT : ANY_FREE_PORT,
    tokenserver: tokenServerPort(config),
    syncstorage: storagePort(config, storageHistory),
    metrics: config.BOX_METRICS_PORT,
    mailSmtp: ANY_FREE_PORT,
    dbwriter: ANY_FREE_PORT,
    keysigner: ANY_FREE_PORT,
    cassandraCql: ANY_FREE_PORT,
    cassandraInternode: ANY_FREE_PORT,
    cassandraManagement: ANY_FREE_PORT,
    cassandraJmx: ANY_FREE_PORT,
  };
}

export function tokenServerPort(config: BoxConfig): RequestedPort {
  if (config.BOX_TOKEN_PORT !== undefined) return config.BOX_TOKEN_PORT;
  if (config.BOX_PORT === ANY_FREE_PORT) return ANY_FREE_PORT;
  // Prefer the same port on every start, because browsers remember the URL.
  const preferredPort = Math.max(config.BOX_PORT, config.BOX_MAIL_PORT) + 1;
  // In production with BOX_URL, the port serves only older proxy rules, which would not find the next one either.
  if (config.mode === 'production' && config.BOX_URL !== undefined) return { preferred: preferredPort };
  // Unlike the storage port, this one is not required even if a plain HTTP URL names it. Earlier releases moved on to
  // the next port, so a working setup may have its proxy on this one.
  return { from: preferredPort };
}
