/**
 * Derives the environment variables of each role (service) from the configuration of the box (the single-host
 * deployment). Only non-default values are set.
 */

import { join } from 'node:path';
import { localUrlHost } from '../platform/addresses.ts';
import { DAY_MS } from '../platform/durations.ts';
import { pathPrefixOf } from '../platform/path-prefix.ts';
import { PUBLIC_CONNECTIONS_MAX } from '../platform/public-port.ts';
import { MYSQL_DEFAULTS } from '../storage/settings.ts';
import {
  type BuiltInStorage,
  resolveStorageNode,
  storageCapacityOf,
  storageListenHost,
  storageQuotaOf,
} from './built-in-storage.ts';
import type { CassandraConnection } from './cassandra/cluster.ts';
import type { BoxCertificate } from './certificate.ts';
import type { BoxConfig } from './config.ts';
import type { DataFolder } from './data-folder.ts';
import { accountsServiceOf, signUpPolicyOf } from './external-accounts.ts';
import { ACCOUNTS_KEYS_FILE, ALLOWED_USERS_FILE, type ExternalAccounts } from './external-accounts-files.ts';
import { LOOPBACK, listenHostOf, trustedProxyCount } from './listening.ts';
import { hasMailSink, mailSinkSettings, mailTransportSettings } from './mail-settings.ts';
import type { LocalStorage } from './node-secrets/local-storage.ts';
import { optional } from './optional.ts';
import type { BoxPorts } from './ports.ts';
import { hashingThreads, webheadProcesses } from './sizing.ts';

/** The timeout of calls between services. Clients get an error within two seconds if a downstream service hangs. */
const CALL_TIMEOUT_MS = 1700;
/** The timeout of calls between services with Cassandra, where the first LWTs after startup take several seconds. */
const CASSANDRA_CALL_TIMEOUT_MS = 10_000;
/** Longer than a MySQL statement's timeout, so that the dbwriter's response still arrives. */
const MYSQL_CALL_TIMEOUT_MS = 2500;
/** Shared by the webhead processes, so that a host with many cores stays below MySQL's default limit of 151. */
const MYSQL_WEBHEAD_CONNECTIONS = 80;

/**
 * Node flags for each role that has a process of its own. Small heaps trade more frequent GC for lower memory use.
 * `--optimize-for-size` costs a third more CPU time, so only low-traffic processes use it. The keysigner needs little
 * memory and uses Node's defaults.
 */
export const NODE_FLAGS: Readonly<Record<Role['name'], readonly string[]>> = {
  'mail-sink': ['--optimize-for-size', '--max-semi-space-size=1'],
  keysigner: [],
  dbwriter: ['--max-semi-space-size=4'],
  webhead: ['--max-semi-space-size=4'],
  tokenserver: ['--max-semi-space-size=4'],
  syncstorage: ['--max-semi-space-size=2'],
};

export interface Role {
  readonly name: 'mail-sink' | 'keysigner' | 'dbwriter' | 'webhead' | 'tokenserver' | 'syncstorage';
  readonly settings: Readonly<Record<string, string>>;
  readonly nodeFlags: readonly string[];
  /** The URL of the role's health check. */
  readonly heartbeatUrl: string;
}

export interface BoxPlan {
  readonly publicUrl: string;
  /** The URL of the mail sink's inbox, or undefined if there is no sink. */
  readonly mailUrl: string | undefined;
  /** The URL of the token server, or undefined if it is disabled. */
  readonly tokensUrl: string | undefined;
  /** The URL of the storage service, or undefined if it is disabled. */
  readonly storageUrl: string | undefined;
  /** The storage node assigned to users, or undefined if the operator manages the nodes. */
  readonly storageNode: string | undefined;
  /** Where the storage service listens, or undefined if it is disabled. */
  readonly localStorage: LocalStorage | undefined;
  /** Undefined with local accounts. */
  readonly externalAccounts?: ExternalAccounts | undefined;
  /** In dependency order. The webhead is last, because its port also serves the token server and storage. */
  readonly roles: readonly Role[];
}

export interface MysqlAccess {
  readonly url: string;
  /** Holds each role's login, for example `webhead.json`. */
  readonly folder: string;
}

interface PlanOptions {
  readonly ports: BoxPorts;
  readonly data: DataFolder;
  /** The directory of the running release. */
  readonly release: string;
  /** Cassandra connection settings, or undefined with another store. */
  readonly cassandra: CassandraConnection | undefined;
  readonly mysql?: MysqlAccess | undefined;
  /** The HTTPS certificate, or undefined for plain HTTP. */
  readonly certificate?: BoxCertificate | undefined;
  /** The highest uid in the built-in storage service, which restored accounts may not know. @default 0 */
  readonly highestUid?: number;
}

export function planBox(
  config: BoxConfig,
  { ports, data, release, cassandra, mysql, certificate, highestUid = 0 }: PlanOptions,
): BoxPlan {
  const scheme = certificate === undefined ? 'http' : 'https';
  const listenHost = listenHostOf(config);
  const node = resolveStorageNode(config, ports.syncstorage);
  const listenHosts: Partial<Record<Role['name'], string>> = {
    'mail-sink': listenHost,
    webhead: listenHost,
    tokenserver: listenHost,
    syncstorage: storageListenHost(config),
  };
  const hasTls = (name: Role['name']) =>
    PUBLIC_ROLES.includes(name) || (name === 'syncstorage' && node?.startsWith('https:') === true);
  const localUrl = (name: Role['name'], port: number) =>
    `${hasTls(name) ? scheme : 'http'}://${localUrlHost(listenHosts[name] ?? LOOPBACK)}:${port}`;
  const publicUrl = config.BOX_PUBLIC_URL ?? localUrl('webhead', ports.webhead);
  const mailUrl = hasMailSink(config) ? localUrl('mail-sink', ports.mailHttp) : undefined;
  const defineRole = (
    name: Role['name'],
    port: number,
    settings: Readonly<Record<string, string | number | boolean>>,
    healthPath: string,
  ): Role => ({
    name,
    nodeFlags: NODE_FLAGS[name],
    settings: Object.fromEntries(Object.entries(settings).map(([setting, value]) => [setting, String(value)])),
    heartbeatUrl: `${localUrl(name, port)}/${healthPath}`,
  });
  const tokenUrl =
    config.BOX_TOKEN_URL ?? (config.BOX_PRODUCTION ? undefined : localUrl('tokenserver', ports.tokenserver));
  const hasStorage = ports.syncstorage !== 0 && node !== undefined;
  const storage = hasStorage ? { node, url: localUrl('syncstorage', ports.syncstorage) } : undefined;
  const webheadUrl = localUrl('webhead', ports.webhead) + pathPrefixOf(publicUrl);
  const context = { config, ports, data, publicUrl, webheadUrl, storage, cassandra, mysql, certificate, highestUid };
  const tokensUrl = tokenUrl && `${tokenUrl}/1.0/sync/1.5`;
  const { BOX_ACCOUNTS: accounts } = config;
  const externalAccounts = accounts === undefined || tokensUrl === undefined ? undefined : { accounts, tokensUrl };
  return {
    publicUrl,
    mailUrl,
    tokensUrl,
    externalAccounts,
    storageUrl: storage?.node,
    storageNode: node,
    localStorage: storage && { node: storage.node, origin: storage.url, authorityFile: certificate?.authorityFile },
    roles: [
      ...(mailUrl === undefined
        ? []
        : [defineRole('mail-sink', ports.mailHttp, mailSinkSettings(ports, listenHost), '__lbheartbeat__')]),
      defineRole('keysigner', ports.keysigner, keysignerSettings(context), '__heartbeat__'),
      ...(storage === undefined
        ? []
        : [defineRole('syncstorage', ports.syncstorage, syncstorageSettings(context, storage), '__heartbeat__')]),
      defineRole('dbwriter', ports.dbwriter, dbwriterSettings(context), '__heartbeat__'),
      ...(tokenUrl === undefined
        ? []
        : [defineRole('tokenserver', ports.tokenserver, tokenserverSettings(context, tokenUrl), '__heartbeat__')]),
      defineRole('webhead', ports.webhead, webheadSettings(context, { release, tokenUrl }), '__heartbeat__'),
    ].filter(({ name }) => externalAccounts === undefined || !ACCOUNTS_ROLES.includes(name)),
  };
}

/** The roles that only local accounts need. */
const ACCOUNTS_ROLES: readonly Role['name'][] = ['keysigner', 'webhead'];
const PUBLIC_ROLES: readonly Role['name'][] = ['webhead', 'tokenserver'];

interface RoleContext {
  readonly config: BoxConfig;
  readonly ports: BoxPorts;
  readonly data: DataFolder;
  readonly publicUrl: string;
  /** The URL at which the other services reach the webhead, without the operator's proxy. */
  readonly webheadUrl: string;
  /** The built-in storage service, or undefined if it is disabled. */
  readonly storage: BuiltInStorage | undefined;
  readonly cassandra: CassandraConnection | undefined;
  readonly mysql: MysqlAccess | undefined;
  readonly certificate: BoxCertificate | undefined;
  readonly highestUid: number;
}

function tlsSettings(role: 'WEBHEAD' | 'TOKENSERVER' | 'SYNCSTORAGE', certificate: BoxCertificate | undefined) {
  return {
    ...optional(`${role}_TLS_CERTIFICATE_FILE`, certificate?.certificateFile),
    ...optional(`${role}_TLS_PRIVATE_KEY_FILE`, certificate?.keyFile),
  };
}

function keysignerSettings({ config, ports, data, publicUrl }: RoleContext) {
  return {
    KEYSIGNER_PORT: ports.keysigner,
    KEYSIGNER_URL: `http://${LOOPBACK}:${ports.keysigner}`,
    KEYSIGNER_DOMAIN: new URL(publicUrl).host,
    KEYSIGNER_ISSUER: publicUrl,
    KEYSIGNER_KEY_SET_SECRET: data.secrets.keySet,
    KEYSIGNER_TOKEN_KEY_SET_SECRET: data.secrets.tokenKeySet,
    KEYSIGNER_WEBHEAD_SECRET: data.secrets.webheadToKeysigner,
    // A single host's clock may be set back by years. Its webhead can read the keys anyway.
    KEYSIGNER_FUTURE_TIMES: true,
    KEYSIGNER_DRAIN_MS: 0,
    ...inDevelopment(config, {
      KEYSIGNER_SIGNATURES_PER_MINUTE_PER_UID: 1_000_000,
      KEYSIGNER_SIGNATURES_PER_MINUTE_PER_CALLER: 10_000_000,
    }),
  };
}

function dbwriterSettings(context: RoleContext) {
  const { config, ports, data, publicUrl, storage, cassandra, mysql, certificate, highestUid } = context;
  const storageUrl = storage?.url ?? (config.BOX_MANAGED_STORAGE === true ? config.BOX_STORAGE_NODE : undefined);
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
    ...optional('DBWRITER_STORAGE_URL', storageUrl),
    ...optional('DBWRITER_STORAGE_AUTHORITY_FILE', storage && certificate?.authorityFile),
    ...optional('DBWRITER_STORAGE_SECRET', storageUrl && data.secrets.dbwriterToSyncstorage),
    ...(highestUid > 0 ? { DBWRITER_MIN_UID: highestUid + 1 } : {}),
    ...optional('DBWRITER_STORAGE_NODE_CAPACITY', storage && storageCapacityOf(config)),
    ...optional('DBWRITER_RATE_LIMIT_EXEMPT', config.BOX_RATE_LIMIT_EXEMPT?.join(',')),
    ...optional('DBWRITER_SIGN_UP', config.BOX_SIGN_UP),
    ...optional('DBWRITER_SIGN_UP_ALLOW', config.BOX_SIGN_UP_ALLOW?.join(',')),
    DBWRITER_MAIL_SENDER: config.BOX_MAIL_SENDER,
    DBWRITER_MAIL_CONTENT_URL: `${publicUrl}/pages`,
    DBWRITER_MAIL_SYNC_URL: `${publicUrl}/pages/connect`,
    ...mailTransportSettings(config, ports),
    // Short retention of deleted rows and account events is safe on a box. No other region can resurrect a deleted row,
    // and the services that read the events are never down for long.
    DBWRITER_DEAD_ROWS_KEPT_MS: 2 * DAY_MS,
    DBWRITER_EVENTS_KEPT_MS: 7 * DAY_MS,
    DBWRITER_DRAIN_MS: 0,
    ...inDevelopment(config, {
      DBWRITER_ENVIRONMENT: 'development',
      DBWRITER_LIMITS: false,
      DBWRITER_LOCKOUT: false,
    }),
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
    // Raise this per-IP limit, because all local clients share one IP address.
    [`${role}_CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX`]: 10_000,
  };
}

function callTimeoutMs({ cassandra, mysql }: RoleContext): number {
  if (cassandra !== undefined) return CASSANDRA_CALL_TIMEOUT_MS;
  return mysql === undefined ? CALL_TIMEOUT_MS : MYSQL_CALL_TIMEOUT_MS;
}

function webheadSettings(
  context: RoleContext,
  { release, tokenUrl }: { readonly release: string; readonly tokenUrl: string | undefined },
) {
  const { config, ports, data, publicUrl, certificate } = context;
  const { BOX_PRODUCTION: production, BOX_OAUTH_CLIENTS: clients } = config;
  const processes = webheadProcesses(config);
  return {
    WEBHEAD_LISTEN_HOST: listenHostOf(config),
    WEBHEAD_PORT: ports.webhead,
    ...tlsSettings('WEBHEAD', certificate),
    WEBHEAD_PROCESSES: processes,
    WEBHEAD_PUBLIC_URL: publicUrl,
    WEBHEAD_CONTENT_URL: `${publicUrl}/pages`,
    ...optional('WEBHEAD_TOKENS_URL', tokenUrl),
    ...optional('WEBHEAD_OAUTH_CLIENTS', clients && JSON.stringify(clients)),
    ...optional('WEBHEAD_HAWK_SKEW_SECONDS', config.BOX_HAWK_SKEW_SECONDS),
    ...optional('WEBHEAD_MAIL', config.BOX_MAIL),
    WEBHEAD_PAGES_FOLDER: join(release, 'pages'),
    ...storeSettings('WEBHEAD', context, processes),
    WEBHEAD_DBWRITER_URL: `http://${LOOPBACK}:${ports.dbwriter}`,
    WEBHEAD_DBWRITER_SECRET: data.secrets.webheadToDbwriter,
    WEBHEAD_KEYSIGNER_URL: `http://${LOOPBACK}:${ports.keysigner}`,
    WEBHEAD_KEYSIGNER_SECRET: data.secrets.webheadToKeysigner,
    WEBHEAD_CALL_MS_MAX: callTimeoutMs(context),
    WEBHEAD_STRETCHER_THREADS: hashingThreads(config),
    ...optional('WEBHEAD_RATE_LIMIT_EXEMPT', config.BOX_RATE_LIMIT_EXEMPT?.join(',')),
    WEBHEAD_CLIENT_ADDRESS_DEPTH: trustedProxyCount(config),
    WEBHEAD_REDIRECT_DOMAIN: production ? new URL(publicUrl).hostname : 'firefox.com',
    ...inDevelopment(config, { WEBHEAD_ENVIRONMENT: 'development', WEBHEAD_LIMITS: false }),
  };
}

function tokenserverSettings(context: RoleContext, tokenUrl: string) {
  const { config, ports, data, certificate } = context;
  return {
    TOKENSERVER_LISTEN_HOST: listenHostOf(config),
    TOKENSERVER_PORT: ports.tokenserver,
    ...tlsSettings('TOKENSERVER', certificate),
    TOKENSERVER_PUBLIC_URL: tokenUrl,
    ...storeSettings('TOKENSERVER', context),
    TOKENSERVER_DBWRITER_URL: `http://${LOOPBACK}:${ports.dbwriter}`,
    TOKENSERVER_DBWRITER_SECRET: data.secrets.tokenserverToDbwriter,
    TOKENSERVER_CALL_MS_MAX: callTimeoutMs(context),
    TOKENSERVER_SIGNING_SECRET: data.secrets.tokenSigning,
    ...authenticationSettings(context),
    TOKENSERVER_CONNECTIONS_MAX: PUBLIC_CONNECTIONS_MAX,
    TOKENSERVER_DRAIN_MS: 0,
    ...inDevelopment(config, { TOKENSERVER_ENVIRONMENT: 'development' }),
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

function syncstorageSettings({ config, ports, data, certificate }: RoleContext, { node, url }: BuiltInStorage) {
  return {
    SYNCSTORAGE_LISTEN_HOST: storageListenHost(config),
    SYNCSTORAGE_PORT: ports.syncstorage,
    ...(node.startsWith('https:') ? tlsSettings('SYNCSTORAGE', certificate) : {}),
    SYNCSTORAGE_PUBLIC_URL: node,
    SYNCSTORAGE_URL: url,
    SYNCSTORAGE_DBWRITER_SECRET: data.secrets.dbwriterToSyncstorage,
    SYNCSTORAGE_SQLITE_FILE: data.recordsFile,
    SYNCSTORAGE_SIGNING_SECRET: data.secrets.tokenSigning,
    ...optional('SYNCSTORAGE_QUOTA_MIB', storageQuotaOf(config)),
    SYNCSTORAGE_DRAIN_MS: 0,
  };
}

/** Returns the given overrides in development and none in production. */
function inDevelopment<Settings extends object>({ BOX_PRODUCTION: production }: BoxConfig, settings: Settings) {
  return production ? {} : settings;
}
