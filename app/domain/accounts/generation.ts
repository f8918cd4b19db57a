/**
 * Account generation numbers. Every password change or reset increases the generation, which invalidates all tokens
 * issued under an earlier one.
 */

/**
 * Returns the account's generation after a password change or reset.
 * @param now ms since the epoch.
 * @param current the current generation. The result is greater even if the local clock is behind.
 */
export function nextGeneration(now: number, current: number): number {
  return Math.max(now, current + 1);
}

/**
 * Compares a token's generation with the account's. `newer` means that the account row is stale, so the caller must
 * re-read the row from all regions before rejecting the token. An `older` token can be rejected immediately.
 */
export function compareGeneration(
  token: { generation: number },
  account: { generation: number },
): 'same' | 'older' | 'newer' {
  if (token.generation === account.generation) return 'same';
  return token.generation < account.generation ? 'older' : 'newer';
}
