/** The kinds of invalid assertion that a load test can send. */

/** The four errors that token servers distinguish. */
export const FLAWS = ['unreachable', 'malformed', 'expired', 'forged'] as const;
export type Flaw = (typeof FLAWS)[number];
