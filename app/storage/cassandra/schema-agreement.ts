/** Whether all ring nodes have the same schema: it spreads by gossip, and a change before they agree can leave two schemas for good. */

import { StoreUnavailable } from '../errors.ts';
import type { SchemaReader } from './schema-version.ts';

/** The ring nodes did not agree on a schema in time. The message says which node has which. */
export class SchemaDisagreement extends Error {
  override readonly name = 'SchemaDisagreement';
}

export interface AgreementParts {
  /** Addresses of all ring nodes; each must be known and agree. */
  readonly nodes: readonly string[];
  /** Addresses of nodes that are not waited for: one that is down keeps its schema. @default - none */
  readonly away?: readonly string[];
  readonly now: () => number;
  readonly sleep: (milliseconds: number) => Promise<unknown>;
  /** How long to wait at most. @default 180,000 */
  readonly waitMsMax?: number;
}

/** A ring node that has missed a change asks for it after a minute. */
const WAIT_MS_MAX = 180_000;
const POLL_MS = 250;

/**
 * Waits until every ring node has the same schema, as the connected node knows. A node that is busy with the change may answer late.
 * @throws SchemaDisagreement; any error of the client other than StoreUnavailable.
 */
export async function awaitAgreement(
  client: SchemaReader,
  { nodes, away, now, sleep, waitMsMax = WAIT_MS_MAX }: AgreementParts,
): Promise<void> {
  const until = now() + waitMsMax;
  for (;;) {
    const disagreement = await schemaDisagreement(client, nodes, away).catch((error: unknown) => {
      if (!(error instanceof StoreUnavailable)) throw error;
      return error.message;
    });
    if (disagreement === undefined) return;
    if (now() >= until)
      throw new SchemaDisagreement(`the ring has no one schema after ${waitMsMax} ms: ${disagreement}`);
    await sleep(POLL_MS);
  }
}

/** Why the ring nodes do not agree; undefined when they do. */
export async function schemaDisagreement(
  client: SchemaReader,
  nodes: readonly string[],
  away: readonly string[] = [],
): Promise<string | undefined> {
  const isThere = (address: string) => !away.includes(address);
  const versions = [...(await schemaVersions(client))].filter(([address]) => isThere(address));
  return whoDisagrees(new Map(versions), nodes.filter(isThere));
}

/** The schema version of each ring node, by its address. */
async function schemaVersions(client: SchemaReader): Promise<ReadonlyMap<string, string>> {
  const local = await client.read('SELECT broadcast_address AS address, schema_version FROM system.local', []);
  const peers = await client.read('SELECT peer AS address, schema_version FROM system.peers_v2', []);
  return new Map([...local, ...peers].map((row) => [String(row['address']), String(row['schema_version'])]));
}

function whoDisagrees(versions: ReadonlyMap<string, string>, nodes: readonly string[]): string | undefined {
  const unknown = nodes.filter((address) => !versions.has(address));
  if (unknown.length > 0) return `the ring does not know ${unknown.join(', ')}`;
  const groups = Map.groupBy(versions, ([, version]) => version);
  if (groups.size === 1) return undefined;
  return [...groups]
    .map(([version, members]) => `${members.map(([address]) => address).join(', ')} at ${version}`)
    .join('; ');
}
