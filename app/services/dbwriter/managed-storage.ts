/**
 * The storage nodes that a dbwriter manages, and their background jobs. Nodes share no connection, cursor, lease
 * or retry timer, so a node that is down delays only its own work.
 */

import { createHash } from 'node:crypto';
import type { Log } from '../../platform/log/log.ts';
import type { Store } from '../../storage/open.ts';
import type { AccountLookup } from './assignments/accounts.ts';
import { readNodeState, reportCleanupFailure, startCleanup } from './assignments/cleanup.ts';
import {
  createMultiNodeData,
  createNodeRevocation,
  type MultiNodeOptions,
  type NodeConnection,
} from './assignments/multi-node-data.ts';
import { type ConnectToStorage, createSyncData, type SyncData, signOutOnNode } from './assignments/sync-data.ts';
import { startRevocationRelay } from './assignments/token-revocation.ts';
import { startResolvingConflicts } from './assignments/uid-conflicts.ts';
import type { DbwriterConfig } from './config.ts';
import { openStorageClient, type StorageConnection } from './storage-client.ts';

/** The name of a feed reader has at most 32 characters, so it holds a hash of the node's URL. */
const NODE_HASH_CHARACTERS = 16;

interface ManagedNode extends NodeConnection, Pick<SyncData, 'revokeTokens'> {
  /** Appended to the names of the node's cursors and leases. */
  readonly readerSuffix: string;
}

export interface ManagedStorage {
  readonly nodes: readonly ManagedNode[];
  readonly syncData: SyncData;
  /** Returns the service to ask about a node's users, if there is one. */
  storageOf(node: string): ConnectToStorage | undefined;
}

/** Connects on first use, so a dbwriter starts while nodes are down. @returns undefined if all nodes are external */
export function openManagedStorage(config: DbwriterConfig, deps: MultiNodeOptions, log: Log) {
  const { DBWRITER_STORAGE_URL: singleUrl, DBWRITER_STORAGE_URLS: urls = [], DBWRITER_STORAGE_SECRET: secret } = config;
  if (secret === undefined) return undefined;
  const connections: StorageConnection[] = [];
  const connect = (url: string, node = url): NodeConnection => {
    const connection = openStorageClient({ url, secret, authorityFile: config.DBWRITER_STORAGE_AUTHORITY_FILE, log });
    connections.push(connection);
    return { node, storage: connection.client };
  };
  const listed = urls.map((url) => connect(url));
  const managed =
    singleUrl === undefined
      ? manageNodes(listed, deps)
      : manageSingleNode(connect(singleUrl, config.DBWRITER_STORAGE_NODE), deps);
  return { ...managed, close: () => Promise.all(connections.map(({ close }) => close())) };
}

function manageSingleNode({ node, storage }: NodeConnection, deps: MultiNodeOptions): ManagedStorage {
  const syncData = createSyncData({ ...deps, storage });
  const nodes = [{ node, storage, readerSuffix: '', revokeTokens: syncData.revokeTokens }];
  return { nodes, syncData, storageOf: () => storage };
}

/**
 * No node inherits the cursors of a single node, which may have passed its entries. New cursors start at the oldest
 * entry, and repeat calls that are idempotent.
 */
export function manageNodes(connections: readonly NodeConnection[], deps: MultiNodeOptions): ManagedStorage {
  const nodes = connections.map((connection) => {
    const hash = createHash('sha256').update(connection.node).digest('hex').slice(0, NODE_HASH_CHARACTERS);
    return { ...connection, readerSuffix: `-${hash}`, revokeTokens: createNodeRevocation(connection, deps) };
  });
  return {
    nodes,
    syncData: createMultiNodeData(connections, deps),
    storageOf: (url) => nodes.find(({ node }) => node === url)?.storage,
  };
}

interface NodeJobOptions {
  readonly store: Store;
  readonly accountOf: AccountLookup;
  readonly accountsHost: string;
  /** A single host runs the sweeper instead of the cleanup jobs. */
  readonly isCluster: boolean;
  readonly now: () => number;
  readonly log: Log;
  /** Overrides the polling interval of the cleanup and the revocations. */
  readonly intervalMs?: number;
}

/** @returns a stop function */
export function startNodeJobs(nodes: readonly ManagedNode[], options: NodeJobOptions): () => Promise<unknown> {
  const { store, isCluster, log } = options;
  const stops = nodes.flatMap((managed) => {
    const { node, readerSuffix } = managed;
    // A known outage must not keep the alarm firing, where it would hide the failures of other nodes.
    const onError = async (err: unknown) => {
      const state = await readNodeState(store, node).catch(() => 'up');
      if (state === 'up') reportCleanupFailure(log, `token revocation on ${node}`, err);
    };
    const signOut = (sessionIds: readonly string[]) => signOutOnNode(managed.storage, sessionIds);
    return [
      isCluster ? startCleanup({ ...options, ...managed }) : undefined,
      startResolvingConflicts({ ...options, ...managed }),
      startRevocationRelay(
        { ...managed, signOut },
        { ...options, readerSuffix, onError: isCluster ? onError : undefined },
      ),
    ];
  });
  return () => Promise.all(stops.map((stop) => stop?.()));
}
