/** Computes fixed tokens for seed nodes, so that any number of seeds can start concurrently. */

/** Tokens per node. This is Cassandra's default, which is enough for a cluster of fewer than fifty nodes. */
export const TOKENS_PER_NODE = 16;
const MIN_TOKEN = -(2n ** 63n);
/** Distance between consecutive tokens of one node. */
const TOKEN_SPACING = 2n ** 64n / BigInt(TOKENS_PER_NODE);
/** Offset that keeps the tokens of different data centers distinct. */
const DATA_CENTER_OFFSET = 2n ** 32n;

/**
 * Derives a seed's tokens from its index in the seed list, which is the same on every node. The tokens are evenly
 * spaced if a data center has as many seeds as replicas.
 * Cassandra's automatic allocation is not used, because it depends only on the tokens already in the cluster. Two nodes
 * that start within 30 seconds would choose the same tokens, and one of them would silently own no data.
 * @param seedIndex the node's zero-based index in the seed list.
 * @returns decimal strings from -2^63 to 2^63 - 1. A node that has data keeps its original tokens.
 */
export function seedTokens(seedIndex: number, replicationFactor: number): readonly string[] {
  const nodeOffset = (TOKEN_SPACING / BigInt(replicationFactor)) * BigInt(seedIndex % replicationFactor);
  const dataCenterOffset = DATA_CENTER_OFFSET * BigInt(Math.floor(seedIndex / replicationFactor));
  return Array.from({ length: TOKENS_PER_NODE }, (_, index) =>
    String(MIN_TOKEN + TOKEN_SPACING * BigInt(index) + nodeOffset + dataCenterOffset),
  );
}
