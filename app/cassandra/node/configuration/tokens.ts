/** Computes fixed tokens for seed nodes, so that any number of seeds can start concurrently. */

/** Tokens per node. This is Cassandra's default, which is enough for a cluster of fewer than fifty nodes. */
export const TOKENS_PER_NODE = 16;
const MIN_TOKEN = -(2n ** 63n);
/** Distance between consecutive tokens of one node. */
const TOKEN_SPACING = 2n ** 64n / BigInt(TOKENS_PER_NODE);
/** Offset that keeps the tokens of different data centers distinct. */
const DATA_CENTER_OFFSET = 2n ** 32n;

/**
 * Cassandra allocates tokens based on those that a node can see. Two nodes that start within 30 seconds choose the same
 * tokens, and one silently owns no data. Seeds therefore derive their tokens from their index in the shared seed list.
 * The tokens are evenly spaced if a data center has as many seeds as replicas.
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
