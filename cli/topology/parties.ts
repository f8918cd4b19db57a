/**
 * Groups related resources into one "party" for the generated docs, such as a service's instances and its load
 * balancer.
 */

/** In display order. */
const PATTERNS = {
  internet: /^internet$/,
  webhead: /^webhead\b/,
  keysigner: /^keysigner\b/,
  dbwriter: /^dbwriter\b/,
  tokenserver: /^tokenserver\b/,
  Cassandra: /^ring\b/,
  'log routers': /^(log|logs)\b/,
  OpenSearch: /^search\b/,
  generator: /^generator\b/,
  'mail sink': /^mail\b/,
  'image baking': /^machines that bake /,
  'the box': /^(the )?box$/,
  'VPC endpoints': /^endpoints /,
  S3: /^S3$/,
} as const;

export type Party = keyof typeof PATTERNS;

export const PARTIES = Object.keys(PATTERNS) as readonly Party[];

/**
 * @param name a security group description, an instance role or another flow endpoint.
 * @throws RangeError if no party matches.
 */
export function partyOf(name: string): Party {
  const party = PARTIES.find((one) => PATTERNS[one].test(name));
  if (party === undefined) throw new RangeError(`${name} belongs to no party of the topology`);
  return party;
}
