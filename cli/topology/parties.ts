/**
 * Groups related resources into a "party", which the generated network docs show as one component. For example, a
 * service's instances and its load balancer form one party.
 */

/** Maps each party, in display order, to a pattern for its security group names and instance roles. */
const PATTERNS = {
  internet: /^internet$/,
  webhead: /^webhead\b/,
  keysigner: /^keysigner\b/,
  dbwriter: /^dbwriter\b/,
  tokenserver: /^tokenserver\b/,
  syncstorage: /^syncstorage\b/,
  Cassandra: /^(Cassandra|ring)\b/,
  MySQL: /^MySQL\b/,
  'Sync database': /^Sync database\b/,
  'log routers': /^log\b/,
  OpenSearch: /^OpenSearch\b/,
  generator: /^(load )?generator\b/,
  'mail sink': /^mail\b/,
  'image baking': /^AMI build /,
  'the box': /^box$/,
  'VPC endpoints': /^VPC endpoints$/,
  S3: /^S3$/,
} as const;

export type Party = keyof typeof PATTERNS;

export const PARTIES = Object.keys(PATTERNS) as readonly Party[];

/**
 * @param name a security group name, an instance role or another flow endpoint.
 * @throws RangeError if no party matches.
 */
export function partyOf(name: string): Party {
  const party = PARTIES.find((candidate) => PATTERNS[candidate].test(name));
  if (party === undefined) throw new RangeError(`${name} belongs to no party of the topology`);
  return party;
}
