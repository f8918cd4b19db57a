/** The kinds of Cassandra failure, and the StoreUnavailable errors that describe them with a suggested fix. */

import { StoreUnavailable } from '../errors.ts';

/**
 * The text that HTTP responses may show for each kind of failure. It contains no addresses, names or credentials. A
 * "fenced" region was declared lost by an operator.
 */
const PUBLIC_REASONS = {
  unreachable: 'no Cassandra node responds',
  'half-up': 'too few Cassandra nodes respond in this region',
  'other-region': 'too few Cassandra nodes respond across all regions',
  slow: 'the Cassandra request timed out',
  busy: 'Cassandra is overloaded',
  full: 'the disk of a Cassandra node is full',
  'data-centre': 'the configured Cassandra data center does not exist',
  authority: 'the Cassandra certificates are not signed by the configured CA',
  certificate: 'the Cassandra nodes have no valid certificate',
  address: "a configured address is not the Cassandra node's own",
  login: "Cassandra rejected the service's credentials",
  rights: "the service's Cassandra role lacks a permission",
  secret: "the service's Cassandra credentials cannot be read",
  schema: 'the Cassandra schema is incompatible with this release',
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
