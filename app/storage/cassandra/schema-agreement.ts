/**
 * Waits for schema agreement. Schema changes spread by gossip, and a change made before all nodes agree can split the
 * schema permanently.
 */

import { poll } from '../../platform/concurrency/waiting.ts';
import { StoreUnavailable } from '../errors.ts';
import type { SchemaReader } from './schema-version.ts';

/** The nodes did not reach schema agreement in time. The message lists each node's schema version. */
export class SchemaDisagreement extends Error {
  override readonly name = 'SchemaDisagreement';
}

export interface AgreementOptions {
  /** Addresses of all Cassandra nodes. Each must be in the cluster and agree. */
  readonly nodes: readonly string[];
  /** Addresses of nodes to ignore, because a down node cannot update its schema. @default - none */
  readonly downNodes?: readonly string[];
  readonly now: () => number;
  readonly sleep: (milliseconds: number) => Promise<unknown>;
  /** Timeout. @default 180,000 */
  readonly agreementTimeoutMs?: number;
  /** Called once, if the first check finds no agreement. @default - none */
  readonly onWaiting?: (reason: string) => void;
}

/** A node that missed a schema change pulls it after one minute. */
const TIMEOUT_MS = 180_000;
const POLL_INTERVAL_MS = 250;

/**
 * Waits until the coordinator reports the same schema version for every node. Tolerates timeouts, because a node that
 * is applying the change may be slow.
 * @throws SchemaDisagreement, or any client error other than StoreUnavailable.
 */
export async function awaitAgreement(
  client: SchemaReader,
  { nodes, downNodes, now, sleep, agreementTimeoutMs = TIMEOUT_MS, onWaiting }: AgreementOptions,
): Promise<void> {
  const read = () =>
    schemaDisagreement(client, nodes, downNodes).catch((error: unknown) => {
      if (!(error instanceof StoreUnavailable)) throw error;
      return error.message;
    });
  const options = { timeoutMs: agreementTimeoutMs, clock: { now, sleep }, intervalMs: POLL_INTERVAL_MS };
  let hasReported = false;
  const disagreement = await poll(options, read, (found) => {
    if (found === undefined) return true;
    if (!hasReported) onWaiting?.(`no schema agreement yet: ${found}`);
    hasReported = true;
    return false;
  });
  if (disagreement !== undefined)
    throw new SchemaDisagreement(`no schema agreement after ${agreementTimeoutMs} ms: ${disagreement}`);
}

/** Describes how the nodes disagree, or returns undefined if they agree. */
export async function schemaDisagreement(
  client: SchemaReader,
  nodes: readonly string[],
  downNodes: readonly string[] = [],
): Promise<string | undefined> {
  const isRequired = (address: string) => !downNodes.includes(address);
  const versions = [...(await schemaVersions(client))].filter(([address]) => isRequired(address));
  return describeDisagreement(new Map(versions), nodes.filter(isRequired));
}

/** Reads the schema version of each node, keyed by address. */
async function schemaVersions(client: SchemaReader): Promise<ReadonlyMap<string, string>> {
  const local = await client.read('SELECT broadcast_address AS address, schema_version FROM system.local', []);
  const peers = await client.read('SELECT peer AS address, schema_version FROM system.peers_v2', []);
  return new Map([...local, ...peers].map((row) => [String(row['address']), String(row['schema_version'])]));
}

function describeDisagreement(versions: ReadonlyMap<string, string>, nodes: readonly string[]): string | undefined {
  const missingNodes = nodes.filter((address) => !versions.has(address));
  if (missingNodes.length > 0) return `the cluster does not include ${missingNodes.join(', ')}`;
  const groups = Map.groupBy(versions, ([, version]) => version);
  if (groups.size === 1) return undefined;
  return [...groups]
    .map(([version, members]) => `${members.map(([address]) => address).join(', ')} at ${version}`)
    .join('; ');
}
