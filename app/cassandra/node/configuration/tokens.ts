/** Computes fixed tokens for seed nodes, so that any number of seeds can start concurrently. */

/** Tokens per node. This is Cassandra's default, which is enough for a cluster of fewer than fifty nodes. */
export const TOKENS = 16;
const MIN_TOKEN = -(2n ** 63n);
/** Distance between consecutive tokens of one node. */
const STEP = 2n ** 64n / BigInt(TOKENS);
/** Offset that keeps the tokens of different data centers distinct. */
const DATA_CENTER_OFFSET = 2n ** 32n;

/**
 * Cassandra allocates tokens based on those that a node can see. Two nodes that start within 30 seconds choose the same
 * tokens, and one silently owns no data. Seeds therefore derive their tokens from their index in the shared seed list.
 * The tokens are evenly spaced if a data center has as many seeds as replicas.
 * @param place the node's zero-based index in the seed list.
 * @returns decimal strings from -2^63 to 2^63 - 1. A node that has data keeps its original tokens.
 */
export function seedTokens(place: number, replicationFactor: number): readonly string[] {
  const within = (STEP / BigInt(replicationFactor)) * BigInt(place % replicationFactor);
  const offset = DATA_CENTER_OFFSET * BigInt(Math.floor(place / replicationFactor));
  return Array.from({ length: TOKENS }, (_, index) => String(MIN_TOKEN + STEP * BigInt(index) + within + offset));
}
