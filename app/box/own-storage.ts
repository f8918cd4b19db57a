/** Determines whether the box runs its built-in Sync storage service, and the service's port, URL and quota. */

import { isNodeAddress } from '../assignments/node-secrets.ts';
import { hostOnThisMachine } from '../platform/addresses.ts';
import type { BoxConfig } from './config.ts';
import { LOOPBACK } from './listening.ts';
import type { RequestedPort } from './ports.ts';
import type { StorageBefore } from './storage-before.ts';

/** The default port of storage servers. A development box directs its users to it. */
const USUAL_PORT = 8000;
export const USUAL_STORAGE_NODE = addressHere(USUAL_PORT);

/** The default quota in production. 99.9% of users store less than 25 MiB. */
const QUOTA_MIB = 1000;

/** URLs of the built-in storage service. */
export interface OwnStorage {
  /** The public URL that clients use. */
  readonly node: string;
  /** The internal URL that the other services use. */
  readonly url: string;
}

type KnownBefore = Omit<StorageBefore, 'people'>;

/**
 * Returns the port to request for the storage service, or undefined if the service is disabled. A production box with
 * operator-added storage nodes keeps using those, unless BOX_STORAGE_URL is set.
 */
export function storagePort(config: BoxConfig, before: KnownBefore): RequestedPort | undefined {
  if (config.BOX_STORAGE_NODE !== undefined || (config.BOX_PRODUCTION && !isWanted(config, before))) return undefined;
  return config.BOX_STORAGE_PORT ?? (config.BOX_PRODUCTION ? productionPort : developmentPort)(config, before);
}

function isWanted(
  { BOX_TOKEN_URL: tokens, BOX_STORAGE_URL: url }: BoxConfig,
  { nodeSecrets, hasRecords }: KnownBefore,
): boolean {
  if (tokens === undefined) return false;
  if (url !== undefined || hasRecords) return true;
  const hasNodes = nodeSecrets.kind !== 'listed' || Object.keys(nodeSecrets.nodes).length > 0;
  return !hasNodes && isNodeAddress(tokens);
}

/** The port is mandatory if the box already holds Sync data or BOX_STORAGE_URL is set. */
function productionPort({ BOX_STORAGE_URL: url }: BoxConfig, { hasRecords }: KnownBefore): RequestedPort {
  return url !== undefined || hasRecords ? USUAL_PORT : { ifFree: USUAL_PORT };
}

/**
 * Reuses the port that users were last assigned, even if it was chosen at random. Releases without a storage service
 * always directed development users to the default port.
 */
function developmentPort(config: BoxConfig, { nodeSecrets, addresses }: KnownBefore): RequestedPort {
  const takesAny = config.BOX_PORT === 0;
  if (config.BOX_STORAGE_URL !== undefined) return takesAny ? 0 : USUAL_PORT;
  const latest = addresses.flatMap((address) => portHere(address) ?? []).at(-1);
  if (latest !== undefined) return { ifFree: latest };
  const wasUsual = nodeSecrets.kind === 'listed' && USUAL_STORAGE_NODE in nodeSecrets.nodes;
  return takesAny && !wasUsual ? 0 : { ifFree: USUAL_PORT };
}

function addressHere(port: number): string {
  return `http://${LOOPBACK}:${port}`;
}

/** Returns the port of an `http://127.0.0.1` address, or undefined for any other address. */
function portHere(address: string): number | undefined {
  const [, port] = /^http:\/\/127\.0\.0\.1:(\d+)$/.exec(address) ?? [];
  return port === undefined ? undefined : Number(port);
}

/**
 * In development, treats the storage address as an external node if another program occupies its port. Users then keep
 * their node assignment and find their data again after the next start.
 * @param found the port allocated to the storage service, or 0 if none
 */
export function withStorageNode(config: BoxConfig, wish: RequestedPort | undefined, found: number): BoxConfig {
  const isTaken = found === 0 && typeof wish === 'object' && 'ifFree' in wish;
  return isTaken && !config.BOX_PRODUCTION ? { ...config, BOX_STORAGE_NODE: addressHere(wish.ifFree) } : config;
}

/**
 * Returns the storage node to assign to users, or undefined if the operator manages the nodes.
 * @param port the port of the built-in storage service, or 0 if it is disabled
 */
export function storageNodeOf(config: BoxConfig, port: number): string | undefined {
  const { BOX_PRODUCTION: production, BOX_STORAGE_NODE: node, BOX_STORAGE_URL: url, BOX_TOKEN_URL: tokens } = config;
  if (node !== undefined) return node;
  if (port === 0) return production ? undefined : USUAL_STORAGE_NODE;
  return url ?? (production ? tokens : (config.BOX_URL ?? addressHere(port)));
}

/** Returns the listen address of the storage service, which must be reachable through its public URL. */
export function storageHostOf({ BOX_LISTEN_HOST: host = LOOPBACK, ...config }: BoxConfig): string {
  const hasOwnUrl = config.BOX_PRODUCTION || (config.BOX_STORAGE_URL ?? config.BOX_URL) !== undefined;
  return hasOwnUrl || hostOnThisMachine(host) === LOOPBACK ? host : LOOPBACK;
}

/**
 * Returns the per-user quota in MiB, or undefined for no limit. The production default keeps open sign-up from filling
 * the disk.
 */
export function storageQuotaOf({
  BOX_STORAGE_QUOTA_MIB: quota,
  BOX_PRODUCTION: production,
}: BoxConfig): number | undefined {
  return quota ?? (production ? QUOTA_MIB : undefined);
}
