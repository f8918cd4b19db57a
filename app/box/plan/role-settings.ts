/**
 * Builds the environment variables of each role (service) of a box. A setting that is not listed here keeps the default
 * from the service's `config.ts`.
 */

import { join } from 'node:path';
import { DAY_MS } from '../../platform/durations.ts';
import { PUBLIC_CONNECTIONS_MAX } from '../../platform/http/public-port.ts';
import { MYSQL_DEFAULTS } from '../../storage/settings.ts';
import type { CassandraConnection } from '../cassandra/cluster.ts';
import type { DataFolder } from '../data-folder/data-folder.ts';
import { ACCOUNTS_KEYS_FILE, ALLOWED_USERS_FILE } from '../external-accounts/external-accounts-files.ts';
import type { BoxCertificate } from '../network/certificate.ts';
import { LOOPBACK, listenHostOf, trustedProxyCount } from '../network/listening.ts';
import type { BoxPorts } from '../network/ports.ts';
import type { LocalStorage } from '../node-secrets/local-storage.ts';
import { accountsServiceOf } from '../options/accounts-service.ts';
import type { BoxConfig } from '../options/config.ts';
import { needsInvitation, signUpPolicyOf } from '../options/mode.ts';
import { optional } from '../options/optional.ts';
import {
  passwordHistoryDaysOf,
  resolveStorageNode,
  storageCapacityOf,
  storageListenHost,
  storageQuotaOf,
} from './built-in-storage.ts';
import { mailTransportSettings } from './mail-settings.ts';
import { hashingThreads, webheadProcesses } from './sizing.ts';

/** The timeout of calls between services. Clients get an error within two seconds if a downstream service hangs. */
const CALL_TIMEOUT_MS = 1700;
/** The timeout of calls between services with Cassandra, where the first LWTs after startup take several seconds. */
const CASSANDRA_CALL_TIMEOUT_MS = 10_000;
/** Longer than a MySQL statement's timeout, so that the dbwriter's response still arrives. */
const MYSQL_CALL_TIMEOUT_MS = 2500;
/** Shared by the webhead processes, so that a host with many cores stays below MySQL's default limit of 151. */
const MYSQL_WEBHEAD_CONNECTIONS = 80;
/** Services normally drain connections before they stop, so that a load balancer can react. A box has none. */
const DRAIN_MS = 0;

export interface MysqlAccess {
  readonly url: string;
  /** Holds each role's login, for example `webhead.json`. */
  readonly folder: string;
}

export interface RoleContext {
  readonly config: BoxConfig;
  readonly ports: BoxPorts;
  readonly data: DataFolder;
  /** The directory of the running release. */
  readonly release: string;
  readonly publicUrl: string;
  /** The URL at which the other services reach the webhead, without the operator's proxy. */
  readonly webheadUrl: string;
  /** The public base URL of the token server, or undefined if it is disabled. */
  readonly tokenServerUrl: string | undefined;
  /** The public URL (`node`) and local URL (`origin`) of the built-in storage service. Undefined if it is disabled. */
  readonly builtInStorage: LocalStorage | undefined;
  readonly cassandra: CassandraConnection | undefined;
  readonly mysql: MysqlAccess | undefined;
  readonly certificate: BoxCertificate | undefined;
  /** The highest uid that has stored data in the built-in storage service, or 0. */
  readonly highestUid: number;
}

function tlsSettings(role: 'WEBHEAD' | 'TOKENSERVER' | 'SYNCSTORAGE', certificate: BoxCertificate | undefined) {
  return {
    ...optional(`${role}_TLS_CERTIFICATE_FILE`, certificate?.certificateFile),
    ...optional(`${role}_TLS_PRIVATE_KEY_FILE`, certificate?.keyFile),
  };
}

export function keysignerSettings({ config, ports, data, publicUrl }: RoleContext) {
  return {
    KEYSIGNER_PORT: ports.keysigner,
    KEYSIGNER_URL: `http://${LOOPBACK}:${ports.keysigner}`,
    KEYSIGNER_DOMAIN: new URL(publicUrl).host,
    KEYSIGNER_ISSUER: publicUrl,
    // The first key set signs BrowserID certificates, and the second signs OAuth access tokens.
    KEYSIGNER_KEY_SET_SECRET: data.secrets.keySet,
    KEYSIGNER_TOKEN_KEY_SET_SECRET: data.secrets.tokenKeySet,
    KEYSIGNER_WEBHEAD_SECRET: data.secrets.webheadToKeysigner,
    // By default, the keysigner rejects account timestamps in the future, to limit what a compromised webhead can do.
    // On a box, that would lock users out if the host's clock were set back. It would also protect nothing, because
    // the webhead can read the key files.
    KEYSIGNER_FUTURE_TIMES: true,
    KEYSIGNER_DRAIN_MS: DRAIN_MS,
    ...inDevelopment(config, {
      KEYSIGNER_SIGNATURES_PER_MINUTE_PER_UID: 1_000_000,
      KEYSIGNER_SIGNATURES_PER_MINUTE_PER_CALLER: 10_000_000,
    }),
  };
}

export function dbwriterSettings(context: RoleContext) {
  const { config, ports, data, publicUrl, builtInStorage, cassandra, mysql, highestUid } = context;
  // The dbwriter revokes tokens and deletes data on a storage node only if the node runs our storage service.
  const managedStorageUrl =
    builtInStorage?.origin ?? (config.BOX_MANAGED_STORAGE === true ? config.BOX_STORAGE_NODE : undefined);
  return {
    DBWRITER_PORT: ports.dbwriter,
    DBWRITER_URL: `http://${LOOPBACK}:${ports.dbwriter}`,
    DBWRITER_REGION: 'local',
    ...storeSettings('DBWRITER', context),
    // The box migrates a Cassandra or MySQL schema itself, before the services start.
    DBWRITER_MIGRATE_AT_START: cassandra === undefined && mysql === undefined,
    DBWRITER_PUBLIC_URL: publicUrl,
    ...optional('DBWRITER_EXTERNAL_ACCOUNTS_URL', config.BOX_ACCOUNTS && accountsServiceOf(config.BOX_ACCOUNTS).apiUrl),
    DBWRITER_SEALING_KEYRING_SECRET: data.secrets.sealingKeyring,
    DBWRITER_WEBHEAD_SECRET: data.secrets.webheadToDbwriter,
    DBWRITER_TOKENSERVER_SECRET: data.secrets.tokenserverToDbwriter,
    DBWRITER_OPERATOR_SECRET: data.secrets.operatorToDbwriter,
    ...optional('DBWRITER_STORAGE_NODE', resolveStorageNode(config, ports.syncstorage)),
    ...optional('DBWRITER_STORAGE_URL', managedStorageUrl),
    ...optional('DBWRITER_STORAGE_AUTHORITY_FILE', builtInStorage?.authorityFile),
    ...optional('DBWRITER_STORAGE_SECRET', managedStorageUrl && data.secrets.dbwriterToSyncstorage),
    // A restored accounts database may be older than the Sync records. New users must not get a uid that has data.
    ...(highestUid > 0 ? { DBWRITER_MIN_UID: highestUid + 1 } : {}),
    ...optional('DBWRITER_STORAGE_NODE_CAPACITY', builtInStorage && storageCapacityOf(config)),
    ...optional('DBWRITER_RATE_LIMIT_EXEMPT', config.BOX_RATE_LIMIT_EXEMPT?.join(',')),
    DBWRITER_SIGN_UP: signUpPolicyOf(config),
    ...optional('DBWRITER_SIGN_UP_ALLOW', config.BOX_SIGN_UP_ALLOW?.join(',')),
    DBWRITER_MAIL_SENDER: config.BOX_MAIL_SENDER,
    DBWRITER_MAIL_CONTENT_URL: `${publicUrl}/pages`,
    DBWRITER_MAIL_SYNC_URL: `${publicUrl}/pages/connect`,
    ...mailTransportSettings(config, ports),
    // Short retention of deleted rows and account events is safe on a box. No other region can resurrect a deleted row,
    // and the services that read the events are never down for long.
    DBWRITER_DEAD_ROWS_KEPT_MS: 2 * DAY_MS,
    DBWRITER_EVENTS_KEPT_MS: 7 * DAY_MS,
    DBWRITER_DRAIN_MS: DRAIN_MS,
    DBWRITER_ENVIRONMENT: config.mode,
    ...inDevelopment(config, { DBWRITER_LIMITS: false, DBWRITER_LOCKOUT: false }),
  };
}

function storeSettings(
  role: 'DBWRITER' | 'WEBHEAD' | 'TOKENSERVER',
  { data, cassandra, mysql }: RoleContext,
  processes = 1,
): Readonly<Record<string, string | number>> {
  if (mysql !== undefined)
    return {
      [`${role}_STORE`]: 'mysql',
      [`${role}_MYSQL_URL`]: mysql.url,
      [`${role}_MYSQL_ROLE_SECRET`]: `file:${join(mysql.folder, `${role.toLowerCase()}.json`)}`,
      [`${role}_MYSQL_CONNECTIONS_MAX`]: Math.min(
        MYSQL_DEFAULTS.MYSQL_CONNECTIONS_MAX,
        Math.floor(MYSQL_WEBHEAD_CONNECTIONS / processes) || 1,
      ),
    };
  if (cassandra === undefined) return { [`${role}_STORE`]: 'sqlite', [`${role}_SQLITE_FILE`]: data.sqliteFile };
  return {
    [`${role}_STORE`]: 'cassandra',
    [`${role}_CASSANDRA_CONTACT_POINTS`]: cassandra.contactPoints,
    [`${role}_CASSANDRA_PORT`]: cassandra.port,
    [`${role}_CASSANDRA_DATA_CENTRE`]: cassandra.dataCentre,
    [`${role}_CASSANDRA_ROLE_SECRET`]: cassandra.roleSecrets[role],
    // A confirmation is a second read of an account or token that the first read did not find. These reads are limited
    // per client IP address. Raise the limit, because all local clients share one address.
    [`${role}_CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX`]: 10_000,
  };
}

function callTimeoutMs({ cassandra, mysql }: RoleContext): number {
  if (cassandra !== undefined) return CASSANDRA_CALL_TIMEOUT_MS;
  return mysql === undefined ? CALL_TIMEOUT_MS : MYSQL_CALL_TIMEOUT_MS;
}

export function webheadSettings(context: RoleContext) {
  const { config, ports, data, release, publicUrl, tokenServerUrl, builtInStorage, certificate } = context;
  const { mode, BOX_OAUTH_CLIENTS: clients } = config;
  const processes = webheadProcesses(config);
  return {
    WEBHEAD_LISTEN_HOST: listenHostOf(config),
    WEBHEAD_PORT: ports.webhead,
    ...tlsSettings('WEBHEAD', certificate),
    WEBHEAD_PROCESSES: processes,
    WEBHEAD_PUBLIC_URL: publicUrl,
    WEBHEAD_CONTENT_URL: `${publicUrl}/pages`,
    ...optional('WEBHEAD_TOKENS_URL', tokenServerUrl),
    ...optional('WEBHEAD_OAUTH_CLIENTS', clients && JSON.stringify(clients)),
    ...optional('WEBHEAD_HAWK_SKEW_SECONDS', config.BOX_HAWK_SKEW_SECONDS),
    ...optional('WEBHEAD_MAIL', config.BOX_MAIL),
    ...(needsInvitation(config) && { WEBHEAD_SIGN_UP_FORM: false }),
    WEBHEAD_PAIRING: processes === 1,
    ...optional('WEBHEAD_PASSWORD_HISTORY_DAYS', (builtInStorage && passwordHistoryDaysOf(config)) || undefined),
    WEBHEAD_PAGES_FOLDER: join(release, 'pages'),
    ...storeSettings('WEBHEAD', context, processes),
    WEBHEAD_DBWRITER_URL: `http://${LOOPBACK}:${ports.dbwriter}`,
    WEBHEAD_DBWRITER_SECRET: data.secrets.webheadToDbwriter,
    WEBHEAD_KEYSIGNER_URL: `http://${LOOPBACK}:${ports.keysigner}`,
    WEBHEAD_KEYSIGNER_SECRET: data.secrets.webheadToKeysigner,
    WEBHEAD_CALL_MS_MAX: callTimeoutMs(context),
    // The stretcher hashes passwords.
    WEBHEAD_STRETCHER_THREADS: hashingThreads(config),
    ...optional('WEBHEAD_RATE_LIMIT_EXEMPT', config.BOX_RATE_LIMIT_EXEMPT?.join(',')),
    WEBHEAD_CLIENT_ADDRESS_DEPTH: trustedProxyCount(config),
    // The pages redirect only within this domain. In development, the end-to-end tests redirect to firefox.com.
    WEBHEAD_REDIRECT_DOMAIN: mode === 'development' ? 'firefox.com' : new URL(publicUrl).hostname,
    WEBHEAD_ENVIRONMENT: mode,
    ...inDevelopment(config, { WEBHEAD_LIMITS: false }),
  };
}

export function tokenserverSettings(context: RoleContext, tokenServerUrl: string) {
  const { config, ports, data, certificate } = context;
  return {
    TOKENSERVER_LISTEN_HOST: listenHostOf(config),
    TOKENSERVER_PORT: ports.tokenserver,
    ...tlsSettings('TOKENSERVER', certificate),
    TOKENSERVER_PUBLIC_URL: tokenServerUrl,
    ...storeSettings('TOKENSERVER', context),
    TOKENSERVER_DBWRITER_URL: `http://${LOOPBACK}:${ports.dbwriter}`,
    TOKENSERVER_DBWRITER_SECRET: data.secrets.tokenserverToDbwriter,
    TOKENSERVER_CALL_MS_MAX: callTimeoutMs(context),
    TOKENSERVER_SIGNING_SECRET: data.secrets.tokenSigning,
    ...authenticationSettings(context),
    TOKENSERVER_CONNECTIONS_MAX: PUBLIC_CONNECTIONS_MAX,
    TOKENSERVER_DRAIN_MS: DRAIN_MS,
    TOKENSERVER_ENVIRONMENT: config.mode,
    // Trusts the published key with which load generators certify their users.
    ...(config.BOX_LOADTEST === true ? { TOKENSERVER_LOADTEST_KEY: 'well-known' } : {}),
  };
}

function authenticationSettings({ config, publicUrl, webheadUrl, certificate }: RoleContext) {
  if (config.BOX_ACCOUNTS === undefined)
    return {
      TOKENSERVER_ACCOUNTS_URL: publicUrl,
      TOKENSERVER_OAUTH_URL: publicUrl,
      TOKENSERVER_KEYS_URL: webheadUrl,
      ...optional('TOKENSERVER_AUTHORITY_FILE', certificate?.authorityFile),
    };
  const { apiUrl, oauthUrl, issuer } = accountsServiceOf(config.BOX_ACCOUNTS);
  return {
    TOKENSERVER_ACCOUNTS_URL: apiUrl,
    TOKENSERVER_OAUTH_URL: oauthUrl,
    TOKENSERVER_OAUTH_ISSUER: issuer,
    TOKENSERVER_OAUTH_OPAQUE_TOKENS: true,
    TOKENSERVER_OAUTH_KEYS_FILE: join(config.BOX_DATA_FOLDER, ACCOUNTS_KEYS_FILE),
    TOKENSERVER_BROWSERID: false,
    ...(signUpPolicyOf(config) === 'open'
      ? {}
      : { TOKENSERVER_ALLOWED_USERS_FILE: join(config.BOX_DATA_FOLDER, ALLOWED_USERS_FILE) }),
  };
}

export function syncstorageSettings({ config, ports, data, certificate }: RoleContext, { node, origin }: LocalStorage) {
  return {
    SYNCSTORAGE_LISTEN_HOST: storageListenHost(config),
    SYNCSTORAGE_PORT: ports.syncstorage,
    ...(node.startsWith('https:') ? tlsSettings('SYNCSTORAGE', certificate) : {}),
    SYNCSTORAGE_PUBLIC_URL: node,
    SYNCSTORAGE_URL: origin,
    SYNCSTORAGE_DBWRITER_SECRET: data.secrets.dbwriterToSyncstorage,
    SYNCSTORAGE_SQLITE_FILE: data.recordsFile,
    SYNCSTORAGE_SIGNING_SECRET: data.secrets.tokenSigning,
    ...optional('SYNCSTORAGE_QUOTA_MIB', storageQuotaOf(config)),
    ...optional('SYNCSTORAGE_PASSWORD_HISTORY_DAYS', passwordHistoryDaysOf(config)),
    SYNCSTORAGE_DRAIN_MS: DRAIN_MS,
  };
}

/** Returns the given overrides in development, and otherwise none. */
function inDevelopment<Settings extends object>({ mode }: BoxConfig, settings: Settings) {
  return mode === 'development' ? settings : {};
}
