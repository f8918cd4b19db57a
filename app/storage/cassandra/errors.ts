/** The kinds of Cassandra failure, and the StoreUnavailable errors that describe them with a suggested fix. */

import { StoreUnavailable } from '../errors.ts';

/**
 * The text that HTTP responses may show for each kind of failure. It contains no addresses, names or credentials. In
 * these released messages, "ring" means the Cassandra cluster, "authority" the CA, and "right" a permission. A "fenced"
 * region was declared lost by an operator.
 */
const PUBLIC_REASONS = {
  unreachable: 'no ring node answers',
  'half-up': 'too few ring nodes of this region answer',
  'other-region': 'too few ring nodes of all regions answer',
  slow: 'the ring does not answer in time',
  busy: 'too much is asked of the ring',
  full: 'the disk of a ring node is full',
  'data-centre': 'the ring has no data centre of the name that the settings give',
  authority: 'the authority that the settings give did not sign what ring nodes present',
  certificate: 'ring nodes present no valid certificate',
  address: "the settings name an address that is not a ring node's own",
  login: "the ring refuses the service's login",
  rights: "the service's login lacks a right",
  secret: "the service's login cannot be read",
  schema: "the ring's schema is not one that this release can live with",
  fenced: 'this region is fenced',
} as const;
/** The suggested fix contains addresses and secret names, so the public text only says where to find it. */
const REMEDY_TEXT = 'see the log, and picl-idp doctor';

/** A diagnosed failure of Cassandra or its settings. It may contain node addresses, but never a secret. */
export interface CassandraFailure {
  readonly kind: keyof typeof PUBLIC_REASONS;
  readonly what: string;
  readonly remedy: string;
}

/** Creates a StoreUnavailable error whose message states the problem and the fix. */
export function cassandraUnavailable(
  failure: CassandraFailure,
  options: { readonly cause?: unknown; readonly outcomeUnknown?: boolean } = {},
): StoreUnavailable {
  const publicReason = `${PUBLIC_REASONS[failure.kind]}: ${REMEDY_TEXT}`;
  return Object.assign(new StoreUnavailable(`${failure.what}: ${failure.remedy}`, { ...options, publicReason }), {
    fault: failure,
  });
}

/** Finds the diagnosis attached to an error or to any of its causes. */
export function findCassandraFailure(error: unknown): CassandraFailure | undefined {
  if (!(error instanceof Error)) return undefined;
  if (error instanceof StoreUnavailable && 'fault' in error) return error.fault as CassandraFailure;
  return findCassandraFailure(error.cause);
}
