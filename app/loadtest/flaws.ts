/** The kinds of invalid BrowserID assertion that a load test can send to a token server. */

/** Token servers distinguish these four errors. `unreachable` means that the issuer's public key cannot be fetched. */
export const FLAWS = ['unreachable', 'malformed', 'expired', 'forged'] as const;
export type Flaw = (typeof FLAWS)[number];
