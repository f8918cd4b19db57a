/**
 * Plans a box (the single-host deployment): which roles (services) it runs, in which order, and at which URLs.
 * `role-settings.ts` builds the environment variables of each role.
 */

import { localUrlHost } from '../../platform/http/addresses.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import type { CassandraConnection } from '../cassandra/cluster.ts';
import type { DataFolder } from '../data-folder/data-folder.ts';
import type { ExternalAccounts } from '../external-accounts/firefox-preferences.ts';
import type { BoxCertificate } from '../network/certificate.ts';
import { LOOPBACK, listenHostOf } from '../network/listening.ts';
import { type BoxPorts, NO_PORT } from '../network/ports.ts';
import type { LocalStorage } from '../node-secrets/local-storage.ts';
import type { BoxConfig } from '../options/config.ts';
import { resolveStorageNode, storageListenHost } from './built-in-storage.ts';
import { hasMailSink, mailSinkSettings } from './mail-settings.ts';
import {
  dbwriterSettings,
  keysignerSettings,
  type MysqlAccess,
  type RoleContext,
  syncstorageSettings,
  tokenserverSettings,
  webheadSettings,
} from './role-settings.ts';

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
  /**
   * The webhead serves the public accounts API and pages, the dbwriter makes all changes to accounts, and the keysigner
   * signs certificates and access tokens. The token server directs each user to a storage node, such as `syncstorage`.
   * The mail sink shows email in a test inbox instead of delivering it.
   */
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
  /** The full URL from which clients request Sync tokens, or undefined if the token server is disabled. */
  readonly tokenEndpoint: string | undefined;
  /**
   * The public URL of the storage node that users are assigned to, whether it is built in or external. Undefined if the
   * operator manages the nodes.
   */
  readonly storageNode: string | undefined;
  /** The public URL (`node`) and local URL (`origin`) of the built-in storage service. Undefined if it is disabled. */
  readonly builtInStorage: LocalStorage | undefined;
  /** Undefined with local accounts. */
  readonly externalAccounts?: ExternalAccounts | undefined;
  /** In dependency order. The webhead is last, because its port also serves the token server and storage. */
  readonly roles: readonly Role[];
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
  /** The highest uid that has stored data in the built-in storage service. @default 0 */
  readonly highestUid?: number;
}

/** Where this host reaches each role, without the operator's reverse proxy. */
type LocalUrls = Readonly<Record<Role['name'], string>>;

export function planBox(config: BoxConfig, options: PlanOptions): BoxPlan {
  const { ports, data, release, cassandra, mysql, certificate, highestUid = 0 } = options;
  const storageNode = resolveStorageNode(config, ports.syncstorage);
  const localUrls = localUrlsOf(config, options, storageNode);
  const publicUrl = config.BOX_PUBLIC_URL ?? localUrls.webhead;
  const mailUrl = hasMailSink(config) ? localUrls['mail-sink'] : undefined;

  // In production, the token server runs only if the operator has given it a public URL.
  const tokenServerUrl = config.BOX_TOKEN_URL ?? (config.mode === 'production' ? undefined : localUrls.tokenserver);
  const tokenEndpoint = tokenServerUrl && `${tokenServerUrl}/1.0/sync/1.5`;
  const { BOX_ACCOUNTS: accounts } = config;
  const externalAccounts =
    accounts === undefined || tokenEndpoint === undefined ? undefined : { accounts, tokensUrl: tokenEndpoint };

  const hasBuiltInStorage = ports.syncstorage !== NO_PORT && storageNode !== undefined;
  const builtInStorage = hasBuiltInStorage
    ? { node: storageNode, origin: localUrls.syncstorage, authorityFile: certificate?.authorityFile }
    : undefined;

  const context: RoleContext = {
    config,
    ports,
    data,
    release,
    publicUrl,
    webheadUrl: localUrls.webhead + pathPrefixOf(publicUrl),
    tokenServerUrl,
    builtInStorage,
    cassandra,
    mysql,
    certificate,
    highestUid,
  };
  const roles = listRoles(context, { localUrls, hasLocalAccounts: externalAccounts === undefined });
  return { publicUrl, mailUrl, tokenEndpoint, externalAccounts, storageNode, builtInStorage, roles };
}

function localUrlsOf(config: BoxConfig, options: PlanOptions, storageNode: string | undefined): LocalUrls {
  const { ports, certificate } = options;
  const host = localUrlHost(listenHostOf(config));
  const scheme = certificate === undefined ? 'http' : 'https';
  const storageHost = localUrlHost(storageListenHost(config));
  // The storage service uses the certificate only if its public URL is https.
  const storageScheme = storageNode?.startsWith('https:') === true ? scheme : 'http';
  return {
    'mail-sink': `http://${LOOPBACK}:${ports.mailHttp}`,
    keysigner: `http://${LOOPBACK}:${ports.keysigner}`,
    dbwriter: `http://${LOOPBACK}:${ports.dbwriter}`,
    webhead: `${scheme}://${host}:${ports.webhead}`,
    tokenserver: `${scheme}://${host}:${ports.tokenserver}`,
    syncstorage: `${storageScheme}://${storageHost}:${ports.syncstorage}`,
  };
}

/** Returns the roles that the box runs, in dependency order. */
function listRoles(
  context: RoleContext,
  { localUrls, hasLocalAccounts }: { readonly localUrls: LocalUrls; readonly hasLocalAccounts: boolean },
): readonly Role[] {
  const { config, ports, builtInStorage, tokenServerUrl } = context;
  const roles: Role[] = [];
  const add = (name: Role['name'], settings: Readonly<Record<string, string | number | boolean>>) => {
    const healthPath = name === 'mail-sink' ? '__lbheartbeat__' : '__heartbeat__';
    roles.push({
      name,
      nodeFlags: NODE_FLAGS[name],
      settings: Object.fromEntries(Object.entries(settings).map(([setting, value]) => [setting, String(value)])),
      heartbeatUrl: `${localUrls[name]}/${healthPath}`,
    });
  };
  if (hasMailSink(config)) add('mail-sink', mailSinkSettings(ports));
  if (hasLocalAccounts) add('keysigner', keysignerSettings(context));
  if (builtInStorage !== undefined) add('syncstorage', syncstorageSettings(context, builtInStorage));
  add('dbwriter', dbwriterSettings(context));
  if (tokenServerUrl !== undefined) add('tokenserver', tokenserverSettings(context, tokenServerUrl));
  if (hasLocalAccounts) add('webhead', webheadSettings(context));
  return roles;
}
