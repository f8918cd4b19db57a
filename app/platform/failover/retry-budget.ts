/** A token bucket that limits the failover connection pool's retries, so that they cannot overload a slow service. */

/**
 * The tokens that one prompt response earns. A retry costs one token, so the two remaining Availability Zones earn the
 * retries for a lost third zone. If the whole service is slow, nothing is earned and retries stop.
 */
const TOKENS_PER_PROMPT_RESPONSE = 0.5;
/** The capacity for a pool with fewer connections than this. */
const CAPACITY_MIN = 10;

export class RetryBudget {
  readonly #capacity: number;
  #tokens: number;

  /** The budget starts full, and is large enough to retry every request that is in flight when an address fails. */
  constructor(connections: number) {
    this.#capacity = Math.max(CAPACITY_MIN, connections);
    this.#tokens = this.#capacity;
  }

  get allowsRetry(): boolean {
    return this.#tokens >= 1;
  }

  recordRetry(): void {
    this.#tokens -= 1;
  }

  /** Call this when a request succeeds at its first attempt, before it is due for hedging. */
  recordPromptResponse(): void {
    this.#tokens = Math.min(this.#capacity, this.#tokens + TOKENS_PER_PROMPT_RESPONSE);
  }
}
